package tablefile

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// loadJSON loads a JSON array of objects, a sequence of objects, or a single object that contains a table, as pandas
// and MLflow write it. part is the name of the DuckDB table to create, and name the file's name in messages.
func (f *TableFile) loadJSON(ctx context.Context, part, name string, in io.Reader, options ReadOptions) error {
	keepRaw := options.RawRows
	text := bufio.NewReaderSize(tabletext.NewText(in), 64<<10)

	// Peek at the first byte that is not a space.
	start := byte(' ')
	for strings.IndexByte(" \t\n", start) >= 0 {
		b, err := text.ReadByte()
		if errors.Is(err, io.EOF) {
			return invalid.Errorf(name, "the file is empty")
		}
		if err != nil {
			return err
		}
		start = b
	}

	if err := text.UnreadByte(); err != nil {
		return err
	}
	if start != '{' {
		return f.loadObjects(ctx, part, name, text, keepRaw)
	}

	// Several objects are rows; a single object may contain a whole table. consumed keeps the bytes that the decoder
	// reads, so that they can be read again as rows.
	var consumed bytes.Buffer
	values := json.NewDecoder(ValidJSON(io.TeeReader(text, &consumed)))
	var first json.RawMessage
	if err := values.Decode(&first); err != nil || values.More() {
		return f.loadObjects(ctx, part, name, io.MultiReader(&consumed, text), keepRaw)
	}

	// The file is a single object. If it contains no table, it is itself the only row.
	table, note, err := tabletext.FindTable(first, name, options.Sheet)
	if err != nil {
		return err
	}
	if note != "" {
		f.notes = append(f.notes, note)
	}
	if table == nil {
		return f.loadObjects(ctx, part, name, &consumed, keepRaw)
	}
	if table.Objects != nil {
		return f.loadObjects(ctx, part, name, bytes.NewReader(table.Objects), keepRaw)
	}

	// The table consists of names and cells, so load it like the lines of a CSV file.
	f.tables = append(f.tables, part)
	row := 0
	nextLine := func() (tabletext.Line, error) {
		if row == len(table.Rows) {
			return tabletext.Line{}, io.EOF
		}
		row++
		return tabletext.Line{Cells: lists.Map(table.Rows[row-1], tabletext.CellOf), Number: row}, nil
	}
	return f.textBatches(ctx, tabletext.UniqueNames(table.Names), nextLine).createTable(ctx, f.conn, part)
}

// RawRowColumn is the column that holds a row of JSON as it was written.
const RawRowColumn = "_row"

// internalErrorParts matches the parts of a DuckDB error that mean nothing to the user, such as the temporary file's
// name.
var internalErrorParts = regexp.MustCompile(`Invalid Input Error: | in file "[^"]*"`)

// loadObjects loads JSON objects with DuckDB, inferring their fields from all rows. keepRaw adds [RawRowColumn].
func (f *TableFile) loadObjects(ctx context.Context, part, name string, in io.Reader, keepRaw bool) error {
	// DuckDB reads the objects twice, for their structure and for their values, so it needs them in a file.
	copied := filepath.Join(f.dir, part+".json")
	out, err := os.Create(copied)
	if err != nil {
		return err
	}

	_, err = io.Copy(out, in)
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}

	var structure *string
	if err := f.scanRow(ctx, queries.Text("jsonStructure", copied), &structure); err != nil {
		return invalid.Errorf(name, "cannot be read as JSON: %s",
			internalErrorParts.ReplaceAllString(cleanDuckError(err).Error(), ""))
	}
	if structure == nil {
		return invalid.Errorf(name, "the file has no rows")
	}
	if !strings.HasPrefix(*structure, "{") {
		return invalid.Errorf(name, "the rows are not JSON objects, so the columns have no names").
			WithRemedy("with pandas, write df.to_json(..., orient=\"records\", lines=True)")
	}

	fields := structureFields(jsontext.Value(*structure))
	if first, second, clash := fields.caseClash(); clash { // DuckDB would give both columns the values of one
		return invalid.Errorf(name, "the keys %q and %q differ only in case", first, second).
			WithRemedy("spell them alike, or rename one")
	}

	var otherColumns string
	if keepRaw {
		otherColumns = "json::VARCHAR AS " + ident(RawRowColumn) + ", "
	}
	if at := slices.Index(fields.keys(), ""); at >= 0 { // such as the index of pandas, after a conversion from CSV
		otherColumns += "json ->> '/' AS " + ident(tabletext.UniqueNames(fields.keys())[at]) + ", "
		fields = slices.Delete(fields, at, at+1)
	}
	if len(fields) == 0 {
		return invalid.Errorf(name, "the rows have no keys, so the columns have no names")
	}

	f.tables = append(f.tables, part)
	f.hasRawMarkers = true // missing-value markers, such as NA, are still in the table
	err = f.exec(ctx, queries.Text("createFromJSON", part, otherColumns, fields.structure(), copied))
	return errors.Join(err, os.Remove(copied))
}
