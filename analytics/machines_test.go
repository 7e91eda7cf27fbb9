package analytics

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// asked are the rows of an analyst's query, with | between values.
func asked(t *testing.T, v *running, query string) (lines []string) {
	t.Helper()
	answer, err := v.Query(t.Context(), query, 0, 0)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}

	for _, row := range answer.Rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = fmt.Sprint(cell)
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	return lines
}

// fleet is what a node may know of its workers.
type fleet struct {
	holds    []loop.Hold
	readings []loop.Reading
	promises []loop.Promise
}

func (f *fleet) Holds() []loop.Hold       { return f.holds }
func (f *fleet) Readings() []loop.Reading { return f.readings }
func (f *fleet) Promises() []loop.Promise { return f.promises }

// Analysts see who was held and why, how cards fared, and which samples a worker had made when
// something already spoke against it.
func TestWorkersInSQL(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)

	var rows []loop.SampleRow
	for i, worker := range []string{"bad", "good", "bad"} {
		row := sample("c", loop.Name{Round: 1, Index: uint64(i)}, 0, 0, 0, space.Absent)
		row.Worker = worker
		rows = append(rows, row)
	}

	w.addPart(loop.SampleParts, s.Name, w.samples(s, rows...))
	committed := time.UnixMicro(w.changes[len(w.changes)-1].At)
	before, after := committed.Add(-time.Minute), committed.Add(time.Minute)
	generator := "shapes"
	f := &fleet{
		holds: []loop.Hold{
			{Worker: "bad", Generator: generator, Reason: "all is blank", Clean: &before, At: after, Until: &after},
			{Worker: "good", Generator: generator, Reason: "it is over", Clean: &after, At: after, Until: &after},
			{Worker: "good", Author: "eve", Reason: "its fan is loud", At: after},
		},
		readings: []loop.Reading{{Worker: "bad", At: before, Card: loop.Card{ID: "GPU-a", Name: "NVIDIA L4", Memory: 23034, Busy: 97, Used: -1, Celsius: 91, Watts: 70, Slowed: "heat", Errors: 2}}},
		promises: []loop.Promise{{Campaign: "c", Priority: "high", Deadline: &after, Expected: &after, Earliest: &before, Latest: &after, Keeps: "at risk"}, {Campaign: "d", Priority: "normal"}},
	}

	v := w.run(t.TempDir(), func(o *Options) { o.Machines = f }).latest(w)
	for query, want := range map[string][]string{
		"SELECT worker, generator, author, reason, clean_at < held_at, until IS NULL FROM holds ORDER BY ALL": {
			"bad|shapes|<nil>|all is blank|true|false", "good|shapes|<nil>|it is over|false|false", "good|<nil>|eve|its fan is loud|<nil>|true"},
		"SELECT campaign, priority, deadline >= ends, earliest < latest, keeps FROM promises ORDER BY ALL":                                     {"c|high|true|true|at risk", "d|normal|<nil>|<nil>|<nil>"},
		"SELECT card, model, busy, used, slowed, errors FROM main.cards":                                                                       {"GPU-a|NVIDIA L4|97|<nil>|heat|2"},
		"SELECT card, model, busy, used, slowed, errors FROM gpus":                                                                             {"GPU-a|NVIDIA L4|97|<nil>|heat|2"},
		"SELECT worker, campaign, count(*), any_value(reason) FROM doubtful GROUP BY ALL":                                                      {"bad|c|2|all is blank"},
		"SELECT s.worker, c.celsius FROM " + s.Name + ".samples s ASOF JOIN cards c ON s.worker = c.worker AND s.committed_at >= c.read_at":    {"bad|91", "bad|91"},
		"SELECT count(*) > 0 FROM duckdb_columns() WHERE table_name IN ('holds', 'gpus', 'cards', 'doubtful', 'promises') AND comment IS NULL": {"false"},
	} {
		if got := asked(t, v, query); !slices.Equal(got, want) {
			t.Errorf("%s:\n%q, want\n%q", query, got, want)
		}
	}
}

// A node that knows of no workers has the tables, without rows.
func TestNoWorkersInSQL(t *testing.T) {
	t.Parallel()
	v := newWorld(t).run(t.TempDir())
	if got := asked(t, v, "SELECT (SELECT count(*) FROM holds), (SELECT count(*) FROM cards), (SELECT count(*) FROM doubtful)"); !slices.Equal(got, []string{"0|0|0"}) {
		t.Errorf("%q", got)
	}
}
