package analytics

import (
	"database/sql/driver"
	"math"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

func TestRecentObservationsHalveWithEachDay(t *testing.T) {
	long.Medium(t)
	const day = int64(86400e6)
	type post struct {
		source      string
		from, until int64 // in days
		value       string
		count       int64
		weight      float64
		group       any
	}
	cases := map[string]struct {
		posts []post
		want  []float64 // of near and far
	}{
		"backdated":    {[]post{{"a", 99, 100, "near", 8, 1, nil}, {"a", 97, 98, "far", 8, 1, nil}}, []float64{8, 2}},
		"after_a_gap":  {[]post{{"a", 9, 10, "near", 1e12, 1, nil}, {"a", 99, 100, "far", 8, 1, nil}}, []float64{0, 8}},
		"weekly":       {[]post{{"a", 0, 7, "near", 128, 1, nil}, {"a", 7, 14, "far", 128, 1, nil}}, []float64{1, 128}},
		"ended_source": {[]post{{"a", 6, 7, "near", 8, 1, nil}, {"b", 9, 10, "far", 8, 1, nil}}, []float64{1, 8}},
		// A week of 64 items a day counts like seven daily posts, until the next week is due.
		"two_rhythms": {[]post{{"a", 0, 7, "near", 7 * 64, 1, nil}, {"b", 12, 13, "far", 64, 1, nil}}, []float64{127, 64}},
		"weights":     {[]post{{"a", 0, 1, "near", 8, 4, nil}, {"b", 0, 1, "far", 8, 1, nil}}, []float64{8, 2}},
		"a_group":     {[]post{{"a", 0, 1, "near", 3, 1, "g"}, {"a", 0, 1, "far", 1, 1, "g"}}, []float64{.75, .25}},
		"numbers":     {[]post{{"a", 0, 1, "1.5", 8, 1, nil}, {"a", 0, 1, "7", 8, 1, nil}}, []float64{0, 8}},
		"no_level":    {[]post{{"a", 0, 1, "retired", 8, 1, nil}}, nil},
	}

	w := newWorld(t)
	spaces := map[string]*loop.Space{}
	for name, c := range cases {
		levels := []loop.Level{{Name: "near", High: 1, Target: .5}, {Name: "far", Low: 1, High: 2, Target: .5}}
		s := &loop.Space{Name: name, Version: 1, Factors: []loop.Factor{{Name: "x", Kind: space.Numeric, Levels: levels}}}
		spaces[name] = s
		w.addSpace(s)

		var rows [][]driver.Value
		for _, p := range c.posts {
			scenario := loop.Scenario{Codes: []loop.Code{space.Unknown}, Fractions: []uint32{0}}
			var newValues any = `{"x":"` + p.value + `"}`
			if level := s.Factors[0].Level(p.value); level >= 0 {
				scenario.Codes[0] = loop.Code(level)
				newValues = nil
			}
			row := []driver.Value{p.source, nil, p.group, p.count, p.weight, p.from * day, p.until * day, newValues}
			rows = append(rows, append(row, factorValues(s, scenario)...))
		}
		columns := []string{
			"source VARCHAR", "example VARCHAR", `"group" VARCHAR`, "_count BIGINT", "_weight DOUBLE",
			"_observed_from BIGINT", "_observed_until BIGINT", "_new_values VARCHAR",
		}
		w.addPart(loop.ObservationParts, name, w.parquet(append(columns, factorColumns(s)...), rows))
	}
	v := w.run(t.TempDir()).latest(w)

	isNear := func(a, b float64) bool { return math.Abs(a-b) < 1e-4 }
	for name, c := range cases {
		for _, lastUntil := range []int64{0, day, 1000 * day} {
			recent, err := v.RecentObservations(t.Context(), spaces[name], lastUntil, 0)
			if err != nil {
				t.Fatal(err)
			}
			var got []float64
			if recent != nil {
				got = recent.Counts[0]
			}
			if !slices.EqualFunc(got, c.want, isNear) {
				t.Errorf("%s, after a result until %d: got %v, want %v", name, lastUntil, got, c.want)
			}
		}
	}
}

func TestRecentObservationsOfUnnamedAssetsCountAsOther(t *testing.T) {
	factor := &loop.Factor{Assets: &space.AssetQuery{}, Levels: []loop.Level{{Name: "bolt"}, {Name: "other"}}}
	values := []recentValue{{Value: "bolt", Items: 1}, {Value: "nut", Items: 2}, {Value: space.AbsentName, Items: 4}}

	var recent space.RecentObservations
	appendCounts(&recent, factor, values)

	if got, want := recent.Counts[0], []float64{1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
