package tablefile

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"hone/internal/duck"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// expression is a user-supplied SQL expression over the columns of a table.
type expression struct {
	flag string // the flag that errors name
	text string
	kind string // DuckDB's name of its type
	// columns are the columns that it reads, spelled as in the table.
	columns []string
	// tableColumns are all columns of the table, which error messages list.
	tableColumns []string
}

// expression checks that text is a single expression over the table's columns. It runs in the user's own process, so
// there are no other restrictions.
func (t *LoadedTable) expression(ctx context.Context, flag, text string) (expression, error) {
	e := expression{flag: flag, text: text, tableColumns: t.names()}
	if err := e.checkSingle(); err != nil {
		return e, err
	}

	refs, err := t.references(ctx, text)
	if err != nil {
		return e, e.evalError(ctx, err)
	}

	for _, ref := range refs {
		if name, ok := findFolded(e.tableColumns, ref); ok {
			e.columns = lists.AppendUnique(e.columns, name)
		}
	}

	// An expression that reads no column may have a column's name in single quotes by mistake.
	if len(e.columns) == 0 {
		for _, name := range e.tableColumns {
			if strings.Contains(text, literal(name)) {
				return e, &loop.Error{
					Field:   "--" + flag,
					Problem: literal(name) + " is a string, not a column",
					Remedy:  "write a column name in double quotes: " + ident(name),
				}
			}
		}
	}

	// Asking for the type also shows whether DuckDB accepts the expression.
	err = t.scanRow(ctx, queries.Text("expressionType", text), &e.kind)
	if err == nil {
		return e, nil
	}

	// It does not. If a name is not a column, report that instead of DuckDB's error.
	for _, ref := range refs {
		if _, ok := findFolded(e.tableColumns, ref); !ok {
			unknown := noColumnError("--"+e.flag, ref, e.tableColumns, QuoteNames(e.tableColumns))
			unknown.Remedy += "; a string is written " + literal(ref)
			return e, unknown
		}
	}
	return e, e.evalError(ctx, err)
}

// checkSingle rejects multiple statements, and unbalanced parentheses that would escape the enclosing query.
func (e *expression) checkSingle() error {
	depth := 0
	empty := true
	for i := 0; i < len(e.text); {
		// A quoted string or a comment is one token, so a parenthesis inside it does not count.
		n, blank := duck.Token(e.text[i:])
		if !blank {
			empty = false
			switch e.text[i] {
			case ';':
				return e.invalid("several statements; one expression is expected, without a semicolon")
			case '(':
				depth++
			case ')':
				depth--
			}

			if depth < 0 {
				return e.invalid("a closing parenthesis has no opening one")
			}
		}
		i += n
	}

	switch {
	case strings.ContainsRune(e.text, 0):
		return e.invalid("the expression contains a NUL byte")
	case empty:
		return e.invalid("the expression is empty")
	case depth > 0:
		return e.invalid("a parenthesis is not closed")
	}
	return nil
}

// evalError returns the error for an expression that DuckDB could not evaluate, or the context's error after a
// cancellation.
func (e *expression) evalError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return e.invalid(cleanDuckError(err).Error())
}

func (e *expression) invalid(problem string) *loop.Error {
	return &loop.Error{
		Field:   "--" + e.flag,
		Problem: problem,
		Remedy:  "the columns are " + joinNames(QuoteNames(e.tableColumns)),
	}
}

// QuoteNames returns column names as written in an expression, quoted where necessary.
func QuoteNames(names []string) []string {
	return lists.Map(names, quoteIfNeeded)
}

// joinNames joins names with commas, and abbreviates a long list.
func joinNames(names []string) string { return joinFirst(names, 40) }

// joinFirst lists at most limit names, and counts the rest.
func joinFirst(names []string, limit int) string {
	return humanize.List(lists.Head(names, limit)) + humanize.Optional(" and %d more", max(0, len(names)-limit))
}

// references returns the possible column names in an expression, as spelled there. DuckDB parses the expression into a
// syntax tree in JSON, in which a reference is an object whose key column_names lists the parts of a dotted name.
func (t *LoadedTable) references(ctx context.Context, text string) ([]string, error) {
	var tree string
	if err := t.scanRow(ctx, queries.Text("syntaxTree", text), &tree); err != nil {
		return nil, err
	}

	var root any
	if err := json.Unmarshal([]byte(tree), &root); err != nil {
		return nil, err
	}
	if m, ok := root.(map[string]any); ok && m["error"] == true {
		return nil, fmt.Errorf("%v", m["error_message"])
	}

	var names []string
	var walk func(v any)
	walk = func(v any) {
		switch v := v.(type) {
		case []any:
			for _, x := range v {
				walk(x)
			}
		case map[string]any:
			if path, ok := v["column_names"].([]any); ok && len(path) > 0 {
				// The column is the last part of evals.correct, but the first part of scenario.light.
				for _, name := range []any{path[0], path[len(path)-1]} {
					if s, ok := name.(string); ok {
						names = lists.AppendUnique(names, s)
					}
				}
			}

			for _, key := range lists.SortedKeys(v) {
				walk(v[key])
			}
		}
	}
	walk(root)
	return names, nil
}

func (t *LoadedTable) names() []string { return columnNames(t.Columns) }

func columnNames(columns []Column) []string {
	return lists.Map(columns, func(c Column) string { return c.Name })
}
