package report

import (
	"context"
	"math"

	"hone/api"
	"hone/loop"
)

// CoverageQuery selects the coverage map of a dashboard.
type CoverageQuery struct {
	// Pair is the factors of the rows and columns. A negative one is chosen as for a report: from the Boosted slices,
	// or by how far the Latest decision, which may be nil, shifts it.
	Pair    [2]int
	Boosted []loop.Slice
	Latest  *api.Decision
	// Target has scenarios drawn from the target.
	Target  []loop.Scenario
	Missing []Missing
	// Find and Page are as in [api.CoverageOptions].
	Find string
	Page int
}

// Missing is the scenario of training samples that a round has requested, and that are pending or abandoned.
type Missing struct {
	Codes     []loop.Code
	Samples   float64
	Abandoned bool
}

// Coverage compares the training samples with the target, and with the samples that the rounds requested, by two
// factors.
func (s *Source) Coverage(ctx context.Context, q CoverageQuery) (api.Coverage, error) {
	// choosePairs and shownLevels take a report's Numbers, so put the boosted slices and the decision into that form.
	numbers := &Numbers{Accuracy: s.charted(q.Boosted), latest: q.Latest}
	pair := q.Pair

	// The default is the best pair or, if there is none, the first and the last factor.
	defaults := append(choosePairs(s.Space, numbers), [2]int{0, len(s.Space.Factors) - 1})[0]

	// Rows have more room than columns.
	if len(s.Space.Factors[defaults[1]].Levels) > len(s.Space.Factors[defaults[0]].Levels) {
		defaults = [2]int{defaults[1], defaults[0]}
	}

	// Fill in the factors that the query leaves open, without using one factor for both rows and columns.
	for side := range pair {
		if pair[side] < 0 {
			pair[side] = defaults[side]
			if pair[side] == pair[1-side] {
				pair[side] = defaults[1-side]
			}
		}
	}

	shown := map[int]levelPage{
		pair[0]: shownLevels(s.Space, pair[0], numbers, &q),
		pair[1]: shownLevels(s.Space, pair[1], numbers, &q),
	}
	coverages, err := s.querier().countPairs(ctx, [][2]int{pair},
		func(f int) []string { return shown[f].names }, q.Target)
	if err != nil {
		return api.Coverage{}, err
	}

	// Add the samples that were requested but not committed to their cells.
	counted := &coverages[0]
	rows := shown[pair[0]]
	columns := shown[pair[1]]

	cellOf := counted.locator(s.Space, pair)
	// The keys are the addresses of the cells in counted.Cells.
	pending := map[*CoverageCell]float64{}
	abandoned := map[*CoverageCell]float64{}
	for _, m := range q.Missing {
		if m.Abandoned {
			abandoned[cellOf(m.Codes)] += m.Samples
		} else {
			pending[cellOf(m.Codes)] += m.Samples
		}
	}

	out := api.Coverage{
		Rows:         counted.Rows,
		Columns:      counted.Columns,
		RowLevels:    counted.Levels[0],
		ColumnLevels: counted.Levels[1],
		Sequence:     s.Sequence,
		OtherRows:    rows.others,
		OtherColumns: columns.others,
		Pages:        max(rows.pages, columns.pages),
	}

	for _, row := range counted.Cells {
		cells := make([]api.Covered, len(row))
		for i, c := range row {
			target := int64(math.Round(c.Target * float64(s.Campaign.Samples)))
			cells[i] = api.Covered{
				Target:    target,
				Made:      c.Samples,
				Remaining: max(0, target-c.Samples),
				Ratio:     c.Ratio,
				Pending:   int64(math.Round(pending[&row[i]])),
				Short:     int64(math.Round(abandoned[&row[i]])),
			}
		}
		out.Cells = append(out.Cells, cells)
	}

	return out, nil
}
