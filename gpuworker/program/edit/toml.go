package edit

import (
	"strconv"
	"strings"
)

// setTOML replaces a value. The tables of an array, [[NAME]], are numbered from 0.
func setTOML(text, path string, newValue func(kind) any) (string, error) {
	s := scanner{text: text, syntax: tomlSyntax, hasRawSingleQuotes: true}
	names, values := s.tomlEntries()
	index, rest, err := step(path, names)
	if err != nil {
		return "", err
	}
	return s.replace(values[index], rest, newValue)
}

func (s scanner) tomlEntries() (names []string, values []span) {
	text := s.text
	table := ""
	lengths := map[string]int{} // of the arrays of tables so far, by path
	for i := s.skipBlank(0); i < len(text); {
		var end int
		if text[i] == '[' {
			var header span
			header, end = s.scanTo(i, "\n")
			table = s.tablePath(header, lengths) + "."
		} else {
			key, separator := s.scanTo(i, "=\n")
			var value span
			value, end = s.scanTo(s.skipBlank(min(separator+1, len(text))), "\n")
			names = append(names, table+strings.Join(s.keyParts(key), "."))
			values = append(values, value)
		}
		i = s.skipBlank(min(end+1, len(text)))
	}
	return names, values
}

// keyParts splits a dotted key.
func (s scanner) keyParts(key span) (parts []string) {
	inner := scanner{text: key.of(s.text), hasRawSingleQuotes: true}
	for i := 0; i < len(inner.text); {
		part, end := inner.scanTo(inner.skipBlank(i), ".")
		parts = append(parts, unquote(part.of(inner.text)))
		i = end + 1
	}
	return parts
}

// tablePath returns the path of a table's header. If the table is an element of an array, it counts it in lengths.
func (s scanner) tablePath(header span, lengths map[string]int) (path string) {
	brackets := 1
	if strings.HasPrefix(header.of(s.text), "[[") {
		brackets = 2
	}

	key := span{header.from + brackets, max(header.from+brackets, header.to-brackets)}
	parts := s.keyParts(key)
	for i, part := range parts {
		path = strings.TrimPrefix(path+"."+part, ".")
		if brackets == 2 && i == len(parts)-1 {
			lengths[path]++
		}
		if length := lengths[path]; length > 0 {
			path += "." + strconv.Itoa(length-1)
		}
	}
	return path
}
