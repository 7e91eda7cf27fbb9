package tabletext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// This file finds the table in a JSON document that is a single value. It recognises these layouts, at the top level
// or nested in objects:
//
//	[{"a": 1, "b": 2}, ...]                    a list of rows
//	{"columns": ["a", "b"], "data": [[1, 2]]}  names and rows (pandas' orient split)
//	{"a": [1, 3], "b": [2, 4]}                 a list per column
//	{"a": {"0": 1}, "b": {"0": 2}}             an object per column (orient columns)
//	{"x": {"a": 1}, "y": {"a": 3}}             an object per row (orient index)
//
// A json.RawMessage here is valid JSON without leading space, so its first byte tells its type.

// JSONTable is a table within a single JSON value, held either as names and rows or as JSON objects.
type JSONTable struct {
	Names []string
	// Rows has nil for a missing value.
	Rows [][]json.RawMessage
	// Objects is an array of objects; nil if Names and Rows are used.
	Objects json.RawMessage
	// Path is the table's dotted path in the document, or "" if it is the whole of it.
	Path string
	// MayBeRow is set for lists and objects that a single row could have as its values, such as tokens and their tags.
	MayBeRow bool
}

// Member is one key of a JSON object, with its value.
type Member struct {
	Name  string
	Value json.RawMessage
}

// MembersOf returns the fields of a JSON object in order, or nil if raw is not an object.
func MembersOf(raw json.RawMessage) []Member {
	d := json.NewDecoder(bytes.NewReader(raw))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil
	}

	var members []Member
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil
		}
		var m Member
		m.Name, _ = key.(string)
		if d.Decode(&m.Value) != nil {
			return nil
		}
		members = append(members, m)
	}
	return members
}

// listOf returns the elements of a JSON array, or nil if raw is not an array.
func listOf(raw json.RawMessage) []json.RawMessage {
	var list []json.RawMessage
	if len(raw) == 0 || raw[0] != '[' || json.Unmarshal(raw, &list) != nil {
		return nil
	}
	return list
}

// nestedTable is a table within a JSON document, with its dotted path.
type nestedTable struct {
	path string
	rows int
	*JSONTable
}

// FindTable returns the table of a JSON document that path names, or else the table with the most rows, and a note if
// there were several. It returns nil for an object that is itself a single row, even if a path is given.
func FindTable(raw json.RawMessage, file, path string) (d *JSONTable, note string, err error) {
	tables := tablesIn(raw, "", 0)
	lists.SortByDescending(tables, func(t nestedTable) int { return t.rows })

	described := make([]string, len(tables))
	for i, t := range tables {
		t.Path = t.path
		if t.path == path && path != "" {
			return t.JSONTable, "", nil
		}
		described[i] = fmt.Sprintf("%s (%s)", t.path, humanize.Count(t.rows, "row"))
	}

	switch {
	case len(tables) == 0:
		return nil, "", nil
	case path != "" && tables[0].path != "": // path is ignored if the whole document is the table
		return nil, "", invalid.Errorf("--sheet", "%s has no rows at %q", file, path).
			WithRemedy("the file has %s", humanize.List(humanize.Abbreviate(described, 40)))
	case len(tables) > 1:
		note = fmt.Sprintf("The rows of %s are read from %s; --sheet names another list: %s.",
			file, described[0], humanize.List(described[1:min(len(described), 6)]))
	}
	return tables[0].JSONTable, note, nil
}

// tablesIn lists the tables in a JSON value, up to four levels deep. path and depth locate the value in the document.
func tablesIn(raw json.RawMessage, path string, depth int) (tables []nestedTable) {
	if rows := listOf(raw); len(rows) > 0 && rows[0][0] == '{' {
		return []nestedTable{{path, len(rows), &JSONTable{Objects: raw}}}
	}

	members := MembersOf(raw)
	if t := objectTable(members, depth == 0); t.JSONTable != nil {
		t.path = path
		return []nestedTable{t}
	}

	for _, m := range members {
		if depth < 4 && (m.Value[0] == '{' || m.Value[0] == '[') {
			tables = append(tables, tablesIn(m.Value, strings.TrimPrefix(path+"."+m.Name, "."), depth+1)...)
		}
	}

	// A nested list of one object is a value within a row, not a table.
	return slices.DeleteFunc(tables, func(t nestedTable) bool { return depth > 0 && t.rows < 2 })
}

// objectTable reads an object that has one of the layouts above. topLevel says that it is the whole document. The
// result's JSONTable is nil if the object is not a table.
func objectTable(members []Member, topLevel bool) nestedTable {
	if len(members) == 0 {
		return nestedTable{}
	}

	byName := make(map[string]json.RawMessage)
	var arrays, objects int
	for _, m := range members {
		byName[m.Name] = m.Value
		switch m.Value[0] {
		case '[':
			arrays++
		case '{':
			objects++
		}
	}

	var table *JSONTable
	names := listOf(byName["columns"])
	rows := listOf(byName["data"])
	hasData := rows != nil || string(byName["data"]) == "[]"
	rowsAreObjects := len(rows) > 0 && rows[0][0] == '{' // then data is a table itself, which tablesIn finds
	switch {
	case names != nil && hasData && !rowsAreObjects:
		// pandas' orient split. Rows are padded or cut to the number of names.
		table = &JSONTable{Names: lists.Map(names, CellOf)}
		for _, r := range rows {
			cells := make([]json.RawMessage, len(names))
			copy(cells, listOf(r))
			table.Rows = append(table.Rows, cells)
		}
	case arrays == len(members):
		table = columnLists(members, topLevel)
	case objects == len(members) && isKeyedTable(members, topLevel):
		// An object per row, or an object per column.
		if outerKeysAreRows(members) {
			table = &JSONTable{Objects: keyedRows(members), MayBeRow: !isNumber(members[0].Name)}
			return nestedTable{rows: objects, JSONTable: table}
		}
		table = keyedColumns(members)
	}

	if table == nil {
		return nestedTable{}
	}
	return nestedTable{rows: len(table.Rows), JSONTable: table}
}

// columnLists reads an object that has a list per column. It returns nil if the lists are not columns.
func columnLists(members []Member, topLevel bool) *JSONTable {
	table := &JSONTable{}
	lengths := map[int]bool{} // the distinct lengths of the lists
	scalarLists := 0          // the lists that do not start with an object
	for i, m := range members {
		cells := listOf(m.Value)
		lengths[len(cells)] = true
		if len(cells) == 0 || cells[0][0] != '{' {
			scalarLists++
		}
		table.Names = append(table.Names, m.Name)
		for r, cell := range cells {
			table.set(r, i, cell, len(members))
		}
	}

	mayBeRagged := topLevel && scalarLists == len(members) // {"a": [1, 2], "b": [3]} as the whole document
	allHoldObjects := scalarLists == 0                     // {"train": [{...}], "test": [{...}]}: each is a table
	isSingleNestedList := len(members) == 1 && !topLevel   // the inner object of {"model": {"tags": [1, 2]}}
	if allHoldObjects || isSingleNestedList || (len(lengths) > 1 && !mayBeRagged) {
		return nil
	}
	table.MayBeRow = len(table.Rows) != 1 || len(lengths) > 1
	return table
}

// isKeyedTable reports whether some objects are the rows or the columns of a table. Several objects qualify if the
// first two have a key in common. A single object qualifies only as the document's one column, such as {"a": {"0": 1}}.
func isKeyedTable(objects []Member, topLevel bool) bool {
	first := MembersOf(objects[0].Value)
	if len(objects) == 1 {
		return topLevel && hasNumericKeys(objects[0].Value) && first[0].Value[0] != '{'
	}

	names := lists.Set(lists.Map(first, func(m Member) string { return m.Name }))
	return slices.ContainsFunc(MembersOf(objects[1].Value), func(m Member) bool { return names[m.Name] })
}

// outerKeysAreRows reports whether the outer keys of an object of objects name rows rather than columns. It uses three
// heuristics: numeric keys name rows; the values of a column have one type; and a table has more rows than columns.
func outerKeysAreRows(members []Member) bool {
	if hasNumericKeys(members[0].Value) {
		return false
	}

	// types collects the JSON types in the first object, by a value's first byte. Nulls have no type.
	inner := MembersOf(members[0].Value)
	types := map[byte]bool{}
	for _, m := range inner {
		switch first := m.Value[0]; first {
		case 'n': // null
		case '"', '{', '[', 't':
			types[first] = true
		case 'f': // false has the type of true
			types['t'] = true
		default: // a number
			types['0'] = true
		}
	}
	return isNumber(members[0].Name) || len(types) > 1 || len(members) > len(inner)
}

// exampleField is the column for the keys of rows.
const exampleField = "example"

func isNumber(key string) bool { return strings.Trim(key, "0123456789") == "" }

// keyedRows lists the objects as rows. Their keys become the column "example", unless they are numbers or
// the objects have that column already.
func keyedRows(members []Member) json.RawMessage {
	named := !isNumber(members[0].Name) && !slices.ContainsFunc(MembersOf(members[0].Value), func(m Member) bool {
		return strings.EqualFold(m.Name, exampleField)
	})
	var rows bytes.Buffer
	separator := byte('[')
	for _, m := range members {
		rows.WriteByte(separator)
		separator = ','

		// Copy the object, with the key inserted as its first field. rest is the text after the opening brace.
		rest := bytes.TrimSpace(m.Value[1:])
		rows.WriteByte('{')
		if named {
			key, _ := json.Marshal(m.Name) // a string always encodes
			fmt.Fprintf(&rows, "%q:%s", exampleField, key)
			if len(rest) > 1 { // more than the closing brace
				rows.WriteByte(',')
			}
		}

		rows.Write(rest)
	}

	return append(rows.Bytes(), ']')
}

// set stores a cell, and adds rows of the given width as needed.
func (d *JSONTable) set(row, column int, cell json.RawMessage, width int) {
	for len(d.Rows) <= row {
		d.Rows = append(d.Rows, make([]json.RawMessage, width))
	}
	d.Rows[row][column] = cell
}

// hasNumericKeys reports whether an object's first key is a number, which suggests a row index.
func hasNumericKeys(raw json.RawMessage) bool {
	members := MembersOf(raw)
	return len(members) > 0 && isNumber(members[0].Name)
}

// keyedColumns reads objects that are columns, each with its values by row.
func keyedColumns(members []Member) *JSONTable {
	d := &JSONTable{MayBeRow: !hasNumericKeys(members[0].Value)}
	rows := make(map[string]int) // the row of each inner key, in order of first occurrence
	for column, outer := range members {
		d.Names = append(d.Names, outer.Name)
		for _, inner := range MembersOf(outer.Value) {
			if _, ok := rows[inner.Name]; !ok {
				rows[inner.Name] = len(rows)
			}
			d.set(rows[inner.Name], column, inner.Value, len(members))
		}
	}
	return d
}

// CellOf returns a JSON value as text, and "" for null.
func CellOf(raw json.RawMessage) string {
	if string(raw) == "null" {
		return ""
	}
	var text string
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	return string(raw)
}
