package evidence

import (
	"math"
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Draft is the structure of a space as inferred from rows.
type Draft struct {
	// Unknown is, per factor, the fraction of rows in which it has no value.
	Unknown []float64
	// When is, per factor, the condition under which it has a value, or nil if there is none. The factor
	// named in the condition is known in every row.
	When []*space.LevelSet
	// Order lists the factors so that each comes after the factor named in its condition.
	Order []int
	// Associations are pairs of factors that depend on each other, the strongest first.
	Associations []Association
	// Gaps are combinations of levels that never occur but would be frequent if the factors were independent,
	// in descending order of expected count.
	Gaps []Gap
}

// Association is the strength of the dependence between two factors: bias-corrected Cramér's V, from 0 to 1.
type Association struct {
	A, B     int
	Strength float64
}

// Gap is a combination of two levels that never occurs, and the number of rows that
// would have it if the factors were independent.
type Gap struct {
	Slice    space.Slice
	Expected float64
}

const (
	// A draft reports associations of at least minAssociation, gaps in which at least minGapRows rows were expected, and
	// at most maxSuggested of each.
	minAssociation = .3
	minGapRows     = 30
	maxSuggested   = 20
	// maxDraftWork bounds the number of rows times pairs of factors that are counted.
	maxDraftWork = 5e8
)

// Draft looks for conditions, associations and gaps.
func (r *Rows) Draft() Draft {
	factors := len(r.Codes)
	d := Draft{Unknown: make([]float64, factors), When: make([]*space.LevelSet, factors)}
	for f, column := range r.Codes {
		n := lists.Count(column, func(code space.Code) bool { return !code.IsLevel() })
		d.Unknown[f] = statistics.Ratio(float64(n), float64(len(column)))
	}

	// Only a factor that is sometimes unknown can have a condition. Order lists the unconditional factors first.
	for f := range r.Codes {
		if d.Unknown[f] > 0 && d.Unknown[f] < 1 {
			d.When[f] = r.condition(f, d.Unknown)
		}
		if d.When[f] == nil {
			d.Order = append(d.Order, f)
		}
	}

	for f := range r.Codes {
		if d.When[f] != nil {
			d.Order = append(d.Order, f)
		}
	}

	// Compare every pair of factors. A large table is subsampled, to bound the work.
	stride := max(1, int(float64(len(r.Error))*statistics.Choose(factors, 2)/maxDraftWork))
	for a := range factors {
		for b := a + 1; b < factors; b++ {
			// A factor always depends on the one that its condition names.
			if d.depends(a, b) || d.depends(b, a) {
				continue
			}
			d.addPair(r, a, b, stride)
		}
	}

	lists.SortByDescending(d.Associations, func(a Association) float64 { return a.Strength })
	lists.SortByDescending(d.Gaps, func(g Gap) float64 { return g.Expected })
	d.Associations = lists.Head(d.Associations, maxSuggested)
	d.Gaps = lists.Head(d.Gaps, maxSuggested)
	return d
}

// depends reports whether the condition of child names parent.
func (d *Draft) depends(child, parent int) bool {
	return d.When[child] != nil && d.When[child].Factor == parent
}

// condition finds a parent factor that determines whether factor has a value: at each parent level, the value
// is either always or never present. If several qualify, it takes the one with the fewest levels. It returns the levels
// at which the value is present, or nil. unknown is Draft.Unknown: a parent must be known in every row.
func (r *Rows) condition(factor int, unknown []float64) *space.LevelSet {
	var best *space.LevelSet
	fewest := math.MaxInt
	for parent := range r.Codes {
		levels := len(r.Space.Factors[parent].Levels)
		if parent == factor || unknown[parent] > 0 || levels >= fewest {
			continue
		}

		present := make([]bool, levels)
		absent := make([]bool, levels)
		for i, code := range r.Codes[parent] {
			if r.Codes[factor][i].IsLevel() {
				present[code] = true
			} else {
				absent[code] = true
			}
		}

		set := &space.LevelSet{Factor: parent}
		exact := true
		for l := range levels {
			exact = exact && !(present[l] && absent[l])
			if present[l] {
				set.Levels = append(set.Levels, l)
			}
		}

		if exact {
			best = set
			fewest = levels
		}
	}

	return best
}

// addPair adds the association and the gaps of factors a and b to the draft. It counts only every stride-th row, and
// scales a gap's expected count back to all rows.
func (d *Draft) addPair(r *Rows, a, b, stride int) {
	table := r.crossTabulate(a, b, stride, nil)
	n := table.total

	// Compute Pearson's χ², and note the empty cells that should have had many rows.
	chiSquare := 0.0
	for x, rowTotal := range table.rowTotals {
		for y, columnTotal := range table.columnTotals {
			expected := rowTotal * columnTotal / max(n, 1)
			if expected == 0 {
				continue
			}

			observed := table.counts[x*len(table.columnTotals)+y]
			chiSquare += (observed - expected) * (observed - expected) / expected
			if observed == 0 && expected*float64(stride) >= minGapRows {
				d.Gaps = append(d.Gaps, Gap{
					Slice:    space.Slice{{Factor: a, Level: x}, {Factor: b, Level: y}},
					Expected: expected * float64(stride),
				})
			}
		}
	}

	rows, _ := occurringLevels(table.rowTotals, n)
	columns, _ := occurringLevels(table.columnTotals, n)
	if n < 2 || rows < 2 || columns < 2 {
		return
	}

	// Compute Cramér's V, bias-corrected as in Bergsma (2013).
	phiSquared := max(0, chiSquare/n-(rows-1)*(columns-1)/(n-1))
	minDimension := min(rows-(rows-1)*(rows-1)/(n-1), columns-(columns-1)*(columns-1)/(n-1)) - 1
	if minDimension <= 0 {
		return
	}
	if v := math.Sqrt(phiSquared / minDimension); v >= minAssociation {
		d.Associations = append(d.Associations, Association{a, b, min(1, v)})
	}
}

// Shares returns the shares of a factor's levels among the rows in which it is known, in whole millionths
// that sum to one. It returns nil if there are no such rows.
func (r *Rows) Shares(factor int) []float64 {
	levels := len(r.Space.Factors[factor].Levels)
	counts := make([]float64, levels)
	rows := 0.0
	for _, code := range r.Codes[factor] {
		if code.IsLevel() {
			counts[code]++
			rows++
		}
	}

	if rows == 0 {
		return nil
	}
	return millionths(counts)
}

// millionths turns counts into shares in whole millionths that sum to one, by the largest remainder method.
func millionths(counts []float64) []float64 {
	const whole = 1_000_000
	type remainder struct {
		level int
		part  float64
	}

	sum := lists.Sum(counts)
	unassigned := whole
	rest := make([]remainder, len(counts))
	parts := make([]float64, len(counts))
	for l, n := range counts {
		exact := n / sum * whole
		parts[l] = math.Floor(exact)
		unassigned -= int(parts[l])
		rest[l] = remainder{l, exact - parts[l]}
	}

	lists.SortByDescending(rest, func(r remainder) float64 { return r.part })
	for _, r := range lists.Head(rest, max(unassigned, 0)) {
		parts[r.level]++
	}
	for l := range parts {
		parts[l] /= whole
	}
	return parts
}

// Reserved reports whether name belongs to a built-in column, so that no factor can have it.
func Reserved(name string) bool {
	return space.ReservedColumns[strings.ToLower(name)] && !space.SharedColumn(name)
}
