package space

import "hone/internal/lists"

// Census holds summary statistics of a space, computed without sampling.
type Census struct {
	// Scenarios is the number of level combinations, ignoring constraints.
	Scenarios float64
	// Target and Uniform are the shares of draws that satisfy the constraints: draws
	// from the target distribution, and from one in which all levels of a factor are
	// equally likely.
	Target, Uniform float64
	// Levels has the share of each factor's levels among all scenarios of deployment,
	// constraints included. If a factor may be absent, its levels sum to less than 1.
	Levels [][]float64
	// Idle lists the indices of constraints that no scenario of the target violates.
	Idle []int
}

// Census summarises a valid space. It returns an *Error if the constraints couple too many factors for the
// shares to be computed.
func (s *Space) Census() (Census, error) {
	feasibility := NewFeasibility(s)
	target := TargetMarginals(s)
	census := Census{Scenarios: s.Size(), Levels: make([][]float64, len(s.Factors))}
	var err error
	census.Target, err = feasibility.Acceptance(target)
	if err != nil {
		return Census{}, err
	}

	// A floor of 1 gives the uniform distribution.
	census.Uniform, err = feasibility.Acceptance(BaseMarginals(s, 1))
	if err != nil {
		return Census{}, err
	}

	for f := range s.Factors {
		census.Levels[f], err = feasibility.levelMasses(target, f)
		if err != nil {
			return Census{}, err
		}
	}

	// A constraint is idle if, taken alone, it accepts every draw from the target.
	for i := range s.Constraints {
		single := *s
		single.Constraints = s.Constraints[i : i+1]
		acceptance, err := NewFeasibility(&single).Acceptance(target)
		if err != nil {
			return Census{}, err
		}
		if acceptance == 1 {
			census.Idle = append(census.Idle, i)
		}
	}
	return census, nil
}

// LevelShares returns the shares of each factor's levels among the scenarios that satisfy the constraints and have the
// factor.
func LevelShares(s *Space, marginals []Marginal) ([][]float64, error) {
	if err := s.checkMarginals(marginals); err != nil {
		return nil, err
	}

	x := NewFeasibility(s)
	shares := make([][]float64, len(s.Factors))
	for f := range shares {
		masses, err := x.levelMasses(marginals, f)
		if err != nil {
			return nil, err
		}
		shares[f] = fractionsOf(masses)
	}
	return shares, nil
}

// levelMasses returns the shares of a factor's levels among all scenarios that satisfy the constraints.
func (x *Feasibility) levelMasses(marginals []Marginal, f int) (masses []float64, err error) {
	// Constraints that involve neither a factor nor its ancestors do not change its shares.
	if x.space.unconstrained(f, x.groupedNodes()) {
		return NodeShares(x.space, marginals, f), nil
	}

	masses = make([]float64, len(x.space.Factors[f].Levels))
	for l := range masses {
		masses[l], err = x.Mass(marginals, Slice{{Factor: f, Level: l}})
		if err != nil {
			return nil, err
		}
	}
	return masses, nil
}

// fractionsOf scales amounts to a sum of 1, unless all are 0.
func fractionsOf(amounts []float64) []float64 {
	total := lists.Sum(amounts)
	if total == 0 {
		return amounts
	}
	return lists.Map(amounts, func(amount float64) float64 { return amount / total })
}

// unconstrained reports whether a node is always present and no constraint involves it or its ancestors.
func (s *Space) unconstrained(node int, constrained []bool) bool {
	if constrained[node] {
		return false
	}
	if node == s.hidden() {
		return true
	}
	given := s.parentNode(node)
	return s.Factors[node].When == nil && (given < 0 || s.unconstrained(given, constrained))
}
