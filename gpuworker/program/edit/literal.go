package edit

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"hone/internal/lists"
)

// JSON, TOML and Python have the same brackets and quotes, and the last two have the same comments. So one scanner
// finds the extent of their values, without interpreting them.

// span is a part of a text.
type span struct{ from, to int }

func (s span) of(text string) string { return text[s.from:s.to] }

// scanner reads the text of one of those languages.
type scanner struct {
	text   string
	syntax syntax
	// hasRawSingleQuotes is set for TOML, where a backslash between single quotes is itself.
	hasRawSingleQuotes bool
	// hasCalls is set for Python.
	hasCalls bool
}

// skipBlank returns the first position, from i on, that is not in white space or a comment.
func (s scanner) skipBlank(i int) int {
	for i < len(s.text) && strings.IndexByte(" \t\r\n#", s.text[i]) >= 0 {
		if s.text[i] == '#' {
			i = s.lineEnd(i)
		} else {
			i++
		}
	}
	return i
}

// lineEnd returns the position of the next line break, or of the text's end.
func (s scanner) lineEnd(i int) int {
	if n := strings.IndexByte(s.text[i:], '\n'); n >= 0 {
		return i + n
	}
	return len(s.text)
}

// skipString returns the position after the string that begins at i.
func (s scanner) skipString(i int) int {
	quote := s.text[i : i+1]
	if triple := strings.Repeat(quote, 3); strings.HasPrefix(s.text[i:], triple) {
		quote = triple
	}
	isRaw := s.hasRawSingleQuotes && quote[0] == '\''

	for i += len(quote); i < len(s.text); i++ {
		if s.text[i] == '\\' && !isRaw {
			i++
		} else if strings.HasPrefix(s.text[i:], quote) {
			return i + len(quote)
		}
	}
	return len(s.text)
}

// scanTo reads from a position up to one of the delimiters or a closing bracket, outside strings, comments and inner
// brackets. It returns what it has read, without trailing blanks, and the position of the delimiter.
func (s scanner) scanTo(from int, delimiters string) (read span, next int) {
	read = span{from, from}
	depth := 0
	for next = from; next < len(s.text); {
		c := s.text[next]
		isClosing := strings.IndexByte(")]}", c) >= 0
		if depth == 0 && (isClosing || strings.IndexByte(delimiters, c) >= 0) {
			break
		}

		switch {
		case c == '#':
			next = s.lineEnd(next)
			continue
		case c == '\\': // the line continues
			next = min(s.lineEnd(next)+1, len(s.text))
			continue
		case c == '"' || c == '\'':
			next = s.skipString(next) - 1
		case isClosing:
			depth--
		case strings.IndexByte("([{", c) >= 0:
			depth++
		}

		next++
		if strings.IndexByte(" \t\r\n", c) < 0 {
			read.to = next
		}
	}
	return read, next
}

// children returns the names and the values in a list or a mapping. The names of a list's elements are their indices.
func (s scanner) children(value span) (names []string, values []span) {
	if function := s.callee(value); function != "" {
		return s.arguments(span{value.from + len(function), value.to})
	}
	if value.from == value.to || strings.IndexByte("([{", s.text[value.from]) < 0 {
		return nil, nil
	}

	for i := s.skipBlank(value.from + 1); i < value.to-1; i = s.skipBlank(i + 1) {
		name := strconv.Itoa(len(names))
		if s.text[value.from] == '{' {
			key, separator := s.scanTo(i, ":=")
			name = unquote(key.of(s.text))
			i = s.skipBlank(min(separator+1, value.to))
		}

		var item span
		item, i = s.scanTo(i, ",")
		names = append(names, name)
		values = append(values, item)
		if i >= value.to || s.text[i] != ',' {
			break
		}
	}
	return names, values
}

// unquote returns the name that a key denotes.
func unquote(key string) string {
	var name string
	if json.Unmarshal([]byte(key), &name) == nil && strings.HasPrefix(key, `"`) {
		return name
	}
	return strings.Trim(key, `"'`)
}

// descend returns the value at a path within another.
func (s scanner) descend(value span, path string) (span, error) {
	for path != "" {
		names, values := s.children(value)
		index, rest, err := step(path, names)
		if err != nil {
			return span{}, err
		}
		value = values[index]
		path = rest
	}
	return value, nil
}

// replace returns the text in which a value is replaced or, if path is not empty, a value within it.
func (s scanner) replace(value span, path string, newValue func(kind) any) (string, error) {
	value, err := s.descend(value, path)
	if err != nil {
		return "", err
	}

	old := value.of(s.text)
	replacement := newValue(kindOf(old))
	literal := s.syntax.format(replacement)

	// A Python tuple stays one.
	if items, isList := replacement.([]any); isList && strings.HasPrefix(old, "(") {
		formatted := lists.Map(items, func(item any) string { return s.syntax.format(item) + "," })
		literal = "(" + strings.Join(formatted, " ") + ")"
	}

	// A power binds more tightly than a sign, and a dot would continue a number.
	following := strings.TrimLeft(s.text[value.to:], " ")
	if s.hasCalls && (strings.HasPrefix(following, "**") || strings.HasPrefix(following, ".")) {
		literal = "(" + literal + ")"
	}
	return s.text[:value.from] + literal + s.text[value.to:], nil
}

func setJSON(text, path string, newValue func(kind) any) (string, error) {
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		return "", fmt.Errorf("the file is not valid JSON: %w", err)
	}
	s := scanner{text: text, syntax: jsonSyntax}
	document, _ := s.scanTo(s.skipBlank(0), "")
	return s.replace(document, path, newValue)
}
