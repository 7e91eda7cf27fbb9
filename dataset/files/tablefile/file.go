package tablefile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// ReadOptions holds the user's options for reading a table, which supplement or override what is inferred from the
// file. The zero value infers everything.
type ReadOptions struct {
	// Name is the file's display name, for example if it is a copy of standard input. Empty means the path.
	Name string
	// Sheet names the sheet of a workbook, or the path of the rows in a JSON document, such
	// as results.samples. Empty: the first sheet, or the longest list.
	Sheet string
	// Columns has entries NAME=KIND, as given to --column: see [ColumnKinds].
	Columns []string
	// Rename has entries OLD=NEW. Columns and Ignore use the old names, everything else the new ones.
	Rename []string
	// RenameReplaces drops a column whose name another gets from Rename. That is otherwise an error.
	RenameReplaces bool
	// Keep lists missing-value markers, such as NA or None, that are ordinary values in this file.
	Keep []string
	// Ignore names columns that are left out.
	Ignore []string
	// Progress, if not nil, is called periodically with the bytes read and the file's size.
	Progress func(read, size int64)

	// RawRows disables the flattening of nested objects, except for scenario, and adds each JSON row verbatim in
	// the column [RawRowColumn].
	RawRows bool

	// AllowMissingColumns allows the options to name columns that the file lacks.
	AllowMissingColumns bool

	// noneIsLevel keeps None as a value in columns with few distinct words, such as None, Partial, Heavy. It is set
	// when there is no space to define the levels.
	noneIsLevel bool
}

// TableFile is a user's table, written by any program: Parquet, CSV and similar formats, an Excel workbook, JSON,
// NDJSON or Arrow IPC. All commands read tables through it, so they interpret a file in the same way.
//
//	f, err := tablefile.OpenTableFile(ctx, path, tablefile.ReadOptions{Columns: c.StringSlice("column")})
//	defer f.Close()
//	for _, note := range f.Notes() { ... }           // for the user, on stderr
//	err := f.Write(ctx, "rows.ndjson", []tablefile.OutputField{
//		{Name: "example", Column: "image", As: tablefile.AsText},
//		{Name: "correct", Column: "correct", As: tablefile.AsBool},
//		{Parent: "scenario", Name: "light", Column: "light", As: tablefile.AsLevel, Levels: []string{"day", "low"}},
//	})
//
// The type of each column is inferred from all of its rows. The original text remains available, and the caller
// chooses with [OutputField.As] whether to read a value as a category or a quantity. Memory use is bounded
// regardless of the file's size.
//
// An invalid file or option yields a [loop.Error] whose field is Name or the flag.
type TableFile struct {
	// Name is the file's display name, Rows its number of rows.
	Name string
	Rows int64
	// Columns are the usable columns, in file order.
	Columns []FileColumn
	// LeftOut lists the dropped columns with reasons: a generated row index, or columns that ReadOptions ignores.
	LeftOut []LeftOut

	*fileStore
	ownsStore bool // whether Close closes the store
	// relation is the name of the view with the raw rows, whose values are not yet converted to the inferred types.
	relation string
	// decimalComma and decimalPoint say which decimal sign the file uses; neither is set if that is unknown.
	decimalComma, decimalPoint bool
	// workbook is set if the rows come from a spreadsheet.
	workbook    bool
	noneIsLevel bool // as in ReadOptions
	// tags are the columns that are derived from lists, one for each tag (distinct item of the lists).
	tags  []FileColumn
	notes []string
	// lineNumbers maps rows to line numbers. It is empty if the rows come from several files.
	lineNumbers lineIndex
	// tables lists the tables in the store that relation reads.
	tables []string
	// missing is the set of missing-value markers, and markerCounts counts them by column and marker. hasRawMarkers is
	// set if the raw tables still contain markers, because DuckDB loaded them directly.
	missing       map[string]bool
	markerCounts  map[string]map[string]int
	hasRawMarkers bool
}

// FileColumn is a column of a [TableFile].
type FileColumn struct {
	Name string
	Kind Kind
	// InferenceNote describes a debatable inference and how to override it, in one sentence; empty if there is none.
	InferenceNote string

	storedType string // the column's type in the relation
	// list is the SQL for the column's list of tags, if it is a list. For a derived tag column, tagOf names the list
	// column and tag is the tag.
	list, tagOf, tag string
	allTags          []string
	columnReader     // the SQL that reads the column's values: see kind.go
}

// OpenTableFile reads a file, or the files that match path as a glob if no file has that name. Several files are
// combined by column name; a column that a file lacks is NULL in its rows. The caller must close the result.
func OpenTableFile(ctx context.Context, path string, options ReadOptions) (*TableFile, error) {
	store, err := newFileStore(ctx, path)
	if err != nil {
		return nil, err
	}
	f, err := store.read(ctx, "file", path, options)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	f.ownsStore = true
	return f, nil
}

// OpenRows opens a table of rows for a space, whose level names are never missing-value markers. The options may name
// columns that the table lacks.
func OpenRows(ctx context.Context, path string, space *loop.Space, options ReadOptions) (*TableFile, error) {
	options.Keep = slices.Clone(options.Keep)
	for _, factor := range space.Factors {
		for _, level := range factor.Levels {
			options.Keep = append(options.Keep, level.Name)
		}
	}

	options.AllowMissingColumns = true
	return OpenTableFile(ctx, path, options)
}

// Close releases the file's resources.
func (f *TableFile) Close() error {
	if !f.ownsStore {
		return nil
	}
	return f.fileStore.Close()
}

// Column finds a column by its exact name, or else ignoring case, or else among the tag columns. It returns nil if
// there is none.
func (f *TableFile) Column(name string) *FileColumn {
	return cmp.Or(
		lists.Find(f.Columns, func(c *FileColumn) bool { return c.Name == name }),
		lists.Find(f.Columns, func(c *FileColumn) bool { return strings.EqualFold(c.Name, name) }),
		lists.Find(f.tags, func(c *FileColumn) bool { return c.Name == name }),
	)
}

// Notes returns sentences for the user about skipped parts of the file and about debatable inferences.
func (f *TableFile) Notes() []string {
	notes := slices.Clone(f.notes)
	for _, c := range f.Columns {
		if c.InferenceNote != "" {
			notes = append(notes, c.Name+": "+c.InferenceNote)
		}
	}
	return notes
}

// notef adds a note for the user.
func (f *TableFile) notef(format string, args ...any) {
	f.notes = append(f.notes, fmt.Sprintf(format, args...))
}

// read loads a file into the named relation and infers the types of its columns.
func (s *fileStore) read(ctx context.Context, relation, path string, options ReadOptions) (*TableFile, error) {
	f := &TableFile{
		Name:         cmp.Or(options.Name, path),
		fileStore:    s,
		relation:     relation,
		missing:      missingMarkers(options),
		markerCounts: make(map[string]map[string]int),
		noneIsLevel:  options.noneIsLevel && !slices.Contains(options.Keep, "None"),
	}

	files, err := tableFiles(ctx, s.conn, path)
	if err != nil {
		return nil, err
	}

	// Each file becomes a table or view of its own, called a part.
	var parts []string
	for i, file := range files {
		part := fmt.Sprintf("%s_part%d", relation, i)
		name := f.Name
		if len(files) > 1 {
			name = file
		}
		if err := f.load(ctx, part, file, name, options); err != nil {
			return nil, f.userError(ctx, name, err)
		}
		parts = append(parts, "FROM "+part)
	}

	if len(files) > 1 {
		f.lineNumbers = lineIndex{}
	}

	// Combine the parts by column name, flatten nested objects into the final relation, and infer its types.
	err = s.exec(ctx, "CREATE VIEW "+relation+"_parts AS "+strings.Join(parts, " UNION ALL BY NAME "))
	if err == nil {
		err = f.flatten(ctx, relation+"_parts", options.RawRows)
	}
	if err == nil {
		err = s.scanRow(ctx, queries.Text("countRows", relation), &f.Rows)
	}
	if err == nil {
		err = f.inferColumns(ctx, options)
	}
	if err != nil {
		return nil, f.userError(ctx, f.Name, err)
	}
	return f, nil
}

// userError turns an error in reading a file into an error for the user.
func (f *TableFile) userError(ctx context.Context, name string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, ok := invalid.As(err); ok || errors.Is(err, os.ErrNotExist) {
		return err
	}
	problem := strings.ReplaceAll(cleanDuckError(err).Error(), f.dir+string(filepath.Separator), "")
	return &loop.Error{Field: name, Problem: problem}
}
