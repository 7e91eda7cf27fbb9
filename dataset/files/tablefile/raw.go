package tablefile

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/andybalholm/crlf"
	"github.com/xuri/excelize/v2"

	"hone/dataset/files/tabletext"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usertext"
)

// This file gives access to files whose layout the caller interprets, such as a matrix without a header.

// OpenText opens a file that may be compressed, and reads it as UTF-8 with "\n" line endings.
func OpenText(path string) (io.ReadCloser, error) { return openAs(path, usertext.NewReader) }

// OpenLog is [OpenText] for a text that may be the output of a program, in which a stray byte does no harm.
func OpenLog(path string) (io.ReadCloser, error) { return openAs(path, usertext.Unchecked) }

func openAs(path string, decode func(io.Reader) io.Reader) (io.ReadCloser, error) {
	source, err := openDecompressed(path, nil)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{crlf.NewReader(decode(source)), source}, nil
}

// ValidJSON replaces NaN and Infinity, which Python writes into JSON, with empty strings.
func ValidJSON(text io.Reader) io.Reader { return tabletext.ValidJSON(text) }

// SplitText returns the cells of all lines of a delimited text.
func SplitText(text string) (rows [][]string, _ error) {
	lines, err := tabletext.NewLines("", strings.NewReader(text))
	for err == nil {
		var next tabletext.Line
		next, err = lines.Next()
		rows = append(rows, slices.Clone(next.Cells))
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return rows, nil
}

// SplitSheet returns the cells of a small workbook's sheet, or of its first if sheet is empty.
func SplitSheet(workbook []byte, sheet string) ([][]string, error) {
	options := excelize.Options{RawCellValue: true, UnzipSizeLimit: 256 << 20}
	book, err := excelize.OpenReader(bytes.NewReader(workbook), options)
	if err != nil {
		return nil, err
	}
	defer book.Close()
	return book.GetRows(cmp.Or(sheet, book.GetSheetName(0)), options)
}

// Cells returns the names of the columns, and then each row as text. Numbers are in the plain notation, and a missing
// value is "". An empty string that [ReadOptions].Keep has kept is "NaN", which it stands for in JSON.
func (f *TableFile) Cells(ctx context.Context) ([][]string, error) {
	texts := lists.Map(f.Columns, func(c FileColumn) string {
		if c.Kind == KindNumber {
			return "coalesce((" + c.sql + ")::VARCHAR, " + c.text + ")"
		}
		return "(" + c.text + ")::VARCHAR"
	})
	rows, err := f.conn.QueryContext(ctx, queries.Text("cells", humanize.List(texts), f.relation))
	if err != nil {
		return nil, f.userError(ctx, f.Name, err)
	}
	defer rows.Close()

	values := make([]sql.NullString, len(texts))
	targets := lists.Tabulate(len(values), func(i int) any { return &values[i] })
	cells := [][]string{f.names()}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		cells = append(cells, lists.Map(values, func(value sql.NullString) string {
			if !value.Valid {
				return ""
			}
			return cmp.Or(value.String, "NaN")
		}))
	}
	return cells, rows.Err()
}

// JSONRows returns each row as a JSON object. Unlike Cells, it keeps the structure of lists.
func (f *TableFile) JSONRows(ctx context.Context) (objects []string, _ error) {
	rows, err := f.conn.QueryContext(ctx, queries.Text("jsonRows", f.relation))
	if err != nil {
		return nil, f.userError(ctx, f.Name, err)
	}
	defer rows.Close()

	for rows.Next() {
		var object []byte
		if err := rows.Scan(&object); err != nil {
			return nil, err
		}
		object, _ = io.ReadAll(ValidJSON(bytes.NewReader(object))) // reading from memory cannot fail
		objects = append(objects, string(object))
	}
	return objects, rows.Err()
}
