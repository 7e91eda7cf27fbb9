//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"hone/internal/duck"
)

// DuckDB sorts an ENUM in the order of its levels, but compares it with a string as text, so
// light < 'day' would be alphabetical. Queries are therefore rewritten to cast such a string to
// the type of the other operand, which changes nothing for operands of any other type.

// sqlToken is a non-blank token and its byte range in the query.
type sqlToken struct {
	text     string
	from, to int
}

type sqlTokens []sqlToken

func tokensOf(query string) (all sqlTokens) {
	for i := 0; i < len(query); {
		n, blank := duck.Token(query[i:])
		last := len(all) - 1
		switch c := query[i]; {
		case blank:
		case last >= 0 && all[last].to == i && (c == '\'' || c == '"') && all[last].text[0] == c, // a doubled quote
			last >= 0 && all[last].to == i && strings.IndexByte(operatorSigns, c) >= 0 && strings.IndexByte(operatorSigns, all[last].text[0]) >= 0:
			all[last].text, all[last].to = query[all[last].from:i+n], i+n
		default:
			all = append(all, sqlToken{query[i : i+n], i, i + n})
		}
		i += n
	}
	return all
}

const operatorSigns = "<>=!:|-+*/~@^%&"

// at returns token i in lower case, or "" if i is out of range.
func (t sqlTokens) at(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	return strings.ToLower(t[i].text)
}

func (t sqlTokens) isName(i int) bool {
	text := t.at(i)
	return text != "" && (text[0] == '"' || duck.IsBareName(text))
}

// binds reports whether a token is an operator that makes its neighbour part of a larger operand.
func (t sqlTokens) binds(i int) bool {
	text := t.at(i)
	return text == "[" || text == "collate" || text != "" && strings.IndexByte(operatorSigns, text[0]) >= 0
}

func (t sqlTokens) isString(i int) bool { return strings.HasPrefix(t.at(i), "'") }

// operand finds the far end of the column, function call or parenthesis that has a token as its
// near end. step is -1 for a left operand and 1 for a right one. It returns -1 for anything else.
func (t sqlTokens) operand(near, step int) int {
	far := near
	for t.isName(far) && t.at(far+step) == "." && t.isName(far+2*step) {
		far += 2 * step
	}
	if step > 0 && t.isName(far) && t.at(far+1) == "(" {
		far++
	}
	if opening := map[int]string{1: "(", -1: ")"}[step]; t.at(far) == opening {
		for depth := 1; depth > 0; {
			switch far += step; t.at(far) {
			case "":
				return -1
			case opening:
				depth++
			case "(", ")":
				depth--
			}
		}
		if step < 0 && slices.Contains([]string{"over", "filter", "in"}, t.at(far-1)) {
			return -1
		}
		if step < 0 && t.isName(far-1) {
			far--
		}
	} else if !t.isName(far) {
		return -1
	}
	if t.binds(far+step) || t.at(far+step) == "." || step > 0 && slices.Contains([]string{"over", "filter"}, t.at(far+1)) {
		return -1
	}
	return far
}

// textComparison is a string that is compared by order with the tokens first to last.
type textComparison struct{ text, first, last int }

func (t sqlTokens) comparisons() (found []textComparison) {
	left := func(text, near int) {
		if far := t.operand(near, -1); far >= 0 && t.isString(text) && !t.binds(text+1) {
			found = append(found, textComparison{text, far, near})
		}
	}
	for i := range t {
		switch t.at(i) {
		case "<", "<=", ">", ">=":
			left(i+1, i-1)
			if far := t.operand(i+1, 1); far >= 0 && t.isString(i-1) && !t.binds(i-2) && !t.isName(i-2) {
				found = append(found, textComparison{i - 1, i + 1, far})
			}
		case "between":
			near := i - 1
			if t.at(near) == "not" {
				near--
			}
			if left(i+1, near); t.at(i+2) == "and" {
				left(i+3, near)
			}
		}
	}
	return found
}

// inLevelOrder rewrites a query so that <, <=, >, >= and BETWEEN compare levels in the order of
// the space. It touches a comparison only if it names an ENUM column or one of its levels.
func inLevelOrder(ctx context.Context, conn *sql.Conn, query string) (string, error) {
	t := tokensOf(query)
	found := t.comparisons()
	if len(found) == 0 {
		return query, nil
	}
	var columns, types string
	err := conn.QueryRowContext(ctx, `SELECT coalesce(lower(string_agg(DISTINCT '"' || column_name || '"')), ''), coalesce(string_agg(DISTINCT data_type), '')
		FROM duckdb_columns() WHERE database_name = current_database() AND starts_with(data_type, 'ENUM')`).Scan(&columns, &types)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	done := 0
	for _, c := range found {
		text := t[c.text]
		level := strings.Contains(types, text.text)
		named := t.isName(c.last) && strings.Contains(columns, `"`+strings.Trim(t.at(c.last), `"`)+`"`)
		if (level || named) && text.from >= done {
			out.WriteString(query[done:text.from] + "cast_to_type(" + text.text + ", " + query[t[c.first].from:t[c.last].to] + ")")
			done = text.to
		}
	}
	return out.String() + query[done:], nil
}

// explainLevel adds the cause to DuckDB's error for a string that is no value of an ENUM.
func explainLevel(message string) string {
	rest, ok := strings.CutPrefix(message, "Conversion Error: Could not convert string ")
	if text, _, found := strings.Cut(rest, " to UINT"); ok && found && strings.Contains(message, "cast_to_type") {
		return text + " is not a level of the factor that it is compared with; levels compare in the order of the space, and FACTOR::VARCHAR compares as text"
	}
	return message
}
