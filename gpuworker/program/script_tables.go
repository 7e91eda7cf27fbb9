package program

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/recordfile"
	"hone/dataset/files/records"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file decides whether a call has written its samples as the rows of a table. A table may also be one sample, such
// as a time series, or list the labels of other files.

var (
	// onlyShard matches the numbers in the name of a table that Hugging Face's datasets has saved.
	onlyShard = regexp.MustCompile(`-0+-of-0*1\.`)
	// sideFile matches logs, and the settings and statistics that a pipeline saves beside its table.
	sideFile = regexp.MustCompile(`(?i)\.(log|lock)$|^\D*(\.(md|ya?ml|toml|json)|\blogs?\.txt)$`)
)

// findTable returns the rows in a call's folder, if they are its samples.
func (o *scriptOutput) findTable(dir string, c scriptCall) (rows []records.Record, isFound bool, _ error) {
	pattern := o.command.Files["rows"]
	mayHaveTable := (o.loops || o.perUnit) && len(o.command.Files) == 0 && !o.writesFiles.Load()
	if pattern == "" && !mayHaveTable {
		return nil, false, nil
	}
	paths, err := listFiles(dir)
	if err != nil || len(paths) == 0 {
		return nil, pattern != "", err
	}
	if pattern != "" {
		rows, err = o.readMatchingTables(dir, paths, pattern, c)
		return rows, true, err
	}

	isSingle := o.loops && o.unit.Block <= 1
	data := dataFiles(dir, paths)
	if data == nil && !isSingle { // a table with one row looks like settings
		data = lists.Filter(paths, records.IsTable)
	}
	isOneTable := len(data) == 1 && records.IsTable(data[0]) && !digits.MatchString(onlyShard.ReplaceAllString(data[0], ""))
	if !isOneTable {
		if err := refuseAmbiguous(dir, data, c); err != nil {
			return nil, true, err
		}
		o.writesFiles.CompareAndSwap(false, len(data) >= max(2, c.count) && slices.ContainsFunc(data, digits.MatchString))
		return nil, false, nil
	}

	rows, notes, err := readTable(dir, data[0], c)
	if isSingle && (len(rows) > 1 || err != nil) {
		o.notify("table", fmt.Sprintf("The whole of %s counts as one sample. If each row is one, add {rows=%[1]s} to the "+
			"generator's command.", data[0]))
		return nil, false, nil //nolint:nilerr // a file that is no valid table can still be one sample
	}
	o.reportTable(data[0], notes)
	return rows, true, err
}

// dataFiles returns the files that may be or have samples.
func dataFiles(dir string, paths []string) []string {
	return lists.Filter(paths, func(path string) bool {
		return !sideFile.MatchString(path) || (records.IsTable(path) && recordfile.HasList(filepath.Join(dir, path)))
	})
}

// refuseAmbiguous returns an error if a call has too few files for its samples, and a table that may have them.
func refuseAmbiguous(dir string, data []string, c scriptCall) error {
	if len(data) >= c.count || slices.ContainsFunc(data, isImage) {
		return nil
	}
	for _, path := range lists.Filter(data, records.IsTable) {
		rows, _, _ := readTable(dir, path, c) // it then is an ordinary file
		hasAll := len(rows) == c.count && (len(data) == 1 || !ofOneSample.MatchString(path))
		lacksSome := len(rows) > len(data) && len(rows) < c.count && !ofOneSample.MatchString(path)
		if hasAll || lacksSome {
			return fmt.Errorf("a call for %d samples wrote %s: if they are the rows of %s, add {rows=%s} to the command",
				c.count, humanize.List(humanize.Abbreviate(data, 12)), path, digits.ReplaceAllString(path, "*"))
		}
	}
	return nil
}

// ofOneSample matches a path that has a sample's position, such as 7/series.csv or series_7.csv.
var ofOneSample = regexp.MustCompile(`^(\D*[/_-])?0*\d{1,3}[/._]\D*$`)

func (s *script) readMatchingTables(
	dir string, paths []string, pattern string, c scriptCall,
) (all []records.Record, _ error) {
	tables, err := folder.Matching(paths, pattern)
	if tables == nil {
		found := humanize.List(humanize.Abbreviate(paths, 12))
		return nil, cmp.Or(err, fmt.Errorf("no file matches {rows=%s}, among %s", pattern, found))
	}

	folder.SortByNumber(tables)
	c.count = max(1, c.count/len(tables))
	for _, table := range tables {
		rows, notes, err := readTable(dir, table, c)
		if err != nil {
			return nil, err
		}
		s.reportTable(table, notes)
		all = append(all, rows...)
	}
	return all, nil
}

func readTable(dir, name string, c scriptCall) (_ []records.Record, notes []string, _ error) {
	path := filepath.Join(dir, name)
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("the table %s is no regular file: copy it into {dir}", name)
	}
	table, err := recordfile.ReadGenerated(path)
	if err != nil {
		return nil, nil, fmt.Errorf("the table %s: %w", name, err)
	}
	table.Expect(c.count)
	return table.Rows, table.Notes, nil
}

// reportTable shows the notes of the first table that has so many.
func (s *script) reportTable(name string, notes []string) {
	for i, note := range notes {
		s.notify(fmt.Sprint("table note ", i), fmt.Sprintf("The generator's table %s: %s", name, note))
	}
}
