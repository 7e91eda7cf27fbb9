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

	"hone/api/spec"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// ExampleTable is a table of labelled examples, which [Options.Read] has converted to NDJSON. Each row becomes one
// example: its path column names the example's file, its ID column names the example, the columns that match factors
// give its scenario, and the other columns are stored in its label.json.
type ExampleTable struct {
	// Columns lists the rows' columns. A column that matches a factor has the factor's name.
	Columns []string
	// Rows is the path of an NDJSON file with an object for each row.
	Rows string
	// RawColumn names the column that holds each row's raw JSON, if the rows were read without parsing them.
	RawColumn string
	// Position returns the location of a 1-based row in the user's table, such as "line 7".
	Position func(row int64) string
	// Notes tell the user about guesses that may be wrong.
	Notes []string
}

// openTable converts the table into a temporary directory, and makes its rows the source's examples.
func (s *Source) openTable(ctx context.Context, space *loop.Space, o Options) (err error) {
	s.tempDir, err = os.MkdirTemp("", "hone-import-")
	if err != nil {
		return err
	}

	table, err := o.Read(ctx, s.name, s.tempDir)
	if err != nil {
		return err
	}

	s.Notes = append(s.Notes, table.Notes...)
	records := func(yield func(record, error) bool) { s.readRecords(table, yield) }
	if err := s.openRecords(ctx, table.Columns, records, space, &o); err != nil {
		return err
	}
	s.noteUnmatchedFactors(table.Columns, space, &o)
	return nil
}

// record is a table row: its values by column, and its location for messages.
type record struct {
	values   map[string]any
	location string
}

// allShareNamePart reports whether all files in a column have the same part before their type. a.seg.png and b.seg.jpg
// do; a.seg.png and b.png do not, nor do a.png and b.png, which have none.
func allShareNamePart(records iter.Seq2[record, error], column string) bool {
	shared := ""
	for r, err := range records {
		file, _ := r.values[column].(string)
		if err != nil || file == "" {
			continue
		}
		part := strings.TrimSuffix(folder.Extension(file), folder.Type(file))
		if part == "" || (shared != "" && part != shared) {
			return false
		}
		shared = part
	}
	return true
}

// openRecords picks the ID and path columns, stores them in o, and sets s.examples to yield one example per record. A
// column that the user did not name with --path or --id is looked up by its conventional names, among the columns that
// are neither factors nor ignored. records must support repeated iteration.
func (s *Source) openRecords(
	ctx context.Context, columns []string, records iter.Seq2[record, error], space *loop.Space, o *Options,
) error {
	// The first record serves as a sample of the table's values. It stays zero if the table is empty. An error
	// is ignored here, because s.examples yields it again.
	var first record
	for r, err := range records {
		if err == nil {
			first = r
		}
		break
	}

	candidates := slices.DeleteFunc(slices.Clone(columns), func(c string) bool {
		_, isList := first.values[c].([]any) // a list is not a file name or an ID, even in a column called path
		return isList || spec.FactorOf(space, c) != nil || slices.Contains(o.Ignore, c)
	})
	someColumns := humanize.List(lists.Head(columns, 20)) // for messages

	// pick sets *column to the table's spelling of the name that the user gave, or else of the first default it has.
	pick := func(flag string, column *string, defaults ...string) error {
		if *column != "" {
			i := spec.Alike(*column, columns)
			if i < 0 {
				return invalid.Errorf(flag, "%s has no column %q", s.name, *column).WithRemedy("it has %s", someColumns)
			}
			*column = columns[i]
			return nil
		}

		for _, name := range defaults {
			if i := spec.Alike(name, candidates); i >= 0 {
				*column = candidates[i]
				break
			}
		}
		return nil
	}
	if err := pick("--path", &o.Path, pathColumns...); err != nil {
		return err
	}
	if err := pick("--id", &o.ID, "example"); err != nil {
		return err
	}

	// Without a path or ID column, examples are named by their row. That is an error if every column is a factor, so
	// that the examples would have no content, or if some column seems to name files.
	if o.Path == "" && o.ID == "" {
		hasContent := slices.ContainsFunc(columns, func(c string) bool { return spec.FactorOf(space, c) == nil })
		if !hasContent || s.hasFileName(first.values) {
			return invalid.Errorf(s.name, "no column names a file or an example").
				WithRemedy("specify one with --path or --id; it has %s", someColumns)
		}
		s.Notes = append(s.Notes,
			"No column names a file or an example, so examples are named by their row: row-1, row-2, ... To use a column: --path or --id")
	}

	s.keepsNamePart = o.Path != "" && allShareNamePart(records, o.Path)

	s.examples = func(yield func(*labelledExample, error) bool) {
		row := 0
		for r, err := range records {
			var x *labelledExample
			row++
			if err == nil {
				x, err = s.newExample(r, row, space, *o)
			}
			if !yield(x, err) {
				return
			}
		}
	}
	if o.Path == "" {
		return nil
	}
	return s.screenRows(ctx)
}

// hasFileName reports whether any of a row's values, or the first item of a list value, is an existing file or looks
// like a media file's name. Such a table has a path column under an unusual name, and must not be imported without its
// files.
func (s *Source) hasFileName(values map[string]any) bool {
	for _, value := range values {
		if list, _ := value.([]any); len(list) > 0 {
			value = list[0]
		}
		text, _ := value.(string)
		if _, err := s.checkedSize(text); err == nil || mediaFile.MatchString(text) {
			return true
		}
	}
	return false
}

// mediaFile matches the names of common media files. It recognises a path whose file is not below the current root.
var mediaFile = regexp.MustCompile(`(?i)^\S+\.(wav|flac|mp[34]|npy|txt|` + strings.Join(imagefile.Extensions, "|") + `)$`)

// noteUnmatchedFactors adds a note if some factors have no column while unused columns remain that may correspond to
// them.
func (s *Source) noteUnmatchedFactors(columns []string, space *loop.Space, o *Options) {
	var unmatchedFactors []string
	for i := range space.Factors {
		if !slices.ContainsFunc(columns, func(c string) bool { return spec.FactorOf(space, c) == &space.Factors[i] }) {
			unmatchedFactors = append(unmatchedFactors, space.Factors[i].Name)
		}
	}

	unusedColumns := lists.Filter(columns, func(c string) bool {
		return c != o.Path && c != o.ID && spec.FactorOf(space, c) == nil && !slices.Contains(o.Ignore, c)
	})
	if len(unmatchedFactors) > 0 && len(unusedColumns) > 0 {
		s.Notes = append(s.Notes,
			fmt.Sprintf("No column matches these factors: %s. These columns match no factor and go into label.json: %s. To map a column to a factor: --rename %s",
				abbreviate(unmatchedFactors), abbreviate(unusedColumns),
				humanize.ShellQuote(unusedColumns[0]+"="+unmatchedFactors[0])))
	}
}

// abbreviate joins the first ten names and counts the rest.
func abbreviate(names []string) string {
	const limit = 10
	return humanize.List(lists.Head(names, limit)) + humanize.Optional(" and %d more", max(0, len(names)-limit))
}

// readRecords yields the records of a table.
func (s *Source) readRecords(table *ExampleTable, yield func(record, error) bool) {
	f, err := os.Open(table.Rows)
	if err != nil {
		yield(record{}, err)
		return
	}
	defer f.Close()

	lines := bufio.NewScanner(f)
	lines.Buffer(nil, sample.MaxSampleBytes)
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}

		location := s.name + ", " + table.Position(int64(n))
		values, err := readRecord(lines.Bytes())
		if raw, ok := values[table.RawColumn].(string); ok && err == nil { // the real row is JSON inside this string
			values, err = readRecord([]byte(raw))
		}
		if err != nil {
			err = invalid.Errorf(location, "it is not a JSON object: %s", err)
		}
		if !yield(record{values, location}, err) {
			return
		}
	}

	if err := lines.Err(); err != nil {
		yield(record{}, fmt.Errorf("read %s: %w", s.name, err))
	}
}

// newExample converts a record to an example. Columns other than the ID, the path and the factors go into the member
// label.json. Without an ID and a path, the example is named by its 1-based row.
func (s *Source) newExample(r record, row int, space *loop.Space, o Options) (*labelledExample, error) {
	example := &labelledExample{id: fmt.Sprint("row-", row), location: r.location, values: map[string]any{}}
	stringValue := func(column string) (string, error) {
		switch v := r.values[column].(type) {
		case string:
			if v != "" {
				return v, nil
			}
		case json.Number:
			return v.String(), nil
		}
		return "", invalid.Errorf(r.location+", column "+column, "it must be a non-empty string or a number")
	}

	for column, value := range r.values {
		if factor := spec.FactorOf(space, column); factor != nil && !slices.Contains(o.Ignore, column) {
			example.values[factor.Name] = value
		}
	}

	if o.Path != "" {
		given, err := stringValue(o.Path)
		if err != nil {
			return nil, err
		}
		file, err := s.resolvePath(given)
		if err != nil {
			return nil, &loop.Error{Field: r.location + ", column " + o.Path, Problem: err.Error()}
		}
		example.id = filepath.ToSlash(file)
		example.files = []folder.File{s.memberFile(file)}
	}

	if o.ID != "" {
		var err error
		example.id, err = stringValue(o.ID)
		if err != nil {
			return nil, err
		}
	}

	// The remaining columns form the label. An example without a file gets one even if it is empty, as its only member.
	// The record is not used again, so its map is reduced in place.
	maps.DeleteFunc(r.values, func(column string, _ any) bool {
		return column == o.Path || column == o.ID || spec.FactorOf(space, column) != nil ||
			slices.Contains(o.Ignore, column)
	})

	if len(r.values) > 0 || o.Path == "" {
		var err error
		example.label, err = json.Marshal(r.values)
		if err != nil {
			return nil, err
		}
	}
	return example, nil
}
