package decide

// targetStrategy ignores evidence and samples from the deployment distribution: the base is the space's target.
type targetStrategy struct{ ignoresEvidence }

func (targetStrategy) floor(*Policy) float64 { return 0 }

func (targetStrategy) propose(*decision) (proposal, error) { return proposal{}, nil }
