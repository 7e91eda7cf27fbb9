//go:build duckdb_arrow && cgo

package tablefile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"hone/internal/invalid"
)

// load creates a table or view for one file.
func (f *TableFile) load(ctx context.Context, part, path, name string, r ReadOptions) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size() == 0 {
		return invalid.Errorf(name, "the file is empty")
	}

	var onProgress func(int64)
	if r.Progress != nil {
		onProgress = func(read int64) { r.Progress(read, info.Size()) }
	}
	source, err := openDecompressed(path, onProgress)
	if err != nil {
		return err
	}
	defer source.Close()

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

	all := io.MultiReader(strings.NewReader(string(head)), source)
	switch format {
	case formatParquet:
		f.hasRawMarkers = true
		link, err := f.store.link(path, part+".parquet")
		if err != nil {
			return err
		}
		_, err = f.store.conn.ExecContext(ctx, queries.Text("createFromParquet", part, link))
		if err != nil {
			return fmt.Errorf("cannot be read as Parquet: %w", cleanDuckError(err))
		}
		return nil
	case formatArrowFile, formatArrowStream:
		if _, err := source.file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		b, err := arrowBatches(ctx, source.file, format)
		if err != nil {
			return fmt.Errorf("not an Arrow IPC file: %w", err)
		}
		f.tables = append(f.tables, part)
		f.hasRawMarkers = true
		return b.createTable(ctx, f.store.conn, part)
	case formatJSON:
		return f.loadJSON(ctx, part, name, all, r)
	case formatWorkbook:
		return f.loadWorkbook(ctx, part, path, name, r.Sheet)
	}

	text := newCleanText(all)
	lines, err := newTextLines(name, text)
	if err != nil {
		return err
	}

	f.decimalComma = f.decimalComma || lines.csv.Comma == ';'
	if err := f.loadLines(ctx, part, name, lines, false); err != nil {
		return err
	}
	if text.windows1252 {
		f.notes = append(f.notes, name+" is not UTF-8; it is decoded as Windows-1252 (Latin-1).")
	}
	return nil
}

// loadLines creates a table from the rows found in lines.
func (f *TableFile) loadLines(ctx context.Context, part, name string, source lineReader, ragged bool) error {
	g, err := newGrid(name, source, ragged)
	if err != nil {
		return err
	}

	f.tables = append(f.tables, part)
	next := func() (line, error) {
		r, err := g.next()
		if err == nil {
			f.lineNumbers.add(r.number)
		}
		return r, err
	}
	if err := f.textBatches(ctx, g.names, next).createTable(ctx, f.store.conn, part); err != nil {
		return err
	}

	g.noteSkipped()
	f.notes = append(f.notes, g.notes...)
	return nil
}
