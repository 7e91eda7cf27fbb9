package analytics

import (
	"fmt"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// Every table, view and column has a comment in DuckDB's catalogue, even in a space whose factors are named like the
// views' columns, and after a new version.
func TestEverythingHasAComment(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	s := measured()
	w.addSpace(s)
	odd := shapes()
	odd.Name, odd.Factors[1].Name, odd.Factors[2].Name = "odd", "age", "counts"
	w.addSpace(odd)
	v := w.run(t.TempDir()).latest(w)
	ask := func(query string) string {
		t.Helper()
		a, err := v.Query(t.Context(), query, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(a.Rows)
	}

	const bare = `SELECT table_name, column_name FROM duckdb_columns() WHERE NOT internal AND comment IS NULL
		UNION ALL SELECT table_name, '' FROM duckdb_tables() WHERE comment IS NULL
		UNION ALL SELECT view_name, '' FROM duckdb_views() WHERE NOT internal AND comment IS NULL`
	if got := ask(bare); got != "[]" {
		t.Errorf("without a comment: %s", got)
	}

	of := func(table, column string) string {
		return fmt.Sprintf("SELECT comment FROM duckdb_columns() WHERE schema_name = 'odd' AND table_name = '%s' AND column_name = '%s'", table, column)
	}
	if got, want := ask(of("judged", "age_1")), "[[The factor age: its value, NULL where it is not known.]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	next := shapes()
	next.Name, next.Version = "odd", 2
	next.Factors = append(next.Factors, loop.Factor{Name: "late", Kind: space.Categorical, Levels: []loop.Level{{Name: "a", Target: 1}}})
	w.addSpace(next)
	v.latest(w)
	if got, want := ask(of("samples", "late")), "[[The factor late: its level; absent where the scenario has no such factor, NULL where it is not known.]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := ask(bare); got != "[]" {
		t.Errorf("without a comment, after a new version: %s", got)
	}
}
