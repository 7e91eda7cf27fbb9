package space

import (
	"cmp"
	"slices"

	"hone/internal/lists"
)

// classDependence indexes how a space's factors depend on its hidden class. It is derived from the space
// alone.
type classDependence struct {
	// factors lists the class-dependent factors, ascending. dependent[f] reports whether factor f is one of them.
	factors   []int
	dependent []bool
	// classes is sorted by the rows that each class uses, so that neighbours share long prefixes, whose product a density
	// computes only once. rows holds each factor's row index, class by class in that order. sharedPrefix[i] is the length
	// of the prefix that class i shares with class i-1. nextDistinct holds, for each class and factor, the position of the
	// next class whose prefix up to that factor differs.
	classes      []int
	rows         []uint16
	sharedPrefix []int
	nextDistinct []uint16
}

// classDependence builds the space's classDependence. It returns nil for a space without classes.
func (s *Space) classDependence() *classDependence {
	if len(s.Classes) == 0 {
		return nil
	}
	x := &classDependence{dependent: make([]bool, len(s.Factors)), classes: lists.Indices(len(s.Classes)), sharedPrefix: make([]int, len(s.Classes))}
	for f := range s.Factors {
		if x.dependent[f] = s.parentNode(f) == s.hidden(); x.dependent[f] {
			x.factors = append(x.factors, f)
		}
	}
	row := func(f, k int) int { return s.Factors[f].Given.Of[k] }
	slices.SortStableFunc(x.classes, func(a, b int) int {
		for _, f := range x.factors {
			if c := cmp.Compare(row(f, a), row(f, b)); c != 0 {
				return c
			}
		}
		return 0
	})
	for i, k := range x.classes {
		for _, f := range x.factors {
			x.rows = append(x.rows, uint16(row(f, k)))
		}
		for i > 0 && x.sharedPrefix[i] < len(x.factors) && row(x.factors[x.sharedPrefix[i]], k) == row(x.factors[x.sharedPrefix[i]], x.classes[i-1]) {
			x.sharedPrefix[i]++
		}
	}
	width := len(x.factors)
	x.nextDistinct = make([]uint16, len(x.rows))
	for i := len(x.classes) - 1; i >= 0; i-- {
		for j := range width {
			at := i*width + j
			if x.nextDistinct[at] = uint16(i + 1); i+1 < len(x.classes) && x.sharedPrefix[i+1] > j {
				x.nextDistinct[at] = x.nextDistinct[at+width]
			}
		}
	}
	return x
}

// shares returns the class shares of a tree of marginals, ordered as x.classes, or nil if no marginal depends
// on the class.
func (x *classDependence) shares(s *Space, marginals []Marginal) []float64 {
	if x == nil || !slices.ContainsFunc(x.factors, func(f int) bool { return len(marginals[f]) > NumLevels(s, f) }) {
		return nil
	}
	return lists.Map(x.classes, func(k int) float64 { return LevelShare(marginals[s.hidden()], k) })
}
