package labelled

import (
	"fmt"
	"maps"
	"regexp"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/recordfile"
	"hone/dataset/files/records"
	"hone/internal/humanize"
	"hone/internal/lists"
)

var trainingTable = regexp.MustCompile(`(?i)(^|[/._-])train(ing)?[/._-]`)

// IsJSONLines reports whether a file has one of the extensions of that format.
func IsJSONLines(file string) bool {
	return folder.Type(file) == "jsonl" || folder.Type(file) == "ndjson"
}

// readTables reads each row as an example.
func (r *reader) readTables() error {
	files, err := r.chooseTables()
	if err != nil {
		return err
	}

	splits := map[string]bool{}
	for _, file := range files {
		table, err := recordfile.ReadTable(r.Source.Path(file))
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		r.Source.WarnOf(file, table.Notes)
		for _, row := range table.Rows {
			splits[row.Text("split")+row.Text("Split")] = true
			r.add(file, func() (*Content, error) { return &Content{Record: maps.Clone(row)}, nil })
		}
	}
	return r.Source.CheckRecordSplits(lists.SortedKeys(splits))
}

// chooseTables returns all files of JSON lines, or else the only table, or those that are named for training.
func (r *reader) chooseTables() ([]string, error) {
	if files := lists.Filter(r.Source.Paths, IsJSONLines); files != nil {
		r.Source.Format = "JSON lines"
		return files, nil
	}

	r.Source.Format = "a table"
	tables := lists.Filter(r.Source.Paths, func(file string) bool {
		return records.IsTable(file) && !folder.IsClassList(file)
	})
	training := lists.Filter(tables, trainingTable.MatchString)
	switch {
	case len(tables) <= 1:
		return tables, nil
	case len(lists.Set(lists.Map(training, folder.Type))) == 1:
		return training, nil
	}
	return nil, fmt.Errorf("it has several tables (%s): name the one to train on", humanize.List(humanize.Abbreviate(tables, 6)))
}
