package decide

// uniformStrategy ignores evidence and draws all levels of a factor equally often.
type uniformStrategy struct{}

func (uniformStrategy) floor(*Policy) float64 { return 1 }

func (uniformStrategy) want(*decision) (wanted, error) { return wanted{}, nil }
