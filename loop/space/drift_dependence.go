package space

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// RetargetPairs is like Retarget, but also updates the dependence between factors. In each drifted pair,
// strongest dependence first, the later factor gets shares conditional on the earlier one (Given). A factor
// can have only one such parent; skipped lists the drifted pairs that were not applied. It returns an *Error if
// there is no drift that a target can express.
func (s *Space) RetargetPairs(d *Drift, pairs []PairDrift) (next *Space, skipped []PairDrift, err error) {
	pairs = lists.Filter(pairs, func(p PairDrift) bool { return p.Drifted })
	lists.SortByDescending(pairs, func(p PairDrift) float64 { return p.divergence() })

	fitted := *s
	drift := Drift{Factors: slices.Clone(d.Factors)}
	var children []int
	for _, pair := range pairs {
		parent := pair.Factors[0]
		child := pair.Factors[1]

		// Skip the pair if a stronger one has given the child its parent, or the child already depends on something
		// else. current is -1 if the child has no parent.
		current := s.parentNode(child)
		if slices.Contains(children, child) || (current >= 0 && current != parent) {
			skipped = append(skipped, pair)
			continue
		}

		candidate, err := fitted.withDependence(&pair)
		if err != nil {
			return nil, nil, err
		}
		if candidate.Validate() != nil { // the child is sticky, or present where its parent is not
			skipped = append(skipped, pair)
			continue
		}

		fitted = *candidate
		children = append(children, child)

		// Refit both factors to their observed shares, because constraints may distort the new rows.
		for i := range drift.Factors {
			f := &drift.Factors[i]
			f.Drifted = f.Drifted || f.Factor == parent || f.Factor == child
		}
	}

	next, err = fitted.Retarget(&drift)
	if err != nil {
		return nil, skipped, err
	}
	for _, child := range children {
		next.Factors[child].Given.deduplicate()
	}
	return next, skipped, nil
}

// divergence returns the KL divergence, in nats, of the observed joint distribution from the distribution
// that the two factors' marginals explain.
func (p *PairDrift) divergence() (nats float64) {
	for _, c := range p.Cells {
		if c.Observed > 0 && c.Explained > 0 {
			nats += c.Observed * math.Log(c.Observed/c.Explained)
		}
	}
	return nats
}

// withDependence returns a copy of the space in which the pair's second factor has its observed shares
// conditional on the first, shrunk towards its overall shares. Combinations that the constraints forbid get
// no share.
func (s *Space) withDependence(pair *PairDrift) (*Space, error) {
	parent := pair.Factors[0]
	child := pair.Factors[1]
	next := s.clone()
	f := &next.Factors[child]
	f.Levels = slices.Clone(f.Levels)
	f.Given = &Given{Factor: parent}

	// overall is the child's shares regardless of the parent: the observed ones, shrunk towards the target. A cell is a
	// pair of levels, the parent's first. Its Observed share times pair.Things, the number of independent observations,
	// is its count.
	overall := make([]float64, len(f.Levels))
	for _, c := range pair.Cells {
		count := c.Observed*pair.Things + c.Target*targetPseudoCount
		overall[c.Levels[1]] += count / (pair.Things + targetPseudoCount)
	}

	// Each row is the observed counts at one level of the parent, plus pseudo-observations distributed as overall. A
	// combination that has no mass even under the uniform distribution (floor 1) is forbidden.
	rows := lists.Tabulate(NumLevels(s, parent), func(int) []float64 { return make([]float64, len(f.Levels)) })
	unpinned := s.unpinned()
	x := NewFeasibility(unpinned)
	uniform := BaseMarginals(unpinned, 1)
	for _, c := range pair.Cells {
		parentLevel := c.Levels[0]
		childLevel := c.Levels[1]
		mass, err := x.Mass(uniform, Slice{{Factor: parent, Level: parentLevel}, {Factor: child, Level: childLevel}})
		if err != nil {
			return nil, err
		}
		if mass > 0 {
			rows[parentLevel][childLevel] = c.Observed*pair.Things + overall[childLevel]*targetPseudoCount
		}
	}

	// Store the rows, except at levels of the parent where the child is absent.
	for l, row := range rows {
		if AbsentAt(f.When, parent, l) {
			f.Given.Of = append(f.Given.Of, None)
			continue
		}
		if slices.Max(row) == 0 { // the constraints forbid the parent's level
			row = slices.Clone(overall)
		}
		f.Given.Of = append(f.Given.Of, len(f.Given.Rows))
		f.Given.Rows = append(f.Given.Rows, row)
	}

	// Scaling by ones normalises the rows. A factor with a Given has no target shares of its own.
	f.scaleShares(Ones(len(f.Levels)))
	for l := range f.Levels {
		f.Levels[l].Target = 0
	}
	return next, nil
}

// SameButDependence is like SameButTarget, but also ignores which factors are conditional on another factor
// (Given).
func (s *Space) SameButDependence(other *Space) bool {
	independent := func(s *Space) *Space {
		stripped := s.clone()
		for f := range stripped.Factors {
			if g := stripped.Factors[f].Given; g != nil && g.Factor != Hidden {
				stripped.Factors[f].Given = nil
			}
		}
		return stripped
	}
	return independent(s).SameButTarget(independent(other))
}
