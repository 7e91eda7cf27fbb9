package analytics

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/duck"
	"hone/loop"
)

// statement is one query of an analyst. The locked-down instance provides the sandbox. Parsing only ensures that the
// text is a single query, so that its rows can be limited and it leaves no state behind.
type statement struct {
	// text is the query without its trailing semicolon.
	text string
	// first is its first word, in lower case.
	first string
	// explained is the first word of the statement after EXPLAIN, which may be executed too.
	explained string
}

// queryKeywords lists the words that a query may begin with, and subqueryKeywords those of queries that can be used as
// subqueries.
var (
	subqueryKeywords = []string{"select", "with", "from", "values", "table", "(", "pivot", "unpivot"}
	queryKeywords    = append(slices.Clone(subqueryKeywords), "describe", "desc", "show", "summarize", "explain")
)

// forbidden matches the functions that bypass the lockdown: they read the statistics of a table's storage or its file,
// which include deleted rows (C35); change settings or other state of the instance; or run SQL that this check cannot see.
var forbidden = regexp.MustCompile(`^(stats|pragma_storage_info|duckdb_table_sample|read_blob|read_text|` +
	`(en|dis)able_(logging|profiling)|(add|remove)_grammar_extension|duckdb_external_resources|` +
	`(create|destroy|register|deregister)_external_resource(_type)?|query|json_execute_serialized_sql)$`)

// forbiddenCall returns the name of the first forbidden function that the tokens call, or "".
func (t sqlTokens) forbiddenCall() string {
	for i := range t {
		name := strings.Trim(t.at(i), "\"`")
		if t.at(i+1) == "(" && forbidden.MatchString(name) {
			return name
		}
	}
	return ""
}

// hasCopyInWith reports whether a common table expression is a COPY statement. A read-only database rejects the other
// statements that may stand there, but lets COPY write to its temporary directory.
func (t sqlTokens) hasCopyInWith() bool {
	previous := "" // the last token that is no opening parenthesis
	for i := range t {
		token := t.at(i)
		if token == "copy" && t.at(i-1) == "(" && (previous == "as" || previous == "materialized") {
			return true
		}
		if token != "(" {
			previous = token
		}
	}
	return false
}

// withASCIISpaces replaces each Unicode space between the tokens of text. DuckDB does so too, but in a separate pass
// with simpler rules for quotes, so it could otherwise see other tokens than the checks do.
func withASCIISpaces(text string) string {
	var result strings.Builder
	for text != "" {
		n, blank := duck.Token(text)
		if blank && text[0] >= utf8.RuneSelf {
			result.WriteByte(' ')
		} else {
			result.WriteString(text[:n])
		}
		text = text[n:]
	}
	return result.String()
}

// parseStatement returns an error unless text is a single query.
func parseStatement(text string) (statement, error) {
	invalid := func(remedy, format string, args ...any) (statement, error) {
		return statement{}, &loop.Error{Field: "query", Problem: fmt.Sprintf(format, args...), Remedy: remedy}
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return invalid("", "it is not valid UTF-8 text")
	}
	text = withASCIISpaces(text)

	// Scan the tokens for the first word, the word after EXPLAIN and its option, and the position of the first
	// semicolon (end), which only more semicolons may follow. A blank token is white space or a comment.
	s := statement{text: text}
	end := -1
	for i := 0; i < len(text); {
		n, blank := duck.Token(text[i:])
		switch {
		case blank:
		case text[i] == ';':
			if end < 0 {
				end = i
			}
		case end >= 0:
			return invalid("send them one at a time", "there are several statements")
		case s.first == "":
			s.first = strings.ToLower(text[i : i+n])
		case s.first == "explain" && (s.explained == "" || s.explained == "analyze"):
			s.explained = strings.ToLower(text[i : i+n])
		}
		i += n
	}

	if end >= 0 {
		s.text = text[:end]
	}
	if s.first == "" {
		return invalid("", "there is no query")
	}
	if !slices.Contains(queryKeywords, s.first) {
		return invalid("begin with SELECT, WITH, FROM, VALUES, TABLE, PIVOT, DESCRIBE, SHOW, SUMMARIZE or EXPLAIN",
			"only queries are answered here, not %.40q", strings.ToUpper(s.first))
	}

	// The explained statement may run and write, even to the database file itself, which the lockdown does not protect.
	// A parenthesis is rejected too: it may open EXPLAIN's list of options, which any statement could follow.
	if s.first == "explain" && (s.explained == "(" || !slices.Contains(subqueryKeywords, s.explained)) {
		return invalid("follow it by SELECT, WITH, FROM, VALUES, TABLE or PIVOT",
			"only queries are explained here, not %.40q", strings.ToUpper(s.explained))
	}

	tokens := tokenize(s.text)
	if tokens.hasCopyInWith() {
		return invalid("", "only queries are answered here, not %q", "COPY")
	}
	if name := tokens.forbiddenCall(); name != "" {
		return invalid("if it is your own alias, rename it", "the function %s is not allowed here", name)
	}
	return s, nil
}

// withLimit returns the query with a LIMIT. DuckDB materializes the whole result, so the limit must be in the SQL.
func (s *statement) withLimit(rows int) string {
	if !slices.Contains(subqueryKeywords, s.first) {
		return s.text
	}
	return fmt.Sprintf("%s LIMIT %d", s.asSubquery(), rows)
}

// asSubquery returns the statement wrapped as a subquery where possible, so that it can only be a query.
func (s *statement) asSubquery() string {
	if !slices.Contains(subqueryKeywords, s.first) {
		return s.text
	}
	return queries.Text("subquery", s.text)
}

// checkSingleStatement returns an error unless prepareSingle accepts text. types are the column types, as far as they
// are known before execution.
func checkSingleStatement(conn *sql.Conn, text string) (types []duckdb.TypeInfo, err error) {
	err = conn.Raw(func(c any) error {
		prepared, err := prepareSingle(c.(*duckdb.Conn), text)
		if prepared == nil {
			return err
		}
		types = columnTypes(prepared)
		return prepared.Close()
	})
	return types, err
}

// prepareSingle returns an error unless DuckDB parses text as one runnable statement; given several, the driver would
// run all but the last while preparing. DuckDB expands a PIVOT without listed values into two statements, which is
// accepted if the text has no semicolon. The result is then nil.
func prepareSingle(conn *duckdb.Conn, text string) (*duckdb.Stmt, error) {
	prepared, err := conn.Prepare(text)

	// The driver rejects several statements with an error of its own; all other errors come from DuckDB.
	_, isSQLError := errors.AsType[*duckdb.Error](err)
	switch {
	case err == nil:
		return prepared.(*duckdb.Stmt), nil
	case isSQLError:
		return nil, err
	case strings.Contains(text, ";"):
		return nil, errMultipleStatements
	}
	return nil, nil
}

// columnTypes returns the types of a statement's result columns, with nil for those that the driver cannot describe.
func columnTypes(s *duckdb.Stmt) []duckdb.TypeInfo {
	n, err := s.ColumnCount()
	if err != nil {
		return nil
	}

	types := make([]duckdb.TypeInfo, n)
	for i := range types {
		if t, err := s.ColumnTypeInfo(i); err == nil { // fails for some types that tables cannot have
			types[i] = t
		}
	}
	return types
}

// originalError returns the error of the query as the user wrote it, without the wrapping, if it has one.
// Otherwise it returns err.
func (s *statement) originalError(ctx context.Context, conn *sql.Conn, err error) error {
	if ctx.Err() != nil || !slices.Contains(subqueryKeywords, s.first) {
		return err
	}
	_, originalErr := checkSingleStatement(conn, s.text)
	if _, ok := errors.AsType[*duckdb.Error](originalErr); ok {
		return originalErr
	}
	return err
}
