package folder

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/internal/lists"
)

// jsonRows returns a header and the rows of JSON lines. A value other than a string stays JSON.
func jsonRows(text string) ([]row, error) {
	rows := []row{{}}
	for i, line := range splitLines(text) {
		var record map[string]json.RawMessage
		if strings.TrimSpace(line) == "" {
			continue
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			return nil, fmt.Errorf("line %d is not a JSON object: %.60q", i+1, line)
		}
		rows = appendObject(rows, i+1, tabletext.MembersOf([]byte(line)))
	}
	return rows, nil
}

// appendObject adds a row to a table, and its new keys to the header, which is the first row.
func appendObject(rows []row, line int, members []tabletext.Member) []row {
	values := map[string]string{}
	for _, member := range members {
		rows[0].cells = lists.AppendUnique(rows[0].cells, member.Name)
		values[member.Name] = tabletext.CellOf(member.Value)
	}
	return append(rows, row{line, lists.Map(rows[0].cells, func(key string) string { return values[key] })})
}

// documentRows is [jsonRows] for a document that is a table in any layout, or a mapping from the names of files to
// their labels or to objects. It returns nil for any other text.
func (t *listTable) documentRows(text string) []row {
	document := []byte(strings.TrimSpace(text))
	if !json.Valid(document) {
		return nil
	}

	rows := []row{{}}
	byFile := tabletext.MembersOf(document)
	if slices.ContainsFunc(byFile, func(m tabletext.Member) bool { return t.find(m.Name) != "" }) {
		for i, entry := range byFile {
			members := tabletext.MembersOf(entry.Value)
			if members == nil {
				members = []tabletext.Member{{Name: "label", Value: entry.Value}}
			}
			name, _ := json.Marshal(entry.Name) // a string always encodes
			rows = appendObject(rows, i+1, append(members, tabletext.Member{Name: "file", Value: name}))
		}
		return rows
	}

	table, _, _ := tabletext.FindTable(document, "", "") // only a path can be wrong
	if table == nil || table.Path != "" {
		return nil
	}
	rows[0].cells = table.Names
	for i, cells := range table.Rows {
		rows = append(rows, row{i + 1, lists.Map(cells, tabletext.CellOf)})
	}
	var objects []json.RawMessage
	_ = json.Unmarshal(table.Objects, &objects) // it is an array, or nil
	for i, object := range objects {
		rows = appendObject(rows, i+1, tabletext.MembersOf(object))
	}
	return rows
}
