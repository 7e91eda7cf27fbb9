package analytics

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// TestEveryQueryPrepares parses and binds every query in the module's .sql files (see package sqlfile), and checks the
// Go calls that use them. Each package declares its queries in the same way:
//
//	//go:embed *.sql
//	var sqlFiles embed.FS
//	var queries = sqlfile.MustParse(sqlFiles)
//
// The database has the shared tables, the live tables and one space, whose schema is s. The space has the categorical
// factor weather (clear, fog), the numeric factor size (small, large) and the metric iou.
//
// Three kinds of comment lines say how to prepare a query. Under a header, a line applies to that query. Before the
// first header, it applies to every query of the file.
//
//	-- example: PARAMETER = SQL
//	    SQL replaces the parameter verbatim, so a string needs its quotes. Without an example, $x is NULL, "$schema"
//	    and {schema} are s, and {x} is the package's query x. The bound placeholders ? and $1 are NULL too; their
//	    examples are named by position: 1, 2 and so on.
//	-- setup: SQL
//	    The statement runs first, to create a table or a file that the query reads. The working directory is a
//	    temporary one, and changes to the database are rolled back after the query.
//	-- within: SELECT {} FROM s.samples
//	    The query is a fragment, which is prepared in the place of {}.
//
// In all three, {name} includes another query of the package, with that query's own examples and setup.
func TestEveryQueryPrepares(t *testing.T) {
	packages := productPackages(t)
	t.Chdir(t.TempDir())
	conn := exampleDatabase(t)

	for _, p := range packages {
		calls := queryCalls(p)
		if len(p.queries) == 0 && len(calls) == 0 {
			continue
		}

		t.Run(p.dir, func(t *testing.T) {
			for _, problem := range p.callProblems(calls) {
				t.Error(problem)
			}
			for _, name := range lists.SortedKeys(p.queries) {
				if err := p.prepare(t, conn, name); err != nil {
					t.Errorf("query %s: %v", name, err)
				}
			}
		})
	}
}

func TestPreparingFindsMistakes(t *testing.T) {
	t.Parallel()
	conn := exampleDatabase(t)

	for source, want := range map[string]string{
		"q\nSELECT wether FROM s.samples":                         "wether",
		"q\nSELECT unnest(?) AS a, wether FROM s.samples":         "wether",
		"q\nCREATE VIEW v AS SELECT wether FROM s.samples":        "wether",
		"q\n-- within: SELECT {} FROM s.samples\nwether":          "wether",
		"q(c)\n-- example: c = wether\nSELECT {c} FROM s.samples": "wether",
		"q(c)\nSELECT {c}":                      "needs an example",
		"q(c)\nSELECT 1":                        "parameter c is not used",
		"q\nSELECT $c":                          "$c is not declared",
		"q\n-- example: c = 1\nSELECT 1":        "example c names no parameter",
		"q(q)\nSELECT {q}":                      "includes itself",
		"q\nSELECT stats(round) FROM s.samples": "analysts may not call stats",
		"q\n-- setup: CREATE TEMP TABLE t(a INTEGER)\nSELECT b FROM t": `"b" not found`,
	} {
		p := &productPackage{dir: "server"}
		p.addQueries("-- name: " + source)
		if err := p.prepare(t, conn, "q"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", source, err, want)
		}
	}
}

// selectExceptions has, by file, the beginnings of string literals that contain the word SELECT but are not run.
var selectExceptions = map[string][]string{
	// Remedies that list keywords.
	"analytics/statement.go": {"begin with SELECT", "follow it by SELECT"},
}

var selectKeyword = regexp.MustCompile(`\bSELECT\b`)

// Queries belong in .sql files, where TestEveryQueryPrepares checks them.
func TestNoGoStringHasASelect(t *testing.T) {
	t.Parallel()
	for _, p := range productPackages(t) {
		p.inspect(func(node ast.Node) {
			literal, ok := node.(*ast.BasicLit)
			if !ok || !selectKeyword.MatchString(literal.Value) {
				return
			}

			position := p.positions.Position(literal.Pos())
			text := literal.Value[1:]
			showsCommand := strings.Contains(text, "hone sql ") // help and hints
			isException := slices.ContainsFunc(selectExceptions[position.Filename], func(prefix string) bool {
				return strings.HasPrefix(text, prefix)
			})
			if !showsCommand && !isException {
				t.Errorf("%s: move this query to a .sql file: %.60s", position, text)
			}
		})
	}
}

// productPackage has the queries and the Go files of one directory, without its tests.
type productPackage struct {
	dir       string
	positions *token.FileSet
	// files are the Go files that may have a query or a call for one.
	files   []*ast.File
	queries sqlfile.Queries
	// preambles has, for each query, the text before the first header of its file.
	preambles map[string]string
}

// productPackages reads the module, apart from benchmarks, test support and hidden directories.
func productPackages(t *testing.T) []*productPackage {
	t.Helper()
	module := os.DirFS("..")
	byDir := map[string]*productPackage{}

	err := fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if entry.IsDir() {
			isProduct := path != "bench" && path != "tests" && entry.Name() != "testdata"
			if !isProduct || entry.Name() == "node_modules" || entry.Name()[0] == '.' {
				return fs.SkipDir
			}
			return nil
		}

		isSQL := strings.HasSuffix(path, ".sql")
		isGo := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		if !isSQL && !isGo {
			return nil
		}
		data, err := fs.ReadFile(module, path)
		if err != nil {
			return err
		}

		dir := filepath.Dir(path)
		if byDir[dir] == nil {
			byDir[dir] = &productPackage{dir: dir, positions: token.NewFileSet()}
		}
		if isSQL {
			byDir[dir].addQueries(string(data))
			return nil
		}
		return byDir[dir].addGo(path, string(data))
	})
	if err != nil {
		t.Fatal(err)
	}
	return lists.Map(lists.SortedKeys(byDir), func(dir string) *productPackage { return byDir[dir] })
}

func (p *productPackage) addQueries(text string) {
	if p.queries == nil {
		p.queries = sqlfile.Queries{}
		p.preambles = map[string]string{}
	}

	preamble, _, _ := strings.Cut(text, "-- name:")
	for name, query := range sqlfile.MustParse(fstest.MapFS{"file.sql": {Data: []byte(text)}}) {
		p.queries[name] = query
		p.preambles[name] = preamble
	}
}

func (p *productPackage) addGo(path, text string) error {
	if !strings.Contains(text, "SELECT") && !strings.Contains(text, "queries.Text") {
		return nil
	}

	file, err := parser.ParseFile(p.positions, path, text, parser.SkipObjectResolution)
	p.files = append(p.files, file)
	return err
}

func (p *productPackage) inspect(visit func(ast.Node)) {
	for _, file := range p.files {
		for node := range ast.Preorder(file) {
			visit(node)
		}
	}
}

// queryCalls returns the package's calls of queries.Text.
func queryCalls(p *productPackage) (calls []*ast.CallExpr) {
	p.inspect(func(node ast.Node) {
		if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "queries.Text" {
			calls = append(calls, call)
		}
	})
	return calls
}

// callProblems describes the calls that would panic or cannot be checked, and the queries that no call uses.
func (p *productPackage) callProblems(calls []*ast.CallExpr) (problems []string) {
	used := map[string]bool{}
	for _, call := range calls {
		name, err := strconv.Unquote(types.ExprString(call.Args[0]))
		query, exists := p.queries[name]
		used[name] = true

		var problem string
		switch arguments := len(call.Args) - 1; {
		case err != nil || call.Ellipsis.IsValid():
			problem = "name the query by a string literal, and list its arguments"
		case !exists:
			problem = "the package has no query " + name
		case arguments != len(query.Parameters):
			problem = fmt.Sprintf("query %s has the parameters %v, but gets %d arguments", name, query.Parameters, arguments)
		default:
			continue
		}
		problems = append(problems, fmt.Sprintf("%s: %s", p.positions.Position(call.Pos()), problem))
	}

	for _, name := range lists.SortedKeys(p.queries) {
		if !used[name] {
			problems = append(problems, "query "+name+" is not used")
		}
	}
	return problems
}

// exampleDatabase returns a connection with the tables that an analyst sees.
func exampleDatabase(t *testing.T) *sql.Conn {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	space := &loop.Space{
		Name:    "s",
		Version: 1,
		Factors: []loop.Factor{
			{Name: "weather", Kind: space.Categorical, Levels: []loop.Level{
				{Name: "clear", Target: .5},
				{Name: "fog", Target: .5},
			}},
			{Name: "size", Kind: space.Numeric, Levels: []loop.Level{
				{Name: "small", Target: .5, Low: 0, High: 1},
				{Name: "large", Target: .5, Low: 1, High: 2},
			}},
		},
		Tasks: []space.Task{{Name: "detect", Metrics: []space.Metric{{Name: "iou", Better: space.Higher}}}},
	}
	must(space.Validate())

	const settings = "threads=1&autoinstall_known_extensions=false&autoload_known_extensions=false"
	s, err := tryOpen(ctx, filepath.Join(t.TempDir(), Catalog+".duckdb"), settings, "test")
	must(err)
	t.Cleanup(func() { must(s.db.Close()) })
	must(s.apply(ctx, nil, nil, []loop.Change{{Sequence: 1, Space: space}}))

	conn, err := s.db.Conn(ctx)
	must(err)
	t.Cleanup(func() { must(conn.Close()) })

	live := liveRows{}
	for _, table := range liveTables {
		if !table.view {
			live[table.name] = json.RawMessage("[]")
		}
	}
	must(live.createTables(ctx, conn, conn, false))
	return conn
}

// prepare binds one query, after its setup, and leaves the database unchanged.
func (p *productPackage) prepare(t *testing.T, conn *sql.Conn, name string) error {
	r := rendering{productPackage: p}
	text := r.query(name)
	for _, within := range r.directives(name, "within") {
		text = strings.Replace(r.include(within), "{}", text, 1)
	}
	text = r.bindPlaceholders(name, text)
	if r.err != nil {
		return r.err
	}

	// Package analytics and packages with tables of their own have a connection. All others send their SQL as analysts do.
	isSandboxed := p.dir != "analytics" && len(r.setup) == 0
	if function := tokenize(text).forbiddenCall(); isSandboxed && function != "" {
		return fmt.Errorf("analysts may not call %s", function)
	}

	tx, err := conn.BeginTx(t.Context(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()

	for _, statement := range r.setup {
		if _, err := tx.ExecContext(t.Context(), statement); err != nil {
			return fmt.Errorf("setup: %w\n%s", err, statement)
		}
	}
	prepared, err := tx.PrepareContext(t.Context(), text)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, text)
	}
	return prepared.Close()
}

var (
	directiveLine = regexp.MustCompile(`(?m)^[ \t]*-- (example|setup|within): (.*)$`)
	commentLine   = regexp.MustCompile(`(?m)^[ \t]*--.*\n?`)
	parameterUse  = regexp.MustCompile(`"\$\w+"|\$\w+|\{\w+\}`)
	inclusion     = regexp.MustCompile(`\{\w+\}`)
	// boundOrQuoted also matches quoted text, so that a question mark inside it is not taken for a placeholder.
	boundOrQuoted = regexp.MustCompile(`'[^']*'|"[^"]*"|--.*|\?|\$\w+`)
)

// rendering inserts examples into a query, and collects its setup and its mistakes.
type rendering struct {
	*productPackage
	setup []string
	// open lists the queries that are being rendered, outermost first.
	open []string
	err  error
}

func (r *rendering) failf(format string, args ...any) {
	r.err = errors.Join(r.err, fmt.Errorf(format, args...))
}

// directives returns the values of one kind of line for a query: first those of its file, then its own.
func (r *rendering) directives(name, kind string) []string {
	return directivesIn(r.preambles[name]+r.queries[name].Source, kind)
}

func directivesIn(text, kind string) (values []string) {
	for _, match := range directiveLine.FindAllStringSubmatch(text, -1) {
		if match[1] == kind {
			values = append(values, match[2])
		}
	}
	return values
}

// examples returns the SQL of a query's examples, by parameter.
func (r *rendering) examples(name string) map[string]string {
	examples := map[string]string{}
	for _, line := range r.directives(name, "example") {
		parameter, text, _ := strings.Cut(line, "=")
		examples[strings.TrimSpace(parameter)] = strings.TrimSpace(text)
	}
	return examples
}

// query returns the text of a query, with an example in the place of each parameter.
func (r *rendering) query(name string) string {
	if slices.Contains(r.open, name) {
		r.failf("query %s includes itself", name)
		return ""
	}
	r.open = append(r.open, name)
	defer func() { r.open = r.open[:len(r.open)-1] }()

	query := r.queries[name]
	for _, line := range directivesIn(query.Source, "example") {
		parameter, _, _ := strings.Cut(line, " ")
		if _, err := strconv.Atoi(parameter); err != nil && !slices.Contains(query.Parameters, parameter) {
			r.failf("example %s names no parameter of %s", parameter, name)
		}
	}
	for _, line := range r.directives(name, "setup") {
		if statement := r.include(line); !slices.Contains(r.setup, statement) {
			r.setup = append(r.setup, statement)
		}
	}

	examples := r.examples(name)
	used := map[string]bool{}
	text := strings.TrimSpace(commentLine.ReplaceAllString(query.Source, ""))
	text = parameterUse.ReplaceAllStringFunc(text, func(use string) string {
		parameter := strings.Trim(use, `"${}`)
		if !slices.Contains(query.Parameters, parameter) {
			return use
		}
		used[parameter] = true

		example, hasExample := examples[parameter]
		_, isQuery := r.queries[parameter]
		switch {
		case hasExample:
			return r.include(example)
		case use[0] == '$':
			return "NULL"
		case parameter == "schema":
			return "s"
		case use[0] == '{' && isQuery:
			return r.query(parameter)
		}
		r.failf("%s of %s needs an example", use, name)
		return use
	})

	for _, parameter := range query.Parameters {
		if !used[parameter] {
			r.failf("parameter %s is not used in %s", parameter, name)
		}
	}
	return text
}

// include replaces each {name} in the value of a directive by that query.
func (r *rendering) include(text string) string {
	return inclusion.ReplaceAllStringFunc(text, func(match string) string {
		name := strings.Trim(match, "{}")
		if _, exists := r.queries[name]; !exists {
			return match
		}
		return r.query(name)
	})
}

// bindPlaceholders replaces ? and $1 by constants. If DuckDB cannot infer the type of a placeholder, it postpones
// binding until the statement runs, and so would report no mistake.
func (r *rendering) bindPlaceholders(name, text string) string {
	examples := r.examples(name)
	count := 0
	return boundOrQuoted.ReplaceAllStringFunc(text, func(match string) string {
		var position string
		switch match[0] {
		case '?':
			count++
			position = strconv.Itoa(count)
		case '$':
			position = match[1:]
		default:
			return match
		}

		if _, err := strconv.Atoi(position); err != nil {
			r.failf("%s is not declared in the header", match)
		}
		return cmp.Or(examples[position], "NULL")
	})
}
