package evidence

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// Cost is the risk-weighted cost of failures in a slice.
type Cost struct {
	Slice space.Slice
	// Deployment is the slice's share of deployment, Rate is the model's failure rate on it, and Risk is the
	// mean risk weight of its failures.
	Deployment, Rate, Risk float64
	// PerThousand is the risk-weighted number of failures in the slice per 1,000 items in deployment.
	PerThousand float64
}

// maxRareShare is the largest share of deployment at which a slice counts as rare.
const maxRareShare = .1

// Costs returns the cost of failures for one objective, in each of the given slices and overall. deployment
// holds the slices' shares of deployment. Throughout this file, from is the index of the objective, as in
// Evidence.From, and age 0 means the newest model version. A probe is a sample drawn from a suspected slice.
func (e *Evidence) Costs(
	s *space.Space, from uint8, selected []space.Slice, deployment []float64,
) (costs []Cost, overall Cost) {
	cost := func(slice space.Slice, share float64) Cost {
		failures := 0.0
		risks := 0.0
		// Sum over the newest version's outcomes in the slice. Probes do not represent deployment.
		for i := range e.Len() {
			if e.From[i] != from || e.Age[i] > 0 || e.Source[i] == space.SourceProbe || !MatchesLine(e, slice, i) {
				continue
			}
			_, fails, _ := LineSums(e, i)
			failures += fails
			risks += fails * e.riskOf(s, i)
		}

		c := Cost{Slice: slice, Deployment: share, Rate: e.InDeployment(slice, from, 0).Rate, Risk: 1}
		if failures > 0 {
			c.Risk = risks / failures
		}
		c.PerThousand = 1000 * c.Deployment * c.Rate * c.Risk
		return c
	}

	for i, slice := range selected {
		costs = append(costs, cost(slice, deployment[i]))
	}
	return costs, cost(nil, 1)
}

// Costly returns the rare slices that cost more than 1.5 times their proportional share of the overall cost,
// costliest first.
func Costly(costs []Cost, overall *Cost) []Cost {
	// A slice's proportional share is its share of deployment times the overall cost.
	out := slices.DeleteFunc(slices.Clone(costs), func(c Cost) bool {
		return c.Deployment > maxRareShare || c.PerThousand <= 1.5*c.Deployment*overall.PerThousand
	})
	lists.SortByDescending(out, func(c Cost) float64 { return c.PerThousand })
	return out
}

// riskOf returns the largest weight among the space's risks that apply to a line, or 1 if there is none.
func (e *Evidence) riskOf(s *space.Space, line int) float64 {
	weight := 1.0
	found := false
	for _, r := range s.Risks {
		isLargest := !found || r.Weight > weight
		if isLargest && MatchesLine(e, r.Slice, line) {
			weight = r.Weight
			found = true
		}
	}
	return weight
}

// maxSearchedRows is the approximate maximum number of rows that Breaking searches.
const maxSearchedRows = 200_000

// Breaking runs slice discovery (Rows.Survey) on the newest model version's outcomes for one objective, to
// find the slices that fail more than the rest. Large evidence is subsampled. Probes are excluded, because
// they were drawn where failures are suspected.
//
// Real examples are also searched alone, and their findings come first. Samples on which the model succeeds would
// otherwise hide a failure that the generator does not reproduce.
func (e *Evidence) Breaking(s *space.Space, from uint8) (Survey, error) {
	lines := lists.Filter(lists.Indices(e.Len()), func(i int) bool {
		return e.From[i] == from && e.Age[i] == 0 && e.Source[i] != space.SourceProbe
	})
	realLines := lists.Filter(lines, func(i int) bool { return e.Origin[i] == Real })
	if len(realLines) == 0 || len(realLines) == len(lines) {
		return e.searchedRows(s, lines).Survey(DefaultSearch())
	}

	ofReal, err := e.searchedRows(s, realLines).Survey(DefaultSearch())
	if err != nil {
		return Survey{}, err
	}
	listed := slices.Concat(ofReal.Findings, ofReal.Uncertain)
	isListed := func(f Finding) bool {
		return slices.ContainsFunc(listed, func(other Finding) bool { return f.Slice.Equal(other.Slice) })
	}
	merge := func(first, pooled []Finding) []Finding {
		for i := range first {
			first[i].Sentence += " Only real examples are counted."
		}
		return append(first, slices.DeleteFunc(pooled, isListed)...)
	}

	rows := e.searchedRows(s, lines)
	rows.unnumbered = len(listed) > 0
	all, err := rows.Survey(DefaultSearch())
	all.Findings = merge(ofReal.Findings, all.Findings)
	all.Uncertain = merge(ofReal.Uncertain, all.Uncertain)
	return all, err
}

// searchedRows returns about maxSearchedRows of the rows of some lines, or all if they are fewer.
func (e *Evidence) searchedRows(s *space.Space, lines []int) *Rows {
	total := lists.SumOf(lines, func(i int) int64 { return e.Rows[i] })
	return e.subsample(s, lines, uint32(total/maxSearchedRows+1))
}

// subsample expands lines of the evidence into single rows. It keeps every stride-th group, and every stride-th
// ungrouped row.
func (e *Evidence) subsample(s *space.Space, lines []int, stride uint32) *Rows {
	rows := &Rows{Space: s, Codes: make([][]space.Code, len(e.Codes))}

	// denseGroup renumbers the kept groups from 0, as Rows requires. The ID 0 means an ungrouped row, which always gets
	// a new number. The next number is the size of the map, so such a row is stored too, under an ID from 2^31 upwards.
	groups := make(map[uint32]uint32)
	denseGroup := func(id uint32) uint32 {
		n, ok := groups[id]
		if !ok || id == 0 {
			n = uint32(len(groups))
			if id == 0 {
				id = 1<<31 + n
			}
			groups[id] = n
		}
		return n
	}

	rowCount := uint32(0)
	grouped := false
	for _, i := range lines {
		if e.Group[i] != 0 && e.Group[i]%stride != 0 {
			continue // subsample whole groups, to preserve their correlation
		}

		// Expand the line into rows, of which the first e.Failures[i] fail. Graded rows all get the line's mean
		// severity.
		for row := range e.Rows[i] {
			rowCount++
			if e.Group[i] == 0 && rowCount%stride != 0 {
				continue
			}

			failed := 0.0
			switch {
			case e.Graded():
				failed = float64(e.Severity[i]) / MicroUnits / float64(e.Rows[i])
			case row < e.Failures[i]:
				failed = 1
			}

			rows.Group = append(rows.Group, denseGroup(e.Group[i]))
			rows.Error = append(rows.Error, failed)
			grouped = grouped || e.Group[i] != 0
			for f := range rows.Codes {
				rows.Codes[f] = append(rows.Codes[f], e.Codes[f][i])
			}
		}
	}

	if !grouped {
		rows.Group = nil
	}
	return rows
}
