package loop

import (
	"cmp"
	"math"
	"slices"
)

// RetargetPairs is Retarget for a target that also follows how factors depend on each
// other. Of each drifted pair, the later factor gets shares for every level of the
// earlier one (Given), the strongest dependence first. A factor can be given only one
// other: left are the drifted pairs that stay as they were. It returns an *Error if
// nothing has drifted that a target can express.
func (s *Space) RetargetPairs(d *Drift, pairs []PairDrift) (next *Space, left []PairDrift, err error) {
	pairs = slices.DeleteFunc(slices.Clone(pairs), func(p PairDrift) bool { return !p.Drifted })
	slices.SortStableFunc(pairs, func(a, b PairDrift) int { return cmp.Compare(b.information(), a.information()) })
	fitted, drift := *s, Drift{Factors: slices.Clone(d.Factors)}
	var children []int
	for _, pair := range pairs {
		parent, child := pair.Factors[0], pair.Factors[1]
		if now := s.given(child); slices.Contains(children, child) || now >= 0 && now != parent {
			left = append(left, pair)
			continue
		}
		tried, err := fitted.withDependence(&pair)
		if err != nil {
			return nil, nil, err
		}
		if tried.Validate() != nil { // the child is sticky, or present where its parent is not
			left = append(left, pair)
			continue
		}
		fitted, children = *tried, append(children, child)
		// Both keep their observed shares, whatever the constraints leave of the new rows.
		for i := range drift.Factors {
			f := &drift.Factors[i]
			f.Drifted = f.Drifted || f.Factor == parent || f.Factor == child
		}
	}
	if next, err = fitted.Retarget(&drift); err != nil {
		return nil, left, err
	}
	for _, child := range children {
		next.Factors[child].Given.merge()
	}
	return next, left, nil
}

// information is the divergence, in nats, of the observed pair from what the shares of
// its two factors explain.
func (p *PairDrift) information() (nats float64) {
	for _, c := range p.Cells {
		if c.Observed > 0 && c.Explained > 0 {
			nats += c.Observed * math.Log(c.Observed/c.Explained)
		}
	}
	return nats
}

// withDependence gives the second factor of a pair its observed shares for each level of
// the first, shrunk towards its overall shares. What the constraints forbid gets none.
func (s *Space) withDependence(pair *PairDrift) (*Space, error) {
	parent, child := pair.Factors[0], pair.Factors[1]
	next := *s
	next.Factors = slices.Clone(s.Factors)
	f := &next.Factors[child]
	f.Levels, f.Given = slices.Clone(f.Levels), &Given{Factor: parent}
	overall := make([]float64, len(f.Levels))
	for _, c := range pair.Cells {
		overall[c.Levels[1]] += (c.Observed*pair.Things + c.Target*targetWorth) / (pair.Things + targetWorth)
	}
	rows := make([][]float64, s.width(parent))
	for l := range rows {
		rows[l] = make([]float64, len(f.Levels))
	}
	free := s.unpinned()
	x, uniform := free.feasibility(), free.baseMarginals(1)
	for _, c := range pair.Cells {
		possible, err := x.mass(uniform, Slice{{Factor: parent, Level: c.Levels[0]}, {Factor: child, Level: c.Levels[1]}})
		if err != nil {
			return nil, err
		}
		if possible > 0 {
			rows[c.Levels[0]][c.Levels[1]] = c.Observed*pair.Things + overall[c.Levels[1]]*targetWorth
		}
	}
	for l, row := range rows {
		if f.When != nil && f.When.Factor == parent && !f.When.Contains(l) {
			f.Given.Of = append(f.Given.Of, None)
			continue
		}
		if slices.Max(row) == 0 { // the constraints forbid the parent's level
			row = slices.Clone(overall)
		}
		f.Given.Of, f.Given.Rows = append(f.Given.Of, len(f.Given.Rows)), append(f.Given.Rows, row)
	}
	f.scaleShares(ones(len(f.Levels)))
	for l := range f.Levels {
		f.Levels[l].Target = 0
	}
	return &next, nil
}

// SameButDependence is SameButTarget for versions that may also differ in which factors
// are given another factor.
func (s *Space) SameButDependence(other *Space) bool {
	independent := func(s *Space) *Space {
		b := *s
		b.Factors = slices.Clone(s.Factors)
		for f := range b.Factors {
			if g := b.Factors[f].Given; g != nil && g.Factor != Hidden {
				b.Factors[f].Given = nil
			}
		}
		return &b
	}
	return independent(s).SameButTarget(independent(other))
}
