package folder

import (
	"slices"
	"strings"
)

// splitHeadings name the column that assigns a table's rows to splits.
var splitHeadings = []string{"split", "splits", "subset", "set", "dataset", "partition", "phase", "stage", "usage", "fold"}

// SplitTables returns the tables that may have such a column.
func (s *Search) SplitTables() []string {
	return s.filesWithHead(func(head string) bool {
		cells := strings.FieldsFunc(splitLines(head)[0], func(c rune) bool { return strings.ContainsRune("\t,;|:", c) })
		return row{cells: cells}.columns(splitHeadings...) != nil
	}, tableTypes...)
}

// ReadSplitColumn returns that column's value for each file that a table names, in lower case.
func (s *Search) ReadSplitColumn(table string) map[string]string {
	t := &listTable{path: table, finder: s.newFinder()}
	text, _ := s.tableText(table) // reading its labels reports both errors
	_ = t.split(text)
	header, rows := t.cutHeader()
	column, _ := header.column("split", slices.Collect(slices.Chunk(splitHeadings, 1))...) // -1 gives empty cells

	values := map[string]string{}
	for _, r := range rows {
		if file := t.fileOf(r); file != "" {
			values[file] = strings.ToLower(strings.TrimSpace(r.cell(column)))
		}
	}
	return values
}
