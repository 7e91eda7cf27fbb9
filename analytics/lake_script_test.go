package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// scriptLake is the lake of a world, and keeps what a LakeScript writes.
type scriptLake struct {
	*world
	script string
	// puts lists the files that were written, and kept those of the last script.
	puts, kept []string
}

func (l *scriptLake) Location(key string) string { return filepath.Join(l.dir, key) }

func (l *scriptLake) ReadRange(_ context.Context, key string, offset, length int64) ([]byte, error) {
	content, err := os.ReadFile(l.Location(key))
	if err != nil {
		return nil, err
	}
	return content[offset : offset+length], nil
}

func (l *scriptLake) PutTable(_ context.Context, name string, content io.Reader) (string, error) {
	l.puts = append(l.puts, name)
	rows, err := io.ReadAll(content)
	if err != nil {
		return "", err
	}
	return l.Location(name), os.WriteFile(l.Location(name), rows, 0o600)
}

func (l *scriptLake) PutTablesScript(_ context.Context, script string, tables []string) error {
	l.script = script
	l.kept = tables
	return nil
}

// write calls a script with the parts that the state would list.
func (l *scriptLake) write(s *LakeScript) {
	l.t.Helper()
	var parts []loop.Added
	for _, c := range l.changes {
		part := c.Part
		if c.Replace != nil {
			part = &c.Replace.Part
		}
		if part == nil || l.taken[c.Sequence] {
			continue
		}

		added := loop.Added{Reference: c.Sequence, At: c.At, Part: *part}
		info, err := os.Stat(l.Location(part.Object.Key))
		if err != nil {
			l.t.Fatal(err)
		}
		added.Part.Object.Bytes = info.Size()
		parts = append(parts, added)
	}
	if err := s.Write(l.t.Context(), uint64(len(l.changes)), parts); err != nil {
		l.t.Fatal(err)
	}
}

// open runs the script in a DuckDB of its own. It runs it twice, as a user does who wants newer rows.
func (l *scriptLake) open() *sql.DB {
	l.t.Helper()
	db, err := sql.Open("duckdb", "")
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(1)
	for range 2 {
		if _, err := db.ExecContext(l.t.Context(), l.script); err != nil {
			l.t.Fatal(err)
		}
	}
	return db
}

func plainly(t *testing.T, db *sql.DB, query string) []string {
	t.Helper()
	lines, err := sqlfile.Scan[string](db.QueryContext(t.Context(), query))
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return lines
}

// changedSpaces is a world with everything that makes a table differ from its parts.
func changedSpaces(t *testing.T) *world {
	w := firstParts(t)
	level := func(name string) loop.Level { return loop.Level{Name: name, Target: .5} }

	// Voided rows, an object that counts twice, merged parts, and a part of an earlier release.
	s := shapes()
	w.addSpace(s)
	post := loop.Post{ModelLine: "net", Version: "1", EvalSet: "field"}
	labelled := outcome("a", false, nil, 0, 1, 1, 1)
	labelled.Values = []float64{0, 2.5, 0, 0}
	labelled.Label = "nut"
	labelled.Prediction = "bolt"
	labelled.Loss = 250_000
	labelled.HasLoss = true
	labelled.CapturedAt = 1_700_000_000_000_000
	twice := w.outcomes(s, post, labelled, outcome("b", true, nil, 1, space.Unknown, 0, space.Absent))
	first := w.addPart(loop.OutcomeParts, s.Name, twice, 1)
	w.compact(first, w.addPart(loop.OutcomeParts, s.Name, twice))
	w.addPart(loop.OutcomeParts, s.Name, twice, 0)
	w.addPart(loop.OutcomeParts, s.Name, twice)
	w.without = []string{"uri", "label", "prediction", "captured_at"}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, outcome("old", true, nil, 2, space.Unknown, 1, 0)))
	w.without = nil

	// A version that renames a factor, gives earlier samples a level, and adds a level that an outcome has named.
	one := w.spaces["parts"]
	made := sample("parts-first", loop.Name{Round: 2, Domain: loopsample.Train, Index: 3}, 1, 0)
	made.Millis = 1000
	w.addPart(loop.SampleParts, one.Name, w.samples(one, made))
	w.addPart(loop.VerdictParts, one.Name, w.verdicts(one, loop.VerdictRow{
		Campaign: "parts-first", Name: made.Name, Gate: "blank", Reason: "it is blank", Scenario: made.Scenario, Millis: 500,
	}))
	ofSample := outcome("of a sample", true, nil, 1, 0)
	ofSample.Sample = made.Digest
	onWood := outcome("on wood", false, nil, 0, space.Unknown)
	onWood.NewValues = `{"background": "wood"}`
	w.addPart(loop.OutcomeParts, one.Name, w.outcomes(one, post, ofSample, onWood))
	w.addSpace(&loop.Space{Name: one.Name, Version: 2, Factors: []loop.Factor{
		{Name: "lighting", Was: "light", Kind: space.Ordinal, Levels: one.Factors[0].Levels},
		{Name: "background", Kind: space.Categorical, Levels: []loop.Level{level("wood"), level("metal")}},
		{Name: "hand", Kind: space.Categorical, Levels: []loop.Level{level("none"), level("bare")}, Earlier: "none"},
	}})

	// A space whose name SQL has taken, with a factor whose name read_parquet has.
	odd := &loop.Space{Name: "main", Version: 1, Factors: []loop.Factor{
		{Name: "file_row_number", Kind: space.Categorical, Levels: []loop.Level{level("x"), level("y")}},
	}}
	w.addSpace(odd)
	w.addPart(loop.OutcomeParts, odd.Name, w.outcomes(odd, post, outcome("x", true, nil, 0), outcome("y", true, nil, 1)), 0)
	return w
}

// Plain DuckDB has every table of the server, with the same columns, types and rows.
func TestTheLakeHasTheTablesOfTheView(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := changedSpaces(t)
	r := &records{
		Campaigns: []loop.CampaignRecord{{
			Campaign: "parts-first", Gates: []string{"blank"}, Spent: new(12.0), Seconds: 60, Document: "name: 'it''s; -- 🙂'\n",
		}},
		Models: []loop.ModelRecord{{Line: "net", Version: "1", Outcomes: 7, Sealed: true}},
	}
	v := w.run(t.TempDir(), func(o *Options) { o.Records = r }).latest(w)

	const columns = `SELECT concat(schema_name, '.', table_name, ' ', column_name, ' ', data_type) FROM duckdb_columns()
		WHERE NOT internal AND schema_name[1] <> '_' AND table_name[1] <> '_' AND column_name[1] <> '_'
		ORDER BY schema_name, table_name, column_index`
	served := asked(t, v, columns)

	// The rows of each table as text, and those of the macro.
	rowsOf := func(source string) string {
		return "SELECT t::VARCHAR FROM (SELECT COLUMNS('^[^_]') FROM " + source + ") t ORDER BY ALL"
	}
	want := map[string][]string{}
	sources := []string{"parts.lineage_of((SELECT min(digest) FROM parts.samples WHERE component = 1))"}
	for _, column := range served {
		table, _, _ := strings.Cut(column, " ")
		if table != "main."+modelHistoryTable.name {
			sources = lists.AppendUnique(sources, table)
		}
	}
	for _, source := range sources {
		want[source] = asked(t, v, rowsOf(source))
	}

	for name, inlineBytes := range map[string]int64{"in the script": 1 << 20, "in files": 10} {
		t.Run("rows "+name, func(t *testing.T) {
			lake := &scriptLake{world: w}
			script := v.NewLakeScript(lake)
			script.inlineBytes = inlineBytes
			lake.write(script)
			db := lake.open()

			equalLines(t, "columns", plainly(t, db, columns), served)
			for _, source := range sources {
				equalLines(t, source, plainly(t, db, rowsOf(source)), want[source])
			}

			equalLines(t, "backfilled levels",
				plainly(t, db, `SELECT concat_ws('|', example, lighting, background, hand) FROM parts.outcomes
					WHERE model_line = 'net' ORDER BY ALL`),
				[]string{"of a sample|day|plain|none", "on wood|low|wood"})
			equalLines(t, "internal columns", plainly(t, db,
				"SELECT column_name FROM (DESCRIBE FROM parts.judged) WHERE column_name[1] = '_'"), nil)
			if _, err := db.Exec("FROM model_history"); err == nil || !strings.Contains(err.Error(), "only a server") {
				t.Errorf("model_history: %v", err)
			}
		})
	}
}

// A large table is written again only if it has changed, and deleted rows leave the lake with the next script (C35).
func TestTheLakeFollowsChangedTablesC35(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var labels []map[string]any
	for i := range 2000 {
		labels = append(labels, map[string]any{"space": "parts", "example": fmt.Sprint("patient-", i), "class": "nut"})
	}
	r := &records{Labels: func() []map[string]any { return labels }}
	v := w.run(t.TempDir(), func(o *Options) { o.Records = r }).latest(w)

	lake := &scriptLake{world: w}
	script := v.NewLakeScript(lake)
	lake.write(script)
	lake.write(script)
	equalLines(t, "written files", lake.puts, []string{"labels.json"})
	equalLines(t, "labels", plainly(t, lake.open(), "SELECT count(*)::VARCHAR FROM labels"), []string{"2000"})

	labels = labels[:1]
	lake.write(script)
	if slices.Contains(lake.kept, "labels.json") || strings.Contains(lake.script, "patient-1") {
		t.Errorf("the deleted labels are still there; the files are %q", lake.kept)
	}
}
