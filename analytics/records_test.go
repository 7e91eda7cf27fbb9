package analytics

import (
	"maps"
	"slices"
	"testing"

	"hone/loop"
	"hone/tests/long"
)

type records loop.Records

func (r *records) Records() loop.Records { return loop.Records(*r) }

// Analysts see how campaigns stand, what their slices have cost, and what gates let pass.
func TestRecordsInSQL(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := firstParts(t)
	s := w.spaces["parts"]

	var rows []loop.SampleRow
	for i := range 4 { // three of the slice take as long as the one of the base
		row := sample("parts-first", loop.Name{Round: 2, Component: min(i, 1), Index: uint64(i)}, 0, 1)
		row.Millis = []float64{3000, 1000, 1000, 1000}[i]
		rows = append(rows, row)
	}

	w.addPart(loop.SampleParts, s.Name, w.samples(s, rows...))
	w.addPart(loop.VerdictParts, s.Name, w.verdicts(s, loop.VerdictRow{Campaign: "parts-first", Name: loop.Name{Round: 2, Component: 1, Index: 9}, Worker: rows[0].Worker, Generator: rows[0].Generator, Gate: "blank", Reason: "it is blank", Scenario: rows[0].Scenario, Millis: 5000}))
	r := &records{
		Campaigns: []loop.CampaignRecord{{Campaign: "parts-first", State: "running", Owner: "ann", Gates: []string{"blank", "sharp"}, Budget: new(50.0), Spent: new(12.0), Currency: "EUR", Seconds: 60}},
		Datasets:  []loop.DatasetRecord{{Dataset: "parts-first", Version: 2, Campaign: "parts-first", Split: "train", Samples: 4}},
		ContentRanges: func() []map[string]any {
			return []map[string]any{
				{"dataset": "parts-first", "from_version": 1, "until_version": 2, "round": 2, "split": "train", "component": 1, "samples": 9},
				{"dataset": "parts-first", "from_version": 2, "round": 2, "split": "train", "component": 1, "samples": 3},
			}
		},
		Models:   []loop.ModelRecord{{Line: "net", Version: "7", Outcomes: 160, Sealed: true}},
		Policies: []loop.PolicyRecord{{Policy: "careful", Version: 3, Author: "ann", Document: "name: careful"}},
	}

	v := w.run(t.TempDir(), func(o *Options) { o.Records = r }).latest(w)
	for query, want := range map[string][]string{
		"SELECT campaign, state, owner, budget, spent, currency, gates FROM campaigns":               {"parts-first|running|ann|50|12|EUR|[blank sharp]"},
		"SELECT slice, samples, round(seconds), round(money), currency FROM spending ORDER BY slice": {"everything|1|16|3|EUR", "light=low ∧ background=metal|4|44|9|EUR"},
		"SELECT owner, round(sum(money)) FROM spending GROUP BY owner":                               {"ann|12"},
		"SELECT gate, passed, rejected, seconds, money, currency FROM gates ORDER BY gate":           {"blank|5|1|5|1|EUR", "sharp|5|0|<nil>|<nil>|EUR"},
		"SELECT d.dataset, k.slice, c.samples FROM datasets d JOIN contents c USING (dataset, version) JOIN components k ON (k.campaign, k.round, k.split, k.component) = (c.campaign, c.round, c.split, c.component)": {"parts-first|light=low ∧ background=metal|3"},
		"SELECT model_line, model_version, sealed FROM models":                                                                                               {"net|7|true"},
		"SELECT version, author, document FROM policies":                                                                                                     {"3|ann|name: careful"},
		"SELECT table_name || '.' || column_name FROM duckdb_columns() WHERE NOT internal AND comment IS NULL":                                               nil,
		"SELECT table_name FROM duckdb_tables() WHERE comment IS NULL UNION ALL SELECT view_name FROM duckdb_views() WHERE NOT internal AND comment IS NULL": nil,
	} {
		if got := asked(t, v, query); !slices.Equal(got, want) {
			t.Errorf("%s:\n%q, want\n%q", query, got, want)
		}
	}
}

func TestAQueryGetsOnlyTheLiveTablesThatItNames(t *testing.T) {
	for query, want := range map[string][]string{
		"FROM campaign_models":     nil,
		`FROM main."Models", gpus`: {"gpus", "models"},
		"FROM contents":            {"_content_ranges", "datasets"},
	} {
		rows, err := new(View).liveRowsFor(t.Context(), &statement{text: query}, nil)
		if got := slices.Sorted(maps.Keys(rows)); !slices.Equal(got, want) || err != nil {
			t.Errorf("%s: %q, want %q; %v", query, got, want, err)
		}
	}
}

func TestTheViewKeepsNoPartInMemory(t *testing.T) {
	t.Parallel()
	w := firstParts(t)
	v := w.run(t.TempDir()).latest(w)
	cached, err := v.TrustedQuery(t.Context(), "SELECT path FROM duckdb_external_file_cache()", 0)
	if len(cached.Rows) > 0 || err != nil {
		t.Errorf("cached are %v; %v", cached.Rows, err)
	}
}

// A round pays for its own rejected attempts, and a worker's pass rate counts each attempt once, whatever the gates.
func TestTheCostOfARoundAndThePassRateOfAWorker(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := firstParts(t)
	s := w.spaces["parts"]

	made := func(round int, index uint64, worker string) loop.SampleRow {
		row := sample("costly", loop.Name{Round: round, Index: index}, 0, 1)
		row.Worker = worker
		row.Millis = 1000
		return row
	}
	rejected := func(row loop.SampleRow, gate string) loop.VerdictRow {
		return loop.VerdictRow{
			Campaign: row.Campaign, Name: row.Name, Worker: row.Worker, Generator: row.Generator,
			Scenario: row.Scenario, Millis: row.Millis, Gate: gate, Reason: "it is bad",
		}
	}
	w.addPart(loop.SampleParts, s.Name, w.samples(s, made(1, 0, "good"), made(1, 1, "good"), made(2, 0, "weak")))
	w.addPart(loop.VerdictParts, s.Name, w.verdicts(s,
		rejected(made(2, 1, "weak"), "blank"), rejected(made(2, 2, "weak"), "sharp"), rejected(made(2, 3, "weak"), "removed"),
		rejected(made(3, 0, "broken"), "blank"), rejected(made(3, 1, "broken"), "blank")))

	r := &records{Campaigns: []loop.CampaignRecord{
		{Campaign: "costly", Gates: []string{"blank", "sharp"}, Spent: new(16.0), Seconds: 8},
	}}
	v := w.run(t.TempDir(), func(o *Options) { o.Records = r }).latest(w)
	equalLines(t, "rounds", asked(t, v, "SELECT round, sum(samples), sum(money) FROM spending GROUP BY ALL ORDER BY ALL"),
		[]string{"1|2|4", "2|1|8", "3|0|4"})
	equalLines(t, "workers", asked(t, v,
		"SELECT worker, sum(passed) / sum(attempts), sum(rejected) FROM gates WHERE campaign = 'costly' GROUP BY ALL ORDER BY ALL"),
		[]string{"broken|0|2", "good|1|0", "weak|0.25|3"})
}
