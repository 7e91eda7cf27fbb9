package integration

import (
	"database/sql"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/lake"
	"hone/loop"
	"hone/loop/evidence"
	loopspace "hone/loop/space"
)

// A reader that opens the lake through tables.sql sees each counted row, as many times as it counts.
func TestLakeByItself(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l, err := lake.Open(lake.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	space := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{{Name: "light", Kind: loopspace.Ordinal, Levels: []loop.Level{{Name: "low", Target: .5}, {Name: "day", Target: .5}}}}}
	part := func(void []uint32, examples ...string) loop.Added {
		var rows []loop.Outcome
		for _, e := range examples {
			rows = append(rows, loop.Outcome{Example: e, Group: e, Loss: evidence.MicroUnits / 2, HasLoss: true, Scenario: []loop.Code{0}, Origin: evidence.Real, Source: loopspace.SourceTarget})
		}
		object, err := l.WriteOutcomes(t.Context(), 1, space, []loop.PostRows{{Post: loop.Post{ModelLine: "net", Version: "1"}, Rows: rows}})
		if err != nil {
			t.Fatal(err)
		}
		return loop.Added{Part: loop.Part{Kind: loop.OutcomeParts, Space: "parts", Object: object, Void: void}}
	}
	if err := l.WriteTables(t.Context(), 7, []loop.Added{part([]uint32{1}, "a", "b", "c"), part(nil, "d"), part([]uint32{0, 2}, "a", "b", "c")}); err != nil {
		t.Fatal(err)
	}

	text, err := os.ReadFile(filepath.Join(dir, "tables.sql"))
	if err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("duckdb", "")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	// The test cannot go to the folder, as others run beside it.
	if _, err := db.ExecContext(t.Context(), strings.ReplaceAll(string(text), "'parts/", "'"+dir+"/parts/")); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	rows, err := db.QueryContext(t.Context(), "SELECT concat_ws(' ', example, light, loss) FROM parts.outcomes ORDER BY ALL")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()

	var got []string
	for rows.Next() {
		var row string
		if err := rows.Scan(&row); err != nil {
			t.Fatal(err)
		}
		got = append(got, row)
	}

	if want := []string{"a low 0.5", "b low 0.5", "c low 0.5", "d low 0.5"}; rows.Err() != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q\n%s", got, rows.Err(), want, text)
	}
}
