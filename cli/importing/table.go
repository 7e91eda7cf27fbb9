package importing

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/cli/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec"
)

// ExampleTable is a table of labelled examples, as converted by [Options.Read].
type ExampleTable struct {
	// Columns lists the rows' columns. A column that matches a factor has the factor's name.
	Columns []string
	// Rows is the path of an NDJSON file with an object for each row.
	Rows string
	// Whole names the column that holds each row's raw JSON, if the rows were read without parsing them.
	Whole string
	// Place returns the location of a 1-based row in the user's table, such as "line 7".
	Place func(row int64) string
	// Notes tell the user about guesses that may be wrong.
	Notes []string
}

// openTable reads a table's rows.
func (s *Source) openTable(ctx context.Context, space *loop.Space, o Options) (err error) {
	if s.dir, err = os.MkdirTemp("", "hone-import-"); err != nil {
		return err
	}
	table, err := o.Read(ctx, s.name, s.dir)
	if err != nil {
		return err
	}
	s.Notes = table.Notes
	if err := s.openRecords(table.Columns, func(yield func(record, error) bool) { s.rows(table, yield) }, space, &o); err != nil {
		return err
	}
	s.noteUnmatchedFactors(table.Columns, space, &o)
	return nil
}

// record is a table row: its values by column, and its location for messages.
type record struct {
	values map[string]any
	where  string
}

// openRecords picks the ID and path columns, stores them in o, and sets s.examples to yield one example per record.
func (s *Source) openRecords(have []string, records iter.Seq2[record, error], space *loop.Space, o *Options) error {
	var first record
	for first = range records {
		break
	}
	free := slices.DeleteFunc(slices.Clone(have), func(c string) bool {
		_, list := first.values[c].([]any) // a list names no file or example, even in a column called path
		return list || spec.FactorOf(space, c) != nil || slices.Contains(o.Ignore, c)
	})
	for _, named := range [...]struct {
		flag   string
		column *string
		usual  []string
	}{{"--path", &o.Path, pathColumns}, {"--id", &o.ID, []string{"example"}}} {
		if typed := *named.column; typed != "" {
			i := spec.Alike(typed, have)
			if i < 0 {
				return &loop.Error{Field: named.flag, Problem: fmt.Sprintf("%s has no column %q", s.name, typed), Remedy: "it has " + strings.Join(have[:min(len(have), 20)], ", ")}
			}
			*named.column = have[i]
			continue
		}
		for _, usual := range named.usual {
			if i := spec.Alike(usual, free); i >= 0 {
				*named.column = free[i]
				break
			}
		}
	}
	if o.Path == "" && o.ID == "" && (!slices.ContainsFunc(have, func(c string) bool { return spec.FactorOf(space, c) == nil }) || s.namesFile(first.values)) {
		return &loop.Error{Field: s.name, Problem: "no column names a file or an example", Remedy: "specify one with --path or --id; it has " + strings.Join(have[:min(len(have), 20)], ", ")}
	}
	if o.Path == "" && o.ID == "" {
		s.Notes = append(s.Notes, "No column names a file or an example, so examples are named by their row: row-1, row-2, ... To use a column: --path or --id")
	}
	// Scan the file names first: whether a name part identifies a member depends on all of them.
	for r, err := range records {
		file, _ := r.values[o.Path].(string)
		if o.Path == "" || err == nil && file != "" && s.memberFile(file).Ext == folder.Type(file) {
			break
		}
	}
	s.examples = func(yield func(*labelledExample, error) bool) {
		row := 0
		for r, err := range records {
			var x *labelledExample
			if row++; err == nil {
				x, err = s.example(r, row, space, *o)
			}
			if !yield(x, err) {
				return
			}
		}
	}
	return nil
}

// namesFile reports whether a value is, or begins with, what looks like a file's name. Such a table has a path column
// under an unusual name, and must not be imported without its files.
func (s *Source) namesFile(values map[string]any) bool {
	for _, value := range values {
		if list, _ := value.([]any); len(list) > 0 {
			value = list[0]
		}
		text, _ := value.(string)
		if _, err := s.size(text); err == nil || mediaFile.MatchString(text) {
			return true
		}
	}
	return false
}

// mediaFile matches the names of common files, which may be under another root.
var mediaFile = regexp.MustCompile(`(?i)^\S+\.(png|jpe?g|webp|tiff?|wav|flac|mp[34]|npy|txt)$`)

// noteUnmatchedFactors adds a note if some factors have no column while unused columns remain that may correspond to
// them.
func (s *Source) noteUnmatchedFactors(have []string, space *loop.Space, o *Options) {
	var lacking []string
	for i := range space.Factors {
		if !slices.ContainsFunc(have, func(c string) bool { return spec.FactorOf(space, c) == &space.Factors[i] }) {
			lacking = append(lacking, space.Factors[i].Name)
		}
	}
	left := lists.Filter(have, func(c string) bool {
		return c != o.Path && c != o.ID && spec.FactorOf(space, c) == nil && !slices.Contains(o.Ignore, c)
	})
	if len(lacking) > 0 && len(left) > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("No column matches these factors: %s. These columns match no factor and go into label.json: %s. To map a column to a factor: --rename %s",
			abbreviate(lacking), abbreviate(left), humanize.ShellWord(left[0]+"="+lacking[0])))
	}
}

// abbreviate joins the first ten names and counts the rest.
func abbreviate(names []string) string {
	const most = 10
	if n := len(names) - most; n > 0 {
		return strings.Join(names[:most], ", ") + fmt.Sprintf(" and %d more", n)
	}
	return strings.Join(names, ", ")
}

// rows yields the records of a table.
func (s *Source) rows(table *ExampleTable, yield func(record, error) bool) {
	f, err := os.Open(table.Rows)
	if err != nil {
		yield(record{}, err)
		return
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, loop.MaxSampleBytes)
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		where := s.name + ", " + table.Place(int64(n))
		values, err := readRecord(lines.Bytes())
		if whole, ok := values[table.Whole].(string); ok && err == nil {
			values, err = readRecord([]byte(whole))
		}
		if err != nil {
			err = &loop.Error{Field: where, Problem: "it is not a JSON object: " + err.Error()}
		}
		if !yield(record{values, where}, err) {
			return
		}
	}
	if err := lines.Err(); err != nil {
		yield(record{}, fmt.Errorf("read %s: %w", s.name, err))
	}
}

// example converts a record to an example. Columns other than the ID, the path and the factors go into the member
// label.json. Without an ID and a path, the example is named by its 1-based row.
func (s *Source) example(r record, row int, space *loop.Space, o Options) (*labelledExample, error) {
	x := &labelledExample{id: fmt.Sprint("row-", row), where: r.where, values: map[string]any{}}
	text := func(column string) (string, error) {
		switch v := r.values[column].(type) {
		case string:
			if v != "" {
				return v, nil
			}
		case json.Number:
			return v.String(), nil
		}
		return "", &loop.Error{Field: r.where + ", column " + column, Problem: "it must be a non-empty string or a number"}
	}
	for column, value := range r.values {
		if factor := spec.FactorOf(space, column); factor != nil && !slices.Contains(o.Ignore, column) {
			x.values[factor.Name] = value
		}
	}
	if o.Path != "" {
		typed, err := text(o.Path)
		if err != nil {
			return nil, err
		}
		file, err := s.resolvePath(typed)
		if err != nil {
			return nil, &loop.Error{Field: r.where + ", column " + o.Path, Problem: err.Error()}
		}
		x.id, x.files = filepath.ToSlash(file), []folder.File{s.memberFile(file)}
	}
	if o.ID != "" {
		var err error
		if x.id, err = text(o.ID); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(r.values, func(column string, _ any) bool {
		return column == o.Path || column == o.ID || spec.FactorOf(space, column) != nil || slices.Contains(o.Ignore, column)
	})
	if len(r.values) > 0 || o.Path == "" {
		var err error
		if x.label, err = json.Marshal(r.values); err != nil {
			return nil, err
		}
	}
	return x, nil
}
