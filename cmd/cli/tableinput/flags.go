package tableinput

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
)

// ReadFlags returns the flags that control how a table file is parsed. Every command that reads a table has
// them.
func ReadFlags() []cli.Flag {
	return []cli.Flag{
		flags.Strings("column", "set a column's kind, as `NAME=KIND`: "+tablefile.ColumnKinds+"; repeatable"),
		flags.Strings("rename", "rename a column, as `OLD=NEW`: 'SNR (dB)=snr' maps it to the factor snr; repeatable"),
		flags.OptionalString("sheet", "the `NAME` of a workbook's sheet, or the path of the rows in a JSON document",
			"the first sheet, or the longest list"),
		flags.String("keep",
			"treat these comma-separated `WORDS` as values; by default NA, None, - and similar words mean missing"),
	}
}

// Formats lists the supported table formats, for help texts.
const Formats = "Parquet, CSV or similar, an Excel workbook, NDJSON, JSON or Arrow IPC"

// ReadOptions returns the table parsing options from the flags, and a function that closes the progress bar shown for
// large files.
func ReadOptions(cmd *cli.Command) (options tablefile.ReadOptions, closeBar func()) {
	var bar *cmdutil.ProgressBar
	options = tablefile.ReadOptions{
		Sheet:   cmd.String("sheet"),
		Columns: cmd.StringSlice("column"),
		Rename:  cmd.StringSlice("rename"),
		Keep:    cmdutil.SplitList(cmd.String("keep")),
		Progress: func(read, size int64) {
			if bar == nil && size >= largeFileBytes {
				bar = cmdutil.NewProgressBar(cmd.ErrWriter, "MB read", size>>20)
			}
			if bar != nil {
				bar.Set(read >> 20)
			}
		},
	}

	return options, func() {
		if bar != nil {
			bar.Close()
		}
	}
}

// largeFileBytes is the file size in bytes from which reading shows a progress bar.
const largeFileBytes = 16 << 20

// PrintNotes prints the reader's notes about how it parsed a table.
func PrintNotes(w io.Writer, f *tablefile.TableFile) {
	cmdutil.WriteLines(w, f.Notes())
}

// largeTableRows is the row count from which encoding and searching a table is slow.
const largeTableRows = 300_000

// AnnounceStep prints the current processing step if the table is large.
func AnnounceStep(w io.Writer, rows int, step string) {
	if rows >= largeTableRows {
		fmt.Fprintf(w, "%s rows: %s\n", humanize.Thousands(rows), step)
	}
}
