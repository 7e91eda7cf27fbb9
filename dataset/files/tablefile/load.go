package tablefile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"hone/dataset/files/tabletext"
	"hone/internal/invalid"
)

// load reads the file at path into a DuckDB table or view named part. name is the file's name in messages.
//
// f.tables lists the tables that are created, but not the view on a Parquet file. f.hasRawMarkers is set for the
// formats whose missing-value markers, such as NA, are loaded as they are, and must be replaced later.
func (f *TableFile) load(ctx context.Context, part, path, name string, options ReadOptions) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size() == 0 {
		return invalid.Errorf(name, "the file is empty")
	}

	var onProgress func(int64)
	if options.Progress != nil {
		onProgress = func(read int64) { options.Progress(read, info.Size()) }
	}
	source, err := openDecompressed(path, onProgress)
	if err != nil {
		return err
	}
	defer source.Close()

	// The first bytes tell the format.
	head := make([]byte, 1<<10)
	n, err := io.ReadFull(source, head)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("read %s: %w", name, err)
	}

	head = head[:n]
	format, err := formatOf(name, head)
	if err != nil {
		return err
	}

	contents := io.MultiReader(bytes.NewReader(head), source)
	switch format {
	case formatParquet:
		f.hasRawMarkers = true
		link, err := f.link(path, part+".parquet")
		if err != nil {
			return err
		}
		err = f.exec(ctx, queries.Text("createFromParquet", part, link))
		if err != nil {
			return fmt.Errorf("cannot be read as Parquet: %w", cleanDuckError(err))
		}
		return nil
	case formatArrowFile, formatArrowStream:
		if _, err := source.file.Seek(0, io.SeekStart); err != nil { // back over the bytes of head
			return err
		}
		records, err := arrowBatches(ctx, source.file, format)
		if err != nil {
			return fmt.Errorf("not an Arrow IPC file: %w", err)
		}
		f.tables = append(f.tables, part)
		f.hasRawMarkers = true
		return records.createTable(ctx, f.conn, part)
	case formatJSON:
		return f.loadJSON(ctx, part, name, contents, options)
	case formatWorkbook:
		return f.loadArchive(ctx, part, path, name, options)
	}

	// Any other file is delimited text.
	lines, err := tabletext.NewLines(name, tabletext.NewText(contents))
	if err != nil {
		return err
	}

	// Semicolons are the usual delimiter where the comma is the decimal sign.
	f.decimalComma = f.decimalComma || lines.Delimiter() == ';'
	return f.loadLines(ctx, part, name, lines, false /* ragged */)
}

// loadLines creates a table from the lines of source. A grid finds the header and the rows among them. ragged is set if
// lines may be shorter than the header, as in a spreadsheet.
func (f *TableFile) loadLines(ctx context.Context, part, name string, source tabletext.LineReader, ragged bool) error {
	g, err := tabletext.NewGrid(name, source, ragged)
	if err != nil {
		return err
	}

	f.tables = append(f.tables, part)
	next := func() (tabletext.Line, error) {
		r, err := g.Next()
		if err == nil {
			f.lineNumbers.add(r.Number)
		}
		return r, err
	}
	if err := f.textBatches(ctx, g.Names, next).createTable(ctx, f.conn, part); err != nil {
		return err
	}

	f.notes = append(f.notes, g.Notes()...)
	return nil
}
