package predictions

import (
	"bufio"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"

	"hone/dataset/files/tabletext"
	"hone/internal/lists"
)

// This file finds the rows in JSON. Unlike package tabletext it knows the images, so it need not guess whether an
// object's keys are rows or columns.

// The columns that take an object's key, and a value that is no row itself.
const (
	keyColumn   = "key"
	valueColumn = "prediction"
)

// scanJSON reads JSON lines, or the elements of a list, one at a time.
func (s *scanner) scanJSON(text io.Reader) error {
	buffered := bufio.NewReader(tabletext.ValidJSON(text))
	isList := s.image == "" && startsList(buffered)
	decoder := jsontext.NewDecoder(buffered, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if isList {
		_, _ = decoder.ReadToken() // startsList has seen it
	}

	for !isList || decoder.PeekKind() != ']' {
		raw, err := decoder.ReadValue()
		if errors.Is(err, io.EOF) && !isList {
			return nil
		}
		if err != nil {
			return jsonError(err)
		}

		s.held = 0
		v, ok := parseValue(string(raw))
		if !ok {
			return fmt.Errorf("its values are nested over %d levels deep", maxDepth)
		}
		if err := s.addValue(v); err != nil {
			return err
		}
	}
	_, err := decoder.ReadToken()
	return jsonError(err)
}

func startsList(text *bufio.Reader) bool {
	head, _ := text.Peek(text.Size()) // the decoder reports an error
	start := slices.IndexFunc(head, func(c byte) bool { return c > ' ' })
	return start >= 0 && head[start] == '['
}

func jsonError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("it is cut short")
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("it is no valid JSON after %d bytes: %w", syntax.ByteOffset, syntax.Err)
	}
	return err
}

// addValue adds the rows within a value.
func (s *scanner) addValue(v value) error {
	isObjects := v.kind == list && len(v.items) > 0 && v.items[0].kind == object
	switch {
	case v.kind == object:
		return s.addObject(v)
	case s.image != "" && !isObjects:
		v.key = valueColumn
		_, err := s.addMembers([]value{v})
		return err
	}
	for _, item := range v.items {
		if err := s.addValue(item); err != nil {
			return err
		}
	}
	return nil
}

func (s *scanner) addMembers(members []value) (isOfImage bool, _ error) {
	return s.add(s.layouts.of(keysOf(members)), members)
}

func keysOf(members []value) []string {
	return lists.Map(members, func(m value) string { return m.key })
}

// addObject adds an object that is a row, or has rows in any of pandas' orientations, or by their images.
func (s *scanner) addObject(v value) error {
	if isRow, err := s.addMembers(v.items); isRow || err != nil {
		return err
	}
	if v.member("columns").kind == list && v.member("data").kind == list {
		return s.addSplit(v)
	}
	if s.hasColumns(v) {
		return s.addColumns(v.items)
	}

	for _, member := range v.items {
		var err error
		if s.Find(member.key) == "" {
			err = s.addValue(member)
		} else {
			_, err = s.addMembers(keyedRow(member))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func keyedRow(member value) []value {
	key := []value{{key: keyColumn, text: member.key}}
	if member.kind == object {
		return append(key, member.items...)
	}
	member.key = valueColumn
	return append(key, member)
}

// addSplit reads {"columns": [...], "index": [...], "data": [[...], ...]}.
func (s *scanner) addSplit(v value) error {
	names := lists.Map(v.member("columns").items, func(name value) string { return name.text })
	columns := s.layouts.of(append(names, ""))
	index := v.member("index").items
	for i, data := range v.member("data").items {
		cells := make([]value, len(names)+1)
		copy(cells[:len(names)], data.items)
		if i < len(index) {
			cells[len(names)] = index[i]
		}
		if _, err := s.add(columns, cells); err != nil {
			return err
		}
	}
	return nil
}

// hasColumns reports whether an object's members are columns: lists, or objects with a value for each row.
func (s *scanner) hasColumns(v value) bool {
	isImage := func(text string) bool { return isPath(text) && s.Find(text) != "" }
	hasImages := func(column value) bool {
		areKeys := column.kind == object && lists.Count(keysOf(column.items), isImage) > 0
		isByNumber := column.kind == list || (len(column.items) > 0 && value{text: column.items[0].key}.isNumber())
		return areKeys || (isByNumber && slices.ContainsFunc(column.items, func(cell value) bool { return isImage(cell.text) }))
	}
	isOther := func(column value) bool {
		return column.kind != v.items[0].kind || len(column.items) != len(v.items[0].items)
	}
	return len(v.items) > 1 && !slices.ContainsFunc(v.items, isOther) && slices.ContainsFunc(v.items, hasImages)
}

func (s *scanner) addColumns(members []value) error {
	columns := s.layouts.of(append(keysOf(members), ""))
	for i, first := range members[0].items {
		cells := lists.Map(members, func(column value) value { return column.items[i] })
		if slices.ContainsFunc(cells, func(cell value) bool { return cell.key != first.key }) {
			return errors.New("its columns have their rows in different orders: write a list of rows")
		}
		if _, err := s.add(columns, append(cells, value{text: first.key})); err != nil {
			return err
		}
	}
	return nil
}
