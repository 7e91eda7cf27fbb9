package looptest

import (
	"math"
	"slices"

	"hone/loop/space"
)

// This file has slow but obvious reference implementations, with which tests compare package space.

// InSlice says whether codes lie in a slice, level by level.
func InSlice(slice space.Slice, codes []space.Code) bool {
	for _, p := range slice {
		matches := false
		for l := p.Level; l <= p.Level+p.Run; l++ {
			matches = matches || codes[p.Factor] == space.Code(l)
		}
		if !matches {
			return false
		}
	}
	return true
}

// Weighted is a scenario's codes and its probability before the constraints.
type Weighted struct {
	Codes []space.Code
	P     float64
}

// Enumerate lists every scenario of a space, feasible or not, with its probability under a tree of marginals. It is
// the brute-force oracle for acceptance rates, masses and densities.
func Enumerate(s *space.Space, marginals []space.Marginal) []Weighted {
	if len(s.Classes) == 0 {
		return enumerateClass(s, marginals, 0)
	}

	// The same scenario can occur in several hidden classes, so sum its probabilities. The classes' own marginal
	// follows those of the factors.
	var all []Weighted
	indexOf := map[string]int{}
	for k := range s.Classes {
		for _, x := range enumerateClass(s, marginals, k) {
			x.P *= space.LevelShare(marginals[len(s.Factors)], k)
			if i, ok := indexOf[Key(x.Codes)]; ok {
				all[i].P += x.P
				continue
			}
			indexOf[Key(x.Codes)] = len(all)
			all = append(all, x)
		}
	}
	return all
}

// enumerateClass lists the scenarios of one hidden class, extending every partial scenario by one factor at a time.
func enumerateClass(s *space.Space, marginals []space.Marginal, class int) []Weighted {
	all := []Weighted{{P: 1}}
	for f := range s.Factors {
		levels := len(s.Factors[f].Levels)
		var next []Weighted
		for _, x := range all {
			// A conditional factor is absent where its condition (When) does not hold.
			if when := s.Factors[f].When; when != nil && !slices.Contains(when.Levels, int(x.Codes[when.Factor])) {
				next = append(next, Weighted{append(slices.Clone(x.Codes), space.Absent), x.P})
				continue
			}

			row := marginals[f]

			// The marginal of a dependent factor has several rows, of which its parent's level selects one.
			if len(row) > levels {
				g := s.Factors[f].Given
				parentLevel := class
				if g.Factor != space.Hidden {
					parentLevel = int(x.Codes[g.Factor])
				}
				start := g.Of[parentLevel] * levels
				row = row[start : start+levels]
			}

			for l := range levels {
				next = append(next, Weighted{
					append(slices.Clone(x.Codes), space.Code(l)),
					x.P * space.LevelShare(row, l),
				})
			}
		}
		all = next
	}

	return all
}

// Allowed reports whether codes satisfy the constraints, by the definition of [space.Constraint]: wherever all of When
// hold, all of Then must hold; an empty Then forbids the combination.
func Allowed(s *space.Space, codes []space.Code) bool {
	holds := func(sets []space.LevelSet) bool {
		for _, set := range sets {
			if !slices.Contains(set.Levels, int(codes[set.Factor])) {
				return false
			}
		}
		return true
	}

	for _, c := range s.Constraints {
		if holds(c.When) && (len(c.Then) == 0 || !holds(c.Then)) {
			return false
		}
	}
	return true
}

// Key returns a map key for the codes of a scenario.
func Key(codes []space.Code) string {
	b := make([]rune, len(codes))
	for i, c := range codes {
		b[i] = rune(c)
		if c == space.Absent {
			b[i] = '-'
		}
	}
	return string(b)
}

// Near reports whether two numbers are equal up to rounding errors.
func Near(a, b float64) bool { return math.Abs(a-b) <= 1e-9*max(1, math.Abs(a), math.Abs(b)) }
