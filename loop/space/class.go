package space

import (
	"cmp"
	"slices"

	"hone/internal/lists"
)

// classDependence indexes how a space's factors depend on its hidden class, a latent variable that makes them vary
// together. A scenario's density is a sum over all classes, and this index makes that sum fast (see
// round_class_density.go). It is derived from the space alone.
//
// A dependent factor's Given holds several rows of level shares, and Given.Of says which row each class uses.
// Think of a table with a line for each class and a column for each dependent factor. An entry is the row of the
// factor's Given that the class uses, and a prefix is the first few entries of a line. A scenario's density in a class
// is a product along its line, so classes that share a prefix share that part of the product. For example:
//
//	line  rows   sharedPrefix  nextDistinct
//	0     0 0 1  0             2 2 1
//	1     0 0 2  2             2 2 2
//	2     1 0 0  0             3 3 3
type classDependence struct {
	// factors lists the class-dependent factors, ascending. dependent[f] reports whether factor f is one of them.
	factors   []int
	dependent []bool
	// classes lists the classes in the lexicographic order of their lines, so that neighbours share long prefixes.
	// rows is the table in that order, line after line.
	//
	// sharedPrefix[i] is the length of the prefix that line i shares with line i-1. nextDistinct has the layout of
	// rows, and holds the next line that differs in that column or an earlier one.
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

	x := &classDependence{
		dependent:    make([]bool, len(s.Factors)),
		classes:      lists.Indices(len(s.Classes)),
		sharedPrefix: make([]int, len(s.Classes)),
	}

	for f := range s.Factors {
		x.dependent[f] = dependsOnClass(s.Factors[f])
		if x.dependent[f] {
			x.factors = append(x.factors, f)
		}
	}

	// Sort the classes by their lines.
	row := func(f, class int) int { return s.Factors[f].Given.Of[class] }
	slices.SortStableFunc(x.classes, func(a, b int) int {
		for _, f := range x.factors {
			if c := cmp.Compare(row(f, a), row(f, b)); c != 0 {
				return c
			}
		}
		return 0
	})

	// Fill in the table, and measure the prefix that each line shares with the one before it.
	for i, class := range x.classes {
		for _, f := range x.factors {
			x.rows = append(x.rows, uint16(row(f, class)))
		}
		for _, f := range x.factors {
			if i == 0 || row(f, class) != row(f, x.classes[i-1]) {
				break
			}
			x.sharedPrefix[i]++
		}
	}

	// From the last line up: the next distinct line is the following one, unless that shares the prefix through column
	// j. Then both have the same next distinct line.
	width := len(x.factors)
	x.nextDistinct = make([]uint16, len(x.rows))
	for i := len(x.classes) - 1; i >= 0; i-- {
		for j := range width {
			at := i*width + j
			x.nextDistinct[at] = uint16(i + 1)
			if i+1 < len(x.classes) && x.sharedPrefix[i+1] > j {
				x.nextDistinct[at] = x.nextDistinct[at+width]
			}
		}
	}
	return x
}

// shares returns the class shares of a tree of marginals, ordered as x.classes, or nil if no marginal depends
// on the class. marginals has an entry for each factor, and the classes' own at the index s.hidden().
func (x *classDependence) shares(s *Space, marginals []Marginal) []float64 {
	hasSeveralRows := func(f int) bool { return len(marginals[f]) > NumLevels(s, f) }
	if x == nil || !slices.ContainsFunc(x.factors, hasSeveralRows) {
		return nil
	}
	return lists.Map(x.classes, func(k int) float64 { return LevelShare(marginals[s.hidden()], k) })
}
