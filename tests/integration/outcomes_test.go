package integration

import (
	"compress/gzip"
	"database/sql"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/ports"
	"hone/server/sqlconsole"
	"hone/tests/long"
)

const partsSpace = `
name: parts
factors:
  - name: select
    kind: categorical
    levels: {"it's \"low\"": 0.5, "🙂": 0.5}
  - name: distance
    kind: numeric
    edges: [0, 5, 10]
tasks:
  - name: detect
    metrics:
      - {name: iou, better: higher, fail: 0.5}
      - {name: error_mm, unit: mm, better: lower, fail: 5}
derived:
  - name: visible
    levels: ["no", "yes"]
    rules:
      - {when: {distance: "[5,10)"}, level: "no"}
    otherwise: "yes"
`

// TestOutcomesOfTables: CSV and Parquet files go through a real server, and are
// found there as they were written; what cannot be is named by row and column.
func TestOutcomesOfTables(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	serve, flight := c.commands["server"], ports.Reserve(t)
	c.commands["server"] = func() *exec.Cmd {
		cmd := serve()
		cmd.Args = append(cmd.Args, "--flight", flight)
		return cmd
	}
	c.start("server")
	c.put([]byte(partsSpace), nil, nil)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	run := func(args ...string) (int, string, string) {
		return hone(t, "", append(args, "--server", c.server, "--output", "json")...)
	}
	push := func(path string, more ...string) (api.Posted, string) {
		code, stdout, stderr := run(append([]string{"outcomes", "push", path, "--space", "parts", "--model", "detector@7"}, more...)...)
		var posted api.Posted
		if code == 0 {
			if err := json.Unmarshal([]byte(stdout), &posted); err != nil {
				t.Fatal(err, stdout)
			}
		}
		return posted, stderr
	}
	table := "example,select,distance,iou,error_mm,path\n" +
		"001,\"it's \"\"low\"\"\",2.5,0.75,,a.png\n" +
		"002,🙂,,0.25,1,b.png\n" +
		"003,,7,,6,c.png\n" +
		"004,🙂,9.5,0.5,5,d.png\n"
	csv := write("evals.csv", table)
	if posted, stderr := push(csv, "--ignore", "path", "--key", "k"); posted.Accepted != 4 {
		t.Fatalf("got %+v: %s", posted, stderr)
	}
	if posted, stderr := push(csv, "--ignore", "path", "--key", "k"); posted.Accepted != 0 || posted.DuplicateOf == 0 {
		t.Errorf("once more: %+v: %s", posted, stderr)
	}
	for _, wrong := range []struct{ text, want string }{
		{table, `"path" (say what they are, or leave them out: --ignore path)`},
		{strings.ReplaceAll(strings.ReplaceAll(table, ",path", ",correct"), "b.png", "true"), `line 2 (001), column correct: "a.png" is not true or false`},
		{strings.ReplaceAll(table, "🙂,,", "🙁,,"), "line 3 (002), column select"},
		{"example,iou,correct\na,0.1,true\n", "line 2 (a), column correct: true, but iou=0.1 fails, being below 0.5"},
		{"example,iou,error_mm\na,much,1\n", `line 2 (a), column iou: "much" is not a number`},
	} {
		ignore := "path"
		if strings.Contains(wrong.want, "--ignore path") {
			ignore = "nothing"
		}
		if _, stderr := push(write("wrong.csv", wrong.text), "--ignore", ignore); !strings.Contains(stderr, wrong.want) {
			t.Errorf("%q:\n%s\nwant %s", wrong.text, stderr, wrong.want)
		}
	}
	if _, stderr := push(csv, "--ignore", "path", "--task", "detekt"); !strings.Contains(stderr, `did you mean "detect"?`) {
		t.Errorf("another task: %s", stderr)
	}

	// The stored outcomes come back as a table, which is pushed again.
	code, stdout, stderr := run("sql", `select example, "select"::varchar s, distance, visible::varchar v, correct, iou, error_mm, task from parts.outcomes order by example`)
	want := `{"example":"001","s":"it's \"low\"","distance":2.5,"v":"yes","correct":true,"iou":0.75,"error_mm":null,"task":"detect"},` +
		`{"example":"002","s":"🙂","distance":null,"v":null,"correct":false,"iou":0.25,"error_mm":1,"task":"detect"},` +
		`{"example":"003","s":null,"distance":7,"v":"no","correct":false,"iou":null,"error_mm":6,"task":"detect"},` +
		`{"example":"004","s":"🙂","distance":9.5,"v":"no","correct":true,"iou":0.5,"error_mm":5,"task":"detect"}`
	if got := strings.NewReplacer("\n", "", "  {", "{", "[", "", "]", "").Replace(stdout); code != 0 || got != want {
		t.Errorf("got\n%s\nwant\n%s\n%s", got, want, stderr)
	}
	askAsToolsDo(t, flight)
	for query, want := range map[string]string{sqlconsole.TablesQuery: `"parts.outcomes"`, sqlconsole.ColumnsQuery("parts.outcomes"): `"column":"iou"`} { // as \d asks
		if code, stdout, stderr := run("sql", query); code != 0 || !strings.Contains(stdout, want) {
			t.Errorf("%s: %d, %s\n%s", query, code, stdout, stderr)
		}
	}
	parquet := filepath.Join(dir, "evals.parquet")
	copyTable(t, "select * exclude (path), path as uri from read_csv('"+csv+"', types = {'example': 'VARCHAR'})", parquet)
	if posted, stderr := push(parquet, "--task", "detect", "--eval-set", "field@3", "--run", "r"); posted.Accepted != 4 {
		t.Errorf("parquet: %+v: %s", posted, stderr)
	}
	zipped := filepath.Join(dir, "evals.csv.gz")
	f, err := os.Create(zipped)
	if err != nil {
		t.Fatal(err)
	}
	z := gzip.NewWriter(f)
	io.WriteString(z, table)
	z.Close()
	f.Close()
	if posted, stderr := push(zipped, "--ignore", "path"); posted.Accepted != 4 {
		t.Errorf("compressed: %+v: %s", posted, stderr)
	}
	if code, _, stderr := hone(t, table, "outcomes", "push", "-", "--format", "csv", "--ignore", "path", "--space", "parts", "--model", "detector@8", "--server", c.server); code != 0 {
		t.Errorf("stdin: %s", stderr)
	}

	code, stdout, stderr = run("outcomes", "show", "detector@7", "--space", "parts", "--eval-set", "field")
	shown := `{"model":"detector@7","rows":4,"failures":2,"rate":0.5,"real_rows":4,"real_rate":0.5,"uris":4,"factors":[` +
		`{"factor":"select","known":3,"absent":0,"unknown":1,"known_rate":0.3333333333333333,"unknown_rate":1},` +
		`{"factor":"distance","known":3,"absent":0,"unknown":1,"known_rate":0.3333333333333333,"unknown_rate":1}],"metrics":[` +
		`{"metric":"iou","measured":3,"mean":0.5,"failures":1},{"metric":"error_mm","unit":"mm","measured":3,"mean":4,"failures":1}],"sequence":`
	if code != 0 || !strings.HasPrefix(stdout, shown) {
		t.Errorf("show: %d\n%s\nwant\n%s\n%s", code, stdout, shown, stderr)
	}
	if code, _, stderr := run("outcomes", "show", "detector@9", "--space", "parts"); code != cmdutil.ExitNotFound || !strings.Contains(stderr, "detector@9 has no outcomes") {
		t.Errorf("show of nothing: %d %s", code, stderr)
	}
	code, stdout, _ = hone(t, "", "outcomes", "show", "detector@7", "--space", "parts", "--server", c.server)
	if code != 0 || !strings.HasPrefix(stdout, "detector@7: 12 outcomes, 6 failed (50.0%); 4 with a uri\n\n"+
		"evaluation set  task    rows  fails\n(none)          detect     8  50.0%\nfield@3         detect     4  50.0%\n") {
		t.Errorf("show: %d %s", code, stdout)
	}

	// A second version takes a name over, and adds a metric: old rows do not know it.
	second := strings.NewReplacer("distance", "range", "name: iou", "name: distance").Replace(partsSpace)
	c.put([]byte(second), nil, nil)
	posted, stderr := push(write("second.csv", "example,range,distance\na,7,0.25\n"))
	if posted.Accepted != 1 {
		t.Fatal(stderr)
	}
	code, stdout, stderr = run("sql", "select range, distance, distance_2, iou, visible::varchar v, count(*) n from parts.outcomes group by all order by all limit 3")
	want = `{"range":7,"distance":0.25,"distance_2":null,"iou":null,"v":"no","n":1},` +
		`{"range":null,"distance":null,"distance_2":2.5,"iou":0.75,"v":null,"n":4},{"range":null,"distance":null,"distance_2":7,"iou":null,"v":null,"n":4}`
	if got := strings.NewReplacer("\n", "", "  {", "{", "[", "", "]", "").Replace(stdout); code != 0 || got != want {
		t.Errorf("version 2: got\n%s\nwant\n%s\n%s", got, want, stderr)
	}
	c.check()
}

// copyTable writes a table as Parquet.
func copyTable(t *testing.T, query, path string) {
	t.Helper()
	db, err := sql.Open("duckdb", "") // the driver comes with analytics
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec("COPY (" + query + ") TO '" + path + "' (FORMAT parquet)"); err != nil {
		t.Fatal(err)
	}
}

// A summary gives each factor's failure rate for known and for unknown values: a difference means that missing values
// hide failures. Absent values count for neither, and a rate or mean of no rows is null.
func TestOutcomeSummary(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put([]byte(`
name: hands
factors:
  - {name: glove, levels: {bare: 0.5, gloved: 0.5}}
  - {name: colour, levels: {blue: 0.5, black: 0.5}, when: {glove: gloved}}
  - {name: distance, kind: numeric, edges: [0, 5, 10]}
tasks:
  - name: detect
    metrics:
      - {name: iou, better: higher, fail: 0.5}
      - {name: error_mm, unit: mm, better: lower, fail: 5}
`), nil, nil)

	const table = `example,glove,colour,distance,iou
a,gloved,blue,1,0.75
b,gloved,black,7,0.25
c,gloved,,12,0.25
d,bare,,15,0.75
e,bare,,-1,0.5
`
	flags := []string{"--space", "hands", "--server", c.server, "--output", "json"}
	push := append([]string{"outcomes", "push", "-", "--format", "csv", "--model", "detector@7"}, flags...)
	if code, _, stderr := hone(t, table, push...); code != 0 {
		t.Fatal(stderr)
	}

	want := `{"model":"detector@7","rows":5,"failures":2,"rate":0.4,"real_rows":5,"real_rate":0.4,"uris":0,"factors":[` +
		`{"factor":"glove","known":5,"absent":0,"unknown":0,"known_rate":0.4,"unknown_rate":null},` +
		`{"factor":"colour","known":2,"absent":2,"unknown":1,"known_rate":0.5,"unknown_rate":1},` +
		`{"factor":"distance","known":2,"absent":0,"unknown":3,"known_rate":0.5,"unknown_rate":0.3333333333333333,` +
		`"below":1,"above":2,"below_rate":0,"above_rate":0.5}],"metrics":[` +
		`{"metric":"iou","measured":5,"mean":0.5,"failures":2},` +
		`{"metric":"error_mm","unit":"mm","measured":0,"mean":null,"failures":0}],"sequence":`
	code, stdout, stderr := hone(t, "", append([]string{"outcomes", "show", "detector@7"}, flags...)...)
	if code != 0 || !strings.HasPrefix(stdout, want) {
		t.Errorf("got\n%s\nwant\n%s\n%s", stdout, want, stderr)
	}
}
