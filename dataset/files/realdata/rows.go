package realdata

import (
	"cmp"
	"slices"

	"hone/dataset/files/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// ReadRows returns the [folder.RowsMember] of each file that a table of numbers names.
func (s *Set) ReadRows() map[string][]byte {
	hasObjects := s.Examples != nil && s.Format != folder.FormatRows
	mayHaveRows := func(file string) bool {
		return mayHaveLabels(file) && (!hasObjects || !s.used[file] || s.Format == folder.FormatBoxTable)
	}
	rows := s.search().ReadRows(lists.Filter(s.Paths, mayHaveRows), hasObjects)
	if !slices.ContainsFunc(rows.Files, func(file string) bool { return s.used[file] }) { // else they are counted
		s.entries = append(s.entries, rows.LeftOut...)
	}
	for _, file := range rows.Files {
		s.LabelFiles = lists.AppendUnique(s.LabelFiles, file)
	}
	s.MarkUsed(rows.Files...)
	s.Format = cmp.Or(s.Format, humanize.Optional("the rows of %s", humanize.List(rows.Files)))
	return rows.ByFile
}
