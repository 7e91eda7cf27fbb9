package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hone/internal/humanize"
	"hone/internal/tablefile"
)

// readingFlags returns the flags that control how a table file is parsed. Every command that reads a table has
// them.
func readingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "column", Usage: "set a column's kind, as `NAME=KIND`: " + tablefile.ColumnKinds + "; repeatable"},
		&cli.StringSliceFlag{Name: "rename", Usage: "rename a column, as `OLD=NEW`: 'SNR (dB)=snr' maps it to the factor snr; repeatable"},
		&cli.StringFlag{Name: "sheet", Usage: "the `NAME` of a workbook's sheet, or the path of the rows in a JSON document", DefaultText: "the first sheet, or the longest list"},
		&cli.StringFlag{Name: "keep", Usage: "treat these comma-separated `WORDS` as values; by default NA, None, - and similar words mean missing"},
	}
}

// tableFormats lists the supported table formats, for help texts.
const tableFormats = "Parquet, CSV or similar, an Excel workbook, NDJSON, JSON or Arrow IPC"

// reading returns the table parsing options from the flags, and a function that closes the progress bar shown for
// large files.
func reading(c *cli.Context) (r tablefile.Reading, close func()) {
	var bar *progressBar
	return tablefile.Reading{Sheet: c.String("sheet"), Columns: c.StringSlice("column"), Rename: c.StringSlice("rename"), Keep: split(c.String("keep")),
			Progress: func(read, size int64) {
				if bar == nil && size >= longFile {
					bar = newProgressBar(c.App.ErrWriter, "MB read", size>>20)
				}
				if bar != nil {
					bar.at(read >> 20)
				}
			}}, func() {
			if bar != nil {
				bar.close()
			}
		}
}

// longFile is the file size in bytes from which reading shows a progress bar.
const longFile = 16 << 20

// printNotes prints the reader's notes about how it parsed a table.
func printNotes(w io.Writer, f *tablefile.TableFile) {
	for _, note := range f.Notes() {
		fmt.Fprintln(w, humanize.Printable(note))
	}
}

// longTable is the row count from which encoding and searching a table is slow.
const longTable = 300_000

// announceStep prints the current processing step if the table is large.
func announceStep(w io.Writer, rows int, what string) {
	if rows >= longTable {
		fmt.Fprintf(w, "%s rows: %s\n", humanize.Thousands(int64(rows)), what)
	}
}
