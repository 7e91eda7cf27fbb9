package analytics

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

type scopeKey struct{}

// C39: an audience's files never have the rows of other spaces, and follow a change of its spaces.
func TestScopeC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w, dir := newWorld(t), t.TempDir()
	var last uint64
	for _, name := range []string{"closed", "open"} {
		s := shapes()
		s.Name = name
		w.addSpace(s)
		part := w.addPart(loop.SampleParts, name, w.samples(s, sample(name+"-run", loop.Name{Round: 1}, 0, 0, 0, space.Absent), sample(name+"-run", loop.Name{Round: 1, Index: 1}, 0, 0, 0, space.Absent)))
		last = w.add(loop.Change{Void: &loop.Void{Reference: part, Rows: []uint32{0}}})
	}

	v := w.run(dir, withScopes).latest(w)
	sees := func(spaces ...string) {
		t.Helper()
		ctx := context.WithValue(t.Context(), scopeKey{}, &Scope{Audience: "a", Spaces: spaces, Sequence: last, Records: func() loop.Records { return loop.Records{} }})
		got, err := v.Query(ctx, "SELECT space FROM parts ORDER BY space", 0, 0)
		if err != nil || strings.NewReplacer("[", "", "]", "").Replace(fmt.Sprint(got.Rows)) != strings.Join(spaces, " ") {
			t.Errorf("the scope %v has parts of %v: %v", spaces, got.Rows, err)
		}
	}
	sees("open")
	files, _ := filepath.Glob(filepath.Join(dir, "_copy-*"))
	if len(files) != 1 {
		t.Fatalf("the audience's files: %v", files)
	}

	if content, _ := os.ReadFile(files[0]); strings.Contains(string(content), "closed") || !strings.Contains(string(content), "open-run") {
		t.Error("the file should have only the open space")
	}

	for range 2 { // both copies have seen each scope
		sees("closed", "open")
		sees("open")
		sees("closed")
	}
	if got, err := v.Query(t.Context(), "SELECT count(*) FROM closed.samples, open.samples", 0, 0); err != nil || fmt.Sprint(got.Rows) != "[[1]]" {
		t.Errorf("without a scope: %v, %v", got.Rows, err)
	}
}

// C35: DuckDB keeps deleted rows in its file and its statistics until the view is rebuilt.
func TestStorageIsUnreadableC35(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addSpace(shapes())

	v := w.run(t.TempDir()).latest(w)
	const own = "list_filter(current_setting('allowed_paths'), lambda p: p LIKE '%.duckdb')"
	for _, query := range []string{"FROM read_blob(" + own + ")", "FROM read_csv(" + own + ", ignore_errors = true, encoding = 'latin-1', auto_detect = false, strict_mode = false, columns = {a: 'VARCHAR'})",
		"FROM pragma_storage_info('spaces')", `FROM system.main."PRAGMA_storage_info" /* */ ('spaces')`, "SELECT stats(name) FROM spaces", "SELECT name.stats\u2003 \u2003() FROM spaces",
		"FROM query('FROM pragma_' || 'storage_info(''spaces'')')", "FROM enable_logging()", "FROM add_grammar_extension('x')",
		"FROM register_external_resource_type(name = 'x')", "SELECT `stats`(name) FROM spaces", "SELECT 1 AS `'`, stats(name) FROM spaces --'",
		"SELECT \u2003e'\\'', stats(name) FROM spaces --'", "SELECT \u3000$a$'$a$, stats(name) FROM spaces --'"} {
		if problem := refused(t, v, query).Problem; !strings.Contains(problem, "not allowed here") && !strings.Contains(problem, "hone.duckdb/**") { // the file is gone, so DuckDB tries a folder
			t.Errorf("%s: %s", query, problem)
		}
	}

	for _, query := range []string{"SELECT 'stats(' AS query", "SELECT 1 AS stats WHERE 'query' IN ('query')", "SELECT count(*) FROM query_table('spaces')"} {
		if _, err := v.Query(t.Context(), query, 0, 0); err != nil {
			t.Errorf("%s: %v", query, err)
		}
	}
}

// C35: every audience's copy follows a deletion at once, however much it may lag otherwise.
func TestNoCopyLagsBehindADeletionC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w, s := newWorld(t), shapes()
	w.addSpace(s)

	part := w.addPart(loop.SampleParts, s.Name, w.samples(s, sample("c", loop.Name{Round: 1}, 0, 0, 0, space.Absent)))
	v := w.run(t.TempDir(), func(o *Options) { o.Queries.Lag = time.Hour }).latest(w)
	for _, want := range []string{"[[1]]", "[[0]]"} {
		if got, err := v.Query(t.Context(), "SELECT count(*) FROM shapes.samples", 0, 0); err != nil || fmt.Sprint(got.Rows) != want {
			t.Errorf("%v samples, want %s: %v", got.Rows, want, err)
		}
		w.add(loop.Change{Void: &loop.Void{Reference: part, Rows: []uint32{0}}})
		w.add(loop.Change{Deleted: &loop.Deleted{}})
		v.latest(w)
	}
}

// teamQuery runs a query as a team that has one private space.
func teamQuery(ctx context.Context, v *View, private string, public []string, sequence uint64, query string) (Result, error) {
	return v.Query(context.WithValue(ctx, scopeKey{}, teamScope(private, public, sequence)), query, sequence, 0)
}

func teamScope(private string, public []string, sequence uint64) *Scope {
	spaces := slices.Sorted(slices.Values(append([]string{private}, public...)))
	return &Scope{Audience: private, Spaces: spaces, Public: public, Sequence: sequence, Records: func() loop.Records { return loop.Records{} }}
}

func withScopes(o *Options) {
	o.Scope = func(ctx context.Context) *Scope { scope, _ := ctx.Value(scopeKey{}).(*Scope); return scope }
}

// C39: teams share one copy of the public spaces, and each sees it as one database with its private space.
func TestTeamsShareThePublicCopyC39(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w, dir := newWorld(t), t.TempDir()
	var last uint64
	addSample := func(name string, index uint64) {
		s := shapes()
		s.Name = name
		if index == 0 {
			w.addSpace(s)
		}
		last = w.addPart(loop.SampleParts, name, w.samples(s, sample(name+"-run", loop.Name{Round: 1, Index: index}, 0, 0, 0, space.Absent)))
	}
	for _, name := range []string{"open", "alpha", "beta", "OPEN", Catalog} {
		addSample(name, 0)
	}
	v := w.run(dir, withScopes).latest(w)
	public := []string{"open"}
	expect := func(team, query, want string) {
		t.Helper()
		got, err := teamQuery(t.Context(), v.View, team, public, last, query)
		if !strings.Contains(fmt.Sprint(got.Rows, err), want) {
			t.Errorf("%s asks %s: %v, %v; want %s", team, query, got.Rows, err, want)
		}
	}

	expect("alpha", "SELECT a.campaign, b.campaign FROM hone.open.samples a, alpha.samples b", "[[open-run alpha-run]]")
	expect("beta", "SELECT space FROM parts ORDER BY ALL", "[[beta] [open]]")
	expect("beta", "SELECT count(*) FROM open.lineage_of('none'), beta.judged", "[[0]]")
	expect("beta", "SELECT schema_name, comment FROM duckdb_columns() WHERE table_name = 'verdicts' AND column_name = 'gate' ORDER BY ALL",
		"[[beta The gate that rejected it.] [open The gate that rejected it.]]")
	expect("beta", "SELECT current_setting('enable_external_access'), current_setting('lock_configuration')", "[[false true]]")
	for _, table := range []string{"alpha.samples", "_public.alpha.samples", "_private.alpha.samples"} {
		expect("beta", "FROM "+table, "does not exist")
	}

	addSample("open", 1)
	addSample("beta", 1)
	expect("beta", "SELECT count(*) FROM open.samples, beta.samples", "[[4]]")

	files, _ := filepath.Glob(filepath.Join(dir, "_copy*"))
	withPublicRows := slices.DeleteFunc(slices.Clone(files), func(path string) bool {
		content, _ := os.ReadFile(path)
		return !strings.Contains(string(content), "open-run")
	})
	if len(files) != 3 || len(withPublicRows) != 1 {
		t.Errorf("of the copies %v, %v have public rows", files, withPublicRows)
	}

	// SQL ignores case, so these two spaces need different schemas.
	expect("OPEN", "SELECT DISTINCT a.campaign, b.campaign FROM open.samples a, open_2.samples b", "[[open-run OPEN-run]]")

	expect(Catalog, "SELECT campaign FROM hone.hone.samples", "[[hone-run]]")

	public = []string{"alpha"}
	expect("beta", "SELECT DISTINCT space FROM parts ORDER BY ALL", "[[alpha] [beta]]")
	expect("beta", "FROM _public.open.samples", "does not exist")
}
