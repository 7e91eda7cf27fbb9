package decide

// uniformStrategy ignores evidence and draws all levels of a factor equally often.
type uniformStrategy struct{ ignoresEvidence }

func (uniformStrategy) floor(*Policy) float64 { return 1 }

func (uniformStrategy) propose(*decision) (proposal, error) { return proposal{}, nil }
