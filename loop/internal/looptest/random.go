package looptest

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/space"
)

// DrawSpace makes a small random space: conditions, constraints of every form,
// levels without target mass, numeric bins, pins, sticky factors, targets that
// depend on another factor or on a hidden class. It may be infeasible.
func DrawSpace(t *rapid.T, maxFactors, maxLevels int) *space.Space {
	s := &space.Space{Name: "random", Version: 1}
	factors := rapid.IntRange(1, maxFactors).Draw(t, "factors")
	if rapid.IntRange(0, 3).Draw(t, "mixed") == 0 {
		s.Classes = drawShares(t, rapid.IntRange(1, 4).Draw(t, "classes"))
	}

	for f := range factors {
		levels := rapid.IntRange(1, maxLevels).Draw(t, "levels")
		factor := space.Factor{Name: fmt.Sprintf("f%d", f), Kind: space.Ordinal}
		if rapid.IntRange(0, 4).Draw(t, "kind") == 0 {
			factor.Kind = space.Numeric
		}

		for l, share := range drawShares(t, levels) {
			level := space.Level{Name: fmt.Sprintf("l%d", l), Target: share}
			if factor.Kind == space.Numeric {
				level.Low = float64(l + 1)
				level.High = float64(l + 2)
			}
			factor.Levels = append(factor.Levels, level)
		}

		// Each optional feature is present if a draw from 0 to n gives 0, so about one factor in n+1 has it.
		if factor.Kind == space.Numeric {
			factor.Scale = rapid.SampledFrom([]space.Scale{"", space.Linear, space.Log, space.Circular}).
				Draw(t, "scale")
		}
		if rapid.IntRange(0, 7).Draw(t, "pinned") == 0 {
			pin := rapid.IntRange(0, levels-1).Draw(t, "pin")
			factor.Pin = &pin
		}
		if rapid.IntRange(0, 5).Draw(t, "shared") == 0 {
			factor.Sticky = rapid.SampledFrom([]int{1, 2, 3, 7, space.MaxSticky}).Draw(t, "sticky")
		}
		if f > 0 && rapid.IntRange(0, 2).Draw(t, "conditional") == 0 {
			set := drawSet(t, s, rapid.IntRange(0, f-1).Draw(t, "parent"))
			factor.When = &set
		}
		if rapid.IntRange(0, 2).Draw(t, "dependent") == 0 {
			drawGiven(t, s, &factor)
		}
		s.Factors = append(s.Factors, factor)
	}

	for range rapid.IntRange(0, 4).Draw(t, "constraints") {
		var c space.Constraint
		c.When = DrawSets(t, s, rapid.IntRange(0, 2).Draw(t, "when"))
		c.Then = DrawSets(t, s, rapid.IntRange(0, 2).Draw(t, "then"))
		if len(c.When)+len(c.Then) > 0 {
			s.Constraints = append(s.Constraints, c)
		}
	}
	return s
}

// drawShares makes shares that sum to one, some of them 0.
func drawShares(t *rapid.T, levels int) []float64 {
	weights := rapid.SliceOfN(rapid.IntRange(0, 6), levels, levels).Draw(t, "weights")
	weights[rapid.IntRange(0, levels-1).Draw(t, "certain")]++
	sum := lists.Sum(weights)
	return lists.Map(weights, func(w int) float64 { return float64(w) / float64(sum) })
}

// drawGiven makes f depend on an earlier factor or on the hidden class, if that is valid: the parent must be present
// wherever f is, and be sticky over a multiple of f's samples.
func drawGiven(t *rapid.T, s *space.Space, f *space.Factor) {
	parent := rapid.IntRange(space.Hidden, len(s.Factors)-1).Draw(t, "given") // Hidden is -1
	g := &space.Given{Factor: parent}

	levels := len(s.Classes)
	if parent != space.Hidden {
		levels = len(s.Factors[parent].Levels)
		if !space.PresentWith(s, parent, f) || (f.Sticky > 1 && s.Factors[parent].Sticky%f.Sticky != 0) {
			return
		}
	}

	if levels == 0 || (parent == space.Hidden && f.Sticky > 1) {
		return
	}

	for range rapid.IntRange(1, levels).Draw(t, "rows") {
		g.Rows = append(g.Rows, drawShares(t, len(f.Levels)))
	}

	for l := range levels {
		row := rapid.IntRange(0, len(g.Rows)-1).Draw(t, "row")
		if f.When != nil && f.When.Factor == parent && !f.When.Contains(l) {
			row = space.None
		}
		g.Of = append(g.Of, row)
	}

	f.Given = g
	for l := range f.Levels {
		f.Levels[l].Target = 0
	}
}

// DrawSets draws n level sets of random factors.
func DrawSets(t *rapid.T, s *space.Space, n int) []space.LevelSet {
	var sets []space.LevelSet
	for range n {
		sets = append(sets, drawSet(t, s, rapid.IntRange(0, len(s.Factors)-1).Draw(t, "factor")))
	}
	return sets
}

// drawSet draws a non-empty set of a factor's levels.
func drawSet(t *rapid.T, s *space.Space, factor int) space.LevelSet {
	set := space.LevelSet{Factor: factor}
	for l := range s.Factors[factor].Levels {
		if rapid.Bool().Draw(t, "in") {
			set.Levels = append(set.Levels, l)
		}
	}
	if len(set.Levels) == 0 {
		set.Levels = []int{rapid.IntRange(0, len(s.Factors[factor].Levels)-1).Draw(t, "level")}
	}
	return set
}

// DrawValid draws spaces until one is valid.
func DrawValid(t *rapid.T, maxFactors, maxLevels int) *space.Space {
	for {
		if s := DrawSpace(t, maxFactors, maxLevels); s.Validate() == nil {
			return s
		}
	}
}

// DrawSlice draws any slice of the space, possible or not.
func DrawSlice(t *rapid.T, s *space.Space, maxOrder int) space.Slice {
	var out space.Slice
	order := rapid.IntRange(1, min(maxOrder, len(s.Factors))).Draw(t, "order")
	factors := rapid.Permutation(lists.Indices(len(s.Factors))).Draw(t, "slice factors")[:order]
	slices.Sort(factors)
	for _, f := range factors {
		out = append(out, DrawPredicate(t, s, f))
	}
	return out
}

// DrawPredicate draws a level of a factor or, sometimes, a range of levels.
func DrawPredicate(t *rapid.T, s *space.Space, factor int) space.Predicate {
	levels := len(s.Factors[factor].Levels)
	p := space.Predicate{Factor: factor, Level: rapid.IntRange(0, levels-1).Draw(t, "slice level")}
	if space.AllowsRuns(&s.Factors[factor]) && rapid.IntRange(0, 2).Draw(t, "a run") == 0 {
		p.Run = rapid.IntRange(0, levels-1-p.Level).Draw(t, "run")
		if p.Run == levels-1 { // a run must not span all levels
			p.Run--
		}
	}
	return p
}

// DrawWeights draws weights over many orders of magnitude, with zeros, not all
// zero.
func DrawWeights(t *rapid.T) []float64 {
	weight := rapid.Custom(func(t *rapid.T) float64 {
		magnitude := rapid.SampledFrom([]float64{0, 1e-300, 1e-18, 1e-9, 1e-3, 1, 1}).Draw(t, "magnitude")
		return magnitude * rapid.Float64Range(.1, 1).Draw(t, "w")
	})
	weights := rapid.SliceOfN(weight, 1, 200).Draw(t, "weights")
	weights[rapid.IntRange(0, len(weights)-1).Draw(t, "certain")] = 1
	return weights
}
