package spaces

import (
	"context"
	"fmt"
	"math"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/drifting"
	spaces "hone/loop/space"
	"hone/server/httpapi/route"
)

// driftQueries counts the observations of a space.
type driftQueries struct {
	view    route.Queries
	space   *loop.Space
	schema  string
	atLeast uint64
}

// subjects are the factors, pairs of factors and slices that are counted.
type subjects struct {
	factors []string
	pairs   [][2]int
	slices  []loop.Slice
}

// counts are the observations of a selection. Its times are in Unix microseconds.
type counts struct {
	days             map[int]drifting.Day
	sources          map[string]bool
	earliest, latest int64
}

func (q *driftQueries) count(ctx context.Context, selected selection, of subjects) (*counts, error) {
	out := &counts{
		days:     map[int]drifting.Day{},
		sources:  map[string]bool{},
		earliest: math.MaxInt64,
		latest:   math.MinInt64,
	}
	if len(of.factors) > 0 {
		if err := q.countValues(ctx, selected, of.factors, out); err != nil || len(out.days) == 0 {
			return out, err
		}
	}

	observations := queries.Text("observations", q.schema, selected.condition, selected.day)
	if err := q.countPairs(ctx, observations, of.pairs, out); err != nil {
		return nil, err
	}
	return out, q.countSlices(ctx, observations, of.slices, out)
}

// observedValue is a row of the query observedValues.
type observedValue struct {
	Factor, Value string
	// Things has the weighted number of items with the value, for each of Days.
	Days             []int
	Things           []float64
	Sources          []string
	Earliest, Latest int64
}

// countValues counts each factor's values. Query results have a row limit, so a value that is rarer than thousands of
// others is not reported.
func (q *driftQueries) countValues(ctx context.Context, selected selection, factors []string, out *counts) error {
	query := queries.Text("observedValues", q.schema, beyondEdges(q.space), selected.condition, selected.day, factors)
	rows, err := route.Select[observedValue](ctx, q.view, query, q.atLeast)
	for _, row := range rows {
		for _, source := range row.Sources {
			out.sources[source] = true
		}
		out.earliest = min(out.earliest, row.Earliest)
		out.latest = max(out.latest, row.Latest)

		factor := q.space.Factor(row.Factor)
		for i, number := range row.Days {
			day := out.days[number]
			day.Values = append(day.Values, spaces.Sighting{Factor: factor, Value: row.Value, Things: row.Things[i]})
			out.days[number] = day
		}
	}
	return err
}

// beyondEdges returns an SQL expression for an observed value. It replaces a number outside the range of a numeric
// factor by a text such as "below 0" or "above 30", so that all such numbers count together. Other values are kept.
func beyondEdges(space *loop.Space) string {
	// The first case keeps the expression valid if the space has no numeric factor.
	cases := "CASE WHEN false THEN ''"
	for i := range space.Factors {
		if f := &space.Factors[i]; f.Kind == spaces.Numeric && f.Scale != spaces.Circular {
			whenNumber := " WHEN factor = " + api.SQLText(f.Name) + " AND TRY_CAST(value AS DOUBLE)"
			below := api.SQLText(f.Beyond(-math.MaxFloat64))
			above := api.SQLText(f.Beyond(math.MaxFloat64))
			low, high := spaces.Extent(f)
			cases += fmt.Sprintf("%s < %v::DOUBLE THEN %s", whenNumber, low, below)
			cases += fmt.Sprintf("%s > %v::DOUBLE THEN %s", whenNumber, high, above)
		}
	}
	return cases + " ELSE value END"
}

// levelPair is a row of the query levelPairs.
type levelPair struct {
	FirstFactor, SecondFactor int
	FirstLevel, SecondLevel   string
	// Things has the total weight of the observations that have both levels, for each of Days.
	Days   []int
	Things []float64
}

func (q *driftQueries) countPairs(ctx context.Context, observations string, pairs [][2]int, out *counts) error {
	if len(pairs) == 0 {
		return nil
	}
	factors := q.space.Factors
	parts := lists.Map(pairs, func(p [2]int) string {
		return queries.Text("factorPair", p[0], p[1], api.LevelColumn(&factors[p[0]]), api.LevelColumn(&factors[p[1]]))
	})

	query := queries.Text("levelPairs", observations, strings.Join(parts, " UNION ALL "))
	rows, err := route.Select[levelPair](ctx, q.view, query, q.atLeast)
	for _, row := range rows {
		first := factors[row.FirstFactor].Held(row.FirstLevel)
		second := factors[row.SecondFactor].Held(row.SecondLevel)
		if first < 0 || second < 0 { // the space no longer has the level
			continue
		}

		for i, number := range row.Days {
			day := out.days[number]
			day.Pairs = append(day.Pairs, spaces.PairSighting{
				Factors: [2]int{row.FirstFactor, row.SecondFactor},
				Levels:  [2]int{first, second},
				Things:  row.Things[i],
			})
			out.days[number] = day
		}
	}
	return err
}

// dailyPresence is a row of the query dailyPresences.
type dailyPresence struct {
	Day, Slice int
	sliceCounts
}

func (q *driftQueries) countSlices(ctx context.Context, observations string, slices []loop.Slice, out *counts) error {
	if len(slices) == 0 {
		return nil
	}
	expressions := lists.Map(slices, func(slice loop.Slice) string { return countsOf(q.space, slice, "_scaled_weight") })

	query := queries.Text("dailyPresences", humanize.List(expressions), observations)
	rows, err := route.Select[dailyPresence](ctx, q.view, query, q.atLeast)
	for _, row := range rows {
		if seen := row.presence(); seen.Of > 0 { // some observations have all of the slice's factors
			day := out.days[row.Day]
			day.Slices = append(day.Slices, spaces.SliceSighting{Slice: slices[row.Slice], Seen: seen})
			out.days[row.Day] = day
		}
	}
	return err
}
