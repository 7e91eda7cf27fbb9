package spec

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strconv"
	"strings"

	"hone/internal/spreadsheet"
)

// csvList parses plain, comma-separated CSV with a header into a list node. Empty cells are omitted. Other table
// formats are read by package tablefile, which spec cannot import.
func csvList(doc []byte) (*node, error) {
	var errs errorList
	if len(doc) > MaxBytes {
		return parse(doc) // reports the size error
	}

	// The header supplies the keys of all rows. An error in it skips the loop below, and is handled at the end.
	table := csv.NewReader(bytes.NewReader(bytes.TrimPrefix(doc, byteOrderMark)))
	header, err := table.Read()
	list := &node{kind: sequence, line: 1, column: 1}
	var keys []*node
	for i, name := range header {
		line, column := table.FieldPos(i)
		keys = append(keys, &node{kind: text, text: strings.TrimSpace(name), line: line, column: column})
	}
	errs.rejectDuplicateKeys(&node{keys: keys})

	// Each row becomes a mapping. The reader ensures that it has as many cells as the header.
	for err == nil {
		var cells []string
		cells, err = table.Read()
		if err != nil {
			break
		}

		row := &node{kind: mapping}
		row.line, row.column = table.FieldPos(0)
		for i, cell := range cells {
			cell = spreadsheet.Unescape(strings.TrimSpace(cell))
			if cell == "" {
				continue
			}

			n := &node{kind: text, text: cell}
			n.line, n.column = table.FieldPos(i)
			if _, parseErr := strconv.ParseFloat(cell, 64); parseErr == nil {
				n.kind = number
			}
			row.keys = append(row.keys, keys[i])
			row.items = append(row.items, n)
		}
		list.items = append(list.items, row)
	}

	if parseErr, ok := errors.AsType[*csv.ParseError](err); ok {
		errs.reject(&node{line: parseErr.Line, column: max(parseErr.Column, 1)}, "",
			"write a list in YAML, or a table with a column per factor", "not a table: %v", parseErr.Err)
	} else if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return list, errs.err()
}
