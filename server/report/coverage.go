package report

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopspace "hone/loop/space"
)

// PairCoverage compares the generated samples with the target distribution, for each combination of the levels of two
// factors.
type PairCoverage struct {
	Rows    string           `json:"rows"`    // the row factor
	Columns string           `json:"columns"` // the column factor
	Levels  [2][]string      `json:"levels"`  // row levels, then column levels
	Cells   [][]CoverageCell `json:"cells"`   // by row, then by column
}

// CoverageCell is one pair of levels.
type CoverageCell struct {
	Samples int64 `json:"samples"`
	// Target is the pair's estimated share of deployment, from 0 to 1; 0 if it does not occur.
	Target float64 `json:"target"`
	// Ratio is the pair's share of the samples divided by Target, or 0 if Target is 0.
	Ratio float64 `json:"ratio"`
}

// CoverageDraws is the number of scenarios drawn to estimate the target's shares.
const CoverageDraws = 20_000

// OtherLevels is the bucket for the levels that do not get their own row.
const OtherLevels = "(other)"

// coverage counts the committed training samples by the most informative factor pairs.
func (q *querier) coverage(ctx context.Context, n *Numbers) ([]PairCoverage, error) {
	space := q.arm.space
	pairs := choosePairs(space, n)
	if len(pairs) == 0 || q.arm.Committed == 0 {
		return []PairCoverage{}, nil
	}

	drawn, err := space.Draw(nil, CoverageDraws, 1) // from the whole space, with a fixed seed
	if err != nil {
		return nil, err
	}
	return q.countPairs(ctx, pairs, func(f int) []string {
		return shownLevels(space, f, n, &CoverageQuery{}).names
	}, drawn)
}

// countPairs counts the committed training samples by each pair of factors, and compares them with scenarios drawn
// from the target. levelsOf returns the levels that are shown for a factor.
func (q *querier) countPairs(
	ctx context.Context, pairs [][2]int, levelsOf func(factor int) []string, drawn []loop.Scenario,
) ([]PairCoverage, error) {
	space := q.arm.space
	// Count the samples of all pairs in one query.
	out := make([]PairCoverage, len(pairs))
	var subqueries []string
	for i, p := range pairs {
		out[i] = PairCoverage{Rows: space.Factors[p[0]].Name, Columns: space.Factors[p[1]].Name}
		var columns [2]string
		for side, f := range p {
			out[i].Levels[side] = levelsOf(f)
			columns[side] = levelSQL(&space.Factors[f], out[i].Levels[side])
		}
		out[i].estimateTarget(space, p, drawn)
		subqueries = append(subqueries, queries.Text("pair_counts", i, columns[0], columns[1]))
	}

	type pairCount struct {
		Pair                  int
		RowLevel, ColumnLevel string
		Samples               int64
	}
	query := queries.Text("coverage", q.arm.schema, q.arm.Name, sqlfile.UnionAll(subqueries))
	counts, err := queryRows[pairCount](ctx, q, query)
	if err != nil {
		return nil, err
	}

	// Fill in the cells' samples, and then the ratio of their share to the target's.
	total := make([]int64, len(out))
	for _, count := range counts {
		pair := &out[count.Pair]
		row := levelIndex(pair.Levels[0], count.RowLevel)
		column := levelIndex(pair.Levels[1], count.ColumnLevel)
		if row >= 0 && column >= 0 {
			pair.Cells[row][column].Samples += count.Samples
			total[count.Pair] += count.Samples
		}
	}

	for i := range out {
		for _, row := range out[i].Cells {
			for c := range row {
				if row[c].Target > 0 && total[i] > 0 {
					row[c].Ratio = float64(row[c].Samples) / float64(total[i]) / row[c].Target
				}
			}
		}
	}
	return out, nil
}

// choosePairs picks the factor pairs to show: first those of the charted slices, in order, then pairs of the factors
// whose base distribution deviates most from the target. Here and in [rankLevels], n needs only Accuracy and latest.
func choosePairs(space *loop.Space, n *Numbers) [][2]int {
	var pairs [][2]int
	add := func(a, b int) {
		p := [2]int{min(a, b), max(a, b)}
		if a != b && len(pairs) < maxPairs && !slices.Contains(pairs, p) {
			pairs = append(pairs, p)
		}
	}

	for _, s := range n.Accuracy {
		for i := range s.slice {
			for j := range i {
				add(s.slice[j].Factor, s.slice[i].Factor)
			}
		}
	}

	// Rank the factors by how far the latest decision shifts their levels, and pair the first four. Skip factors that
	// have only one level.
	var factors []int
	totalShifts := make([]float64, len(space.Factors))
	for f, factor := range space.Factors {
		if len(factor.Levels) < 2 {
			continue
		}
		factors = append(factors, f)
		totalShifts[f] = lists.Sum(levelShifts(space, f, n.latest))
	}

	lists.SortByDescending(factors, func(i int) float64 { return totalShifts[i] })
	factors = lists.Head(factors, 4)
	for j := range factors {
		for i := range j {
			add(factors[i], factors[j])
		}
	}
	return pairs
}

// levelShifts returns how far a decision, which may be nil, moves the share of each level of a factor from its target.
func levelShifts(space *loop.Space, factor int, d *api.Decision) []float64 {
	f := &space.Factors[factor]
	shifts := make([]float64, len(f.Levels))
	if d == nil || factor >= len(d.Base) {
		return shifts
	}

	// A level's share is that of the base distribution, plus the change that a tilt makes to it. With a
	// target of 0.10, a base share of 0.15 and a tilt from 0.15 to 0.18, the shift is 0.08.
	tilted := map[string]float64{}
	if d.Tilt != nil {
		for _, l := range d.Tilt.Levels {
			if l.Factor == f.Name {
				tilted[l.Level] = l.To - l.From
			}
		}
	}

	for i, l := range d.Base[factor].Levels {
		shifts[i] = math.Round(1e6*math.Abs(l.Share+tilted[l.Level]-l.Target)) / 1e6 // ignores quantisation noise
	}
	return shifts
}

// levelPage lists the levels of a factor that one coverage map shows as its rows or columns.
type levelPage struct {
	names []string
	// others counts the levels in OtherLevels, and pages the pages that the levels are spread over.
	others, pages int
}

// shownLevels returns the levels of a factor that get a row, in the space's order. If there are too many, it returns
// the query's page of [rankLevels], followed by OtherLevels for the rest.
func shownLevels(space *loop.Space, factor int, n *Numbers, query *CoverageQuery) levelPage {
	f := &space.Factors[factor]
	levels := rankLevels(space, factor, n, query.Missing)
	page := levelPage{pages: 1}
	if len(levels) > maxLevels {
		// One row is kept for OtherLevels. A search that matches no level is ignored.
		const size = maxLevels - 1
		find := strings.ToLower(query.Find)
		found := lists.Filter(levels, func(l int) bool {
			return strings.Contains(strings.ToLower(f.Levels[l].Name), find)
		})
		if len(found) > 0 {
			levels = found
		}

		page.pages = (len(levels) + size - 1) / size
		levels = levels[size*min(query.Page, page.pages-1):]
		levels = lists.Head(levels, size)
	}

	for _, l := range slices.Sorted(slices.Values(levels)) {
		page.names = append(page.names, f.Levels[l].Name)
	}
	page.others = len(f.Levels) - len(levels)
	if page.others > 0 {
		page.names = append(page.names, OtherLevels)
	}
	if f.When != nil { // a conditional factor, which is absent from some samples
		page.names = append(page.names, loopspace.AbsentName)
	}
	return page
}

// rankLevels orders a factor's levels: those with most abandoned samples, then those of the charted slices, then those
// that the latest round shifts most, and then the most frequent ones. The charted slices are those of n.Accuracy, which
// the report draws curves for. missing lists the scenarios of samples that were requested but not committed.
func rankLevels(space *loop.Space, factor int, n *Numbers, missing []Missing) []int {
	levels := space.Factors[factor].Levels
	order := lists.Indices(len(levels))
	abandoned := map[loop.Code]float64{}
	charted := make([]int, len(levels))
	shifts := levelShifts(space, factor, n.latest)

	for _, m := range missing {
		if m.Abandoned {
			abandoned[m.Codes[factor]] += m.Samples
		}
	}

	// charted is higher for a level of an earlier slice, and 0 for a level that is in none.
	for l := range levels {
		at := slices.IndexFunc(n.Accuracy, func(s SliceAccuracy) bool {
			return s.slice.Of(factor) != nil && s.slice.Of(factor).Holds(loop.Code(l))
		})
		if at >= 0 {
			charted[l] = len(n.Accuracy) - at
		}
	}

	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(
			cmp.Compare(abandoned[loop.Code(b)], abandoned[loop.Code(a)]),
			charted[b]-charted[a],
			cmp.Compare(shifts[b], shifts[a]),
			cmp.Compare(levels[b].Target, levels[a].Target),
		)
	})
	return order
}

// levelSQL returns an SQL expression for a factor's level that maps the levels not shown to OtherLevels.
func levelSQL(f *loop.Factor, shown []string) string {
	column := api.LevelColumn(f) + "::VARCHAR"
	if !slices.Contains(shown, OtherLevels) {
		return column
	}
	return fmt.Sprintf("CASE WHEN %s IN (%s) THEN %s ELSE %s END",
		column, humanize.List(lists.Map(shown, api.SQLText)), column, api.SQLText(OtherLevels))
}

// levelIndex returns a level's index in shown, or else that of OtherLevels, or -1.
func levelIndex(shown []string, level string) int {
	if i := slices.Index(shown, level); i >= 0 {
		return i
	}
	return slices.Index(shown, OtherLevels)
}

// estimateTarget allocates the cells and estimates each one's share of deployment from the drawn scenarios.
func (p *PairCoverage) estimateTarget(space *loop.Space, pair [2]int, drawn []loop.Scenario) {
	p.Cells = lists.Map(p.Levels[0], func(string) []CoverageCell { return make([]CoverageCell, len(p.Levels[1])) })
	cellOf := p.locator(space, pair)
	for i := range drawn {
		if cell := cellOf(drawn[i].Codes); cell != nil {
			cell.Target += 1 / float64(len(drawn))
		}
	}
}

// locator returns a function that finds a scenario's cell, or nil. It needs no name lookup per scenario.
func (p *PairCoverage) locator(space *loop.Space, pair [2]int) func([]loop.Code) *CoverageCell {
	var indexByCode [2]map[loop.Code]int
	for side, f := range pair {
		indexByCode[side] = map[loop.Code]int{loopspace.Absent: levelIndex(p.Levels[side], loopspace.AbsentName)}
		for l, level := range space.Factors[f].Levels {
			indexByCode[side][loop.Code(l)] = levelIndex(p.Levels[side], level.Name)
		}
	}

	return func(codes []loop.Code) *CoverageCell {
		row := indexByCode[0][codes[pair[0]]]
		column := indexByCode[1][codes[pair[1]]]
		if row >= 0 && column >= 0 {
			return &p.Cells[row][column]
		}
		return nil
	}
}
