package sqlcmd

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"hone/api"
	"hone/server/sqlconsole"
)

// Queries are typed over several lines; a mistake ends nothing, and what is dropped is not asked.
func TestSQLShell(t *testing.T) {
	typed := []string{"select 1", "  from t;", "", "selec;", "select 2", "^C", `\d`, `\d lab.outcomes;`, `\d nothing`, `\d samples`, `\d model`, "help", "select", "';';", "select 4", `\q`, "select 3;"}
	var asked []string
	var out bytes.Buffer
	shell := &sqlShell{out: &out, readLine: func(prompt string) (string, error) {
		if len(typed) == 0 {
			return "", io.EOF
		}
		line := typed[0]
		typed = typed[1:]
		out.WriteString(prompt + line + "\n")
		if line == "^C" {
			return "", errDiscarded
		}
		return line, nil
	}, query: func(query string) (api.Table, error) {
		asked = append(asked, strings.Join(strings.Fields(query), " "))
		switch {
		case strings.Contains(query, "selec") && !strings.Contains(query, "select"):
			return api.Table{}, errors.New("syntax error at selec")
		case query == sqlconsole.TablesQuery:
			return api.Table{Columns: []string{"table"}, Rows: [][]any{{"models"}, {"lab.nothing"}, {"lab.samples"}, {"yard.samples"}}}, nil
		case query == sqlconsole.ColumnsQuery("nothing") || query == sqlconsole.ColumnsQuery("samples") || query == sqlconsole.ColumnsQuery("model"):
			return api.Table{Columns: []string{"column"}}, nil
		case query == sqlconsole.ColumnsQuery("lab.nothing"):
			return api.Table{Columns: []string{"column"}, Rows: [][]any{{"nihil"}}}, nil
		}
		return api.Table{Columns: []string{"answer"}, Rows: [][]any{{"yes"}}}, nil
	}}
	if err := shell.run(); err != nil {
		t.Fatal(err)
	}

	if len(asked) != 12 || asked[0] != "select 1 from t" || asked[1] != "selec" || asked[11] != "select ';'" {
		t.Errorf("asked %q", asked)
	}
	if !strings.Contains(asked[3], "lower('lab') AND lower(table_name) = lower('outcomes')") {
		t.Errorf("columns by %s", asked[3])
	}

	for _, want := range []string{"   ->   from t;", "yes", "syntax error at selec", "lab.nothing:\ncolumn\nnihil", `each space has a table "samples": lab.samples, yard.samples`, `there is no table "model"; did you mean "models"?`, `\d TABLE`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	if strings.Contains(out.String(), "select 3") {
		t.Error("it goes on after the end")
	}
}

// Tab completes a name as far as all that begin so agree.
func TestSQLCompletion(t *testing.T) {
	complete := completer(func() []string { return []string{"campaigns", "shapes.outcomes", "shapes.observed", "light"} })
	for line, want := range map[string]string{
		"select * from ca|":           "select * from campaigns|",
		"select * from SHAPES.|":      "select * from shapes.o|",
		"select * from shapes.ob| x":  "select * from shapes.observed| x",
		"select li| from t":           "select light| from t",
		"select “li|":                 "select “light|",
		"select zz|":                  "select zz|",
		"select |":                    "select |",
		"select avg(li|) from shapes": "select avg(light|) from shapes",
	} {
		before, after, _ := strings.Cut(line, "|")
		got, at, ok := complete(before+after, len(before), '\t')
		if !ok || got[:at]+"|"+got[at:] != want {
			t.Errorf("%s: %q, want %q", line, got[:at]+"|"+got[at:], want)
		}
	}
}
