package sqlcmd

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
)

// export prints all rows of a query, which the server encodes in a format. The first rows of CSV, NDJSON or Arrow look
// like a whole result, so after a failure a file is emptied, and a pipe gets a line that no reader takes for a row.
func export(ctx context.Context, cmd *cli.Command, query, format string) error {
	rows, err := cmdutil.NewClient(cmd).SQLRows(ctx, query, 0, format)
	if err != nil {
		return err
	}
	defer rows.Close()

	undo := markEnd(cmd.Writer)
	_, err = io.Copy(cmd.Writer, rows)
	if err == nil {
		return nil
	}

	if !undo() && !cmdutil.IsTerminal(cmd.Writer) {
		fmt.Fprintf(cmd.Writer, "%s%q\n", api.FailureMarker, err.Error())
	}
	return fmt.Errorf("the result is incomplete: %w", err)
}

// markEnd returns a function that removes what has been written to w since, and reports whether that was possible.
func markEnd(w io.Writer) (undo func() bool) {
	impossible := func() bool { return false }
	file, isFile := w.(*os.File)
	if !isFile {
		return impossible
	}
	before, err := file.Stat()
	if err != nil || !before.Mode().IsRegular() {
		return impossible
	}

	return func() bool {
		_, err := file.Seek(before.Size(), io.SeekStart) // standard error may go to the same file
		return err == nil && file.Truncate(before.Size()) == nil
	}
}
