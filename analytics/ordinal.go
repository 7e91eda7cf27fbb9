package analytics

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"hone/internal/duck"
	"hone/internal/sqlfile"
)

// This file makes order comparisons of levels follow the order of the space. DuckDB sorts an ENUM in the order of its
// levels, but compares it with a string as text, so light < 'day' would be alphabetical. Such a query is rewritten to
//
//	light < cast_to_type('day', light)
//
// The cast changes nothing for operands of any other type. There is no SQL parser: tokenize splits the query,
// stringComparisons finds each string literal that is compared with an operand, and rewriteLevelComparisons adds the
// casts.

// sqlToken is a non-blank token and its byte range in the query.
type sqlToken struct {
	text       string
	start, end int
}

type sqlTokens []sqlToken

// tokenize splits a query into tokens, without blanks. It joins adjacent operator characters, as in <=, and the pieces
// of a string or name that contains a doubled quote.
func tokenize(query string) (tokens sqlTokens) {
	for i := 0; i < len(query); {
		n, blank := duck.Token(query[i:])
		last := len(tokens) - 1
		switch {
		case blank:
		case last >= 0 && tokens[last].end == i && continuesToken(tokens[last].text[0], query[i]):
			tokens[last].text = query[tokens[last].start : i+n]
			tokens[last].end = i + n
		default:
			tokens = append(tokens, sqlToken{query[i : i+n], i, i + n})
		}
		i += n
	}

	return tokens
}

// continuesToken reports whether two adjacent tokens, given by their first bytes, are pieces of one.
func continuesToken(previous, next byte) bool {
	isDoubledQuote := previous == next && (next == '\'' || duck.IsNameQuote(next))
	return isDoubledQuote || (isOperatorChar(previous) && isOperatorChar(next))
}

func isOperatorChar(c byte) bool { return strings.IndexByte("<>=!:|-+*/~@^%&", c) >= 0 }

// at returns token i in lower case, or "" if i is out of range.
func (t sqlTokens) at(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	return strings.ToLower(t[i].text)
}

// isName reports whether token i is a quoted or bare identifier. Reserved words, such as WHERE, are not.
func (t sqlTokens) isName(i int) bool {
	text := t.at(i)
	return text != "" && (duck.IsNameQuote(text[0]) || duck.IsBareName(text))
}

// extendsOperand reports whether token i is an operator that makes the adjacent token part of a larger expression.
func (t sqlTokens) extendsOperand(i int) bool {
	text := t.at(i)
	return text == "[" || text == "collate" || (text != "" && isOperatorChar(text[0]))
}

func (t sqlTokens) isString(i int) bool { return strings.HasPrefix(t.at(i), "'") }

// operandEnd scans an operand outwards from the token adjacent to its comparison operator, and returns the index of the
// token at its other end. step is -1 for a left operand and 1 for a right one. It returns -1 unless the whole operand
// is a column, a function call or a parenthesised expression.
func (t sqlTokens) operandEnd(adjacent, step int) int {
	end := adjacent

	// Skip the parts of a qualified name, such as s.light.
	for t.isName(end) && t.at(end+step) == "." && t.isName(end+2*step) {
		end += 2 * step
	}

	// To the right, a name before a parenthesis starts a function call.
	if step > 0 && t.isName(end) && t.at(end+1) == "(" {
		end++
	}

	// At a parenthesis, find the matching one. To the left, a function's name may precede it.
	opening := "(" // in the direction of the scan
	if step < 0 {
		opening = ")"
	}
	if t.at(end) == opening {
		for depth := 1; depth > 0; {
			end += step
			switch t.at(end) {
			case "":
				return -1
			case opening:
				depth++
			case "(", ")":
				depth--
			}
		}

		// After these keywords, the parentheses are only the last part of the operand.
		if step < 0 && slices.Contains([]string{"over", "filter", "in"}, t.at(end-1)) { // as in f(x) OVER (w)
			return -1
		}
		if step < 0 && t.isName(end-1) {
			end--
		}
	} else if !t.isName(end) {
		return -1
	}

	// Reject an operand that continues beyond this point.
	if t.extendsOperand(end+step) || t.at(end+step) == "." ||
		(step > 0 && slices.Contains([]string{"over", "filter"}, t.at(end+1))) {
		return -1
	}
	return end
}

// stringComparison is an order comparison of a string literal with an operand. Its fields are token indices.
type stringComparison struct{ literal, operandFirst, operandLast int }

// stringComparisons finds the forms x < 'a', 'a' < x and x [NOT] BETWEEN 'a' AND 'b', with any order operator. It skips
// a string that is part of a larger expression.
func (t sqlTokens) stringComparisons() (found []stringComparison) {
	// addLeftOperand records a comparison whose operand ends at the token adjacent, left of the operator.
	addLeftOperand := func(literalAt, adjacent int) {
		end := t.operandEnd(adjacent, -1)
		if end >= 0 && t.isString(literalAt) && !t.extendsOperand(literalAt+1) {
			found = append(found, stringComparison{literalAt, end, adjacent})
		}
	}

	for i := range t {
		switch t.at(i) {
		case "<", "<=", ">", ">=":
			addLeftOperand(i+1, i-1) // x < 'a'

			// 'a' < x. A name before the string may be its type, as in DATE '2030-01-01'.
			end := t.operandEnd(i+1, 1)
			if end >= 0 && t.isString(i-1) && !t.extendsOperand(i-2) && !t.isName(i-2) {
				found = append(found, stringComparison{i - 1, i + 1, end})
			}
		case "between":
			adjacent := i - 1
			if t.at(adjacent) == "not" {
				adjacent--
			}
			addLeftOperand(i+1, adjacent)
			if t.at(i+2) == "and" {
				addLeftOperand(i+3, adjacent)
			}
		}
	}

	return found
}

// rewriteLevelComparisons rewrites a query so that <, <=, >, >= and BETWEEN compare levels in the order of the space.
// It changes a comparison only if the operand is an ENUM column, or the string is a level of one.
func rewriteLevelComparisons(ctx context.Context, conn *sql.Conn, query string) (string, error) {
	t := tokenize(query)
	found := t.stringComparisons()
	if len(found) == 0 {
		return query, nil
	}

	// Columns joins the quoted, lower-case names of all ENUM columns. Types joins their definitions, such as
	// ENUM('day', 'night'), so it contains every level as a string literal.
	var enums struct{ Columns, Types string }
	if err := sqlfile.ScanRow(ctx, conn, &enums, queries.Text("enums")); err != nil {
		return "", err
	}

	// Copy the query, with a cast around each literal that qualifies. copied is the number of bytes consumed so far.
	var out strings.Builder
	copied := 0
	for _, c := range found {
		token := t[c.literal]
		isLevel := strings.Contains(enums.Types, token.text)
		isEnumColumn := t.isName(c.operandLast) &&
			strings.Contains(enums.Columns, `"`+strings.Trim(t.at(c.operandLast), `"`)+`"`)
		if (isLevel || isEnumColumn) && token.start >= copied {
			out.WriteString(query[copied:token.start] + "cast_to_type(" + token.text +
				", " + query[t[c.operandFirst].start:t[c.operandLast].end] + ")")
			copied = token.end
		}
	}
	return out.String() + query[copied:], nil
}

// explainLevelError replaces DuckDB's message about a string that is not a value of the ENUM that it was cast to.
func explainLevelError(message string) string {
	// The message names the ENUM by the integer type that stores it: Could not convert string 'dusk' to UINT8.
	rest, ok := strings.CutPrefix(message, "Conversion Error: Could not convert string ")
	text, _, found := strings.Cut(rest, " to UINT")
	if ok && found && strings.Contains(message, "cast_to_type") {
		return text +
			" is not a level of the factor that it is compared with; levels compare in the order of the space, and FACTOR::VARCHAR compares as text"
	}
	return message
}
