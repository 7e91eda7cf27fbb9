package analytics

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// The factors are named like aliases that the query once had. In SQL, a column takes precedence over an alias.
func TestMadeRunsIgnoreTheNamesOfFactors(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	s.Factors[0].Name = "v"
	s.Factors[1].Name = "i"
	s.Factors[2].Name = "g"
	w.addSpace(s)

	var rows []loop.SampleRow
	for index, generator := range []string{"shapes@1", "shapes@1", "shapes@2", "shapes@1"} {
		row := sample("c", loop.Name{Round: 1, Index: uint64(index)}, 0, 0, 0, space.Absent)
		row.Generator = generator
		rows = append(rows, row)
	}
	w.addPart(loop.SampleParts, s.Name, w.samples(s, rows...))
	v := w.run(t.TempDir()).latest(w)

	got, err := v.MadeRuns(t.Context(), loop.Selection{Space: s.Name, Campaign: "c", FirstRound: 1, LastRound: 1})
	want := []loop.MadeRun{
		{Round: 1, First: 0, Last: 1, Generator: "shapes@1"},
		{Round: 1, First: 2, Last: 2, Generator: "shapes@2"},
		{Round: 1, First: 3, Last: 3, Generator: "shapes@1"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
