package sqlcmd

import (
	"context"
	"io"
	"os"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/server/sqlconsole"
)

// StreamFormats are the additional --output formats of hone sql, which print all rows, with their content types.
var StreamFormats = map[string]string{"csv": api.CSV, "ndjson": api.NDJSON, "arrow": api.Arrow, "parquet": api.Parquet}

// Command returns `hone sql`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "sql",
		Usage:     "query outcomes and samples with SQL",
		ArgsUsage: "[QUERY|-]",
		Description: `Each space is a schema with tables such as outcomes and samples, which have one column per factor.
Queries are read-only. judged has the outcomes that reports and forecasts use for each campaign:
failed marks the failures, and age 0 is the newest model.

A table has at most 10,000 rows. --output json, yaml, csv, ndjson, parquet and arrow (an IPC stream)
print all rows. On a terminal, hone sql without a query starts an interactive shell.

Example:
   hone sql "select light, count(*) n, avg(correct::int) accuracy from shapes.outcomes group by light order by accuracy"
   hone sql "select light, avg(failed::int) from shapes.judged where campaign = 'loop' and age = 0 and source = 'target' group by light"`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			// Without a query, and with a user at a terminal, start the shell.
			in, ok := cmd.Reader.(*os.File)
			if ok && cmd.NArg() == 0 && cmd.String("output") == cmdutil.OutputTable &&
				cmdutil.IsTerminal(in) && cmdutil.IsTerminal(cmd.Writer) {
				return sqlInteractively(ctx, cmd, in)
			}

			args, err := cmdutil.Arguments(cmd, "QUERY")
			if err != nil {
				return err
			}

			query := args[0]
			if query == "-" {
				text, err := cmdutil.ReadDocument(cmd, "-")
				if err != nil {
					return err
				}
				query = string(text)
			}

			if format := StreamFormats[cmd.String("output")]; format != "" {
				return export(ctx, cmd, query, format)
			}

			result, err := cmdutil.NewClient(cmd).SQL(ctx, query, 0)
			if err != nil {
				return err
			}

			if cmdutil.IsForProgram(cmd) {
				return showObjects(ctx, cmd, query, &result)
			}

			if result.Truncated {
				cmdutil.Notef(cmd,
					"hone: there are more rows than these %d: aggregate, or get all by --output csv, ndjson, parquet or arrow",
					len(result.Rows))
			}
			writeResult(cmd.Writer, &result)
			cmdutil.Notef(cmd, "%s, as of the server's change number %d",
				cmdutil.CountNoun(len(result.Rows), "row"), result.Sequence)
			return nil
		},
	}
}

func writeResult(w io.Writer, t *api.Table) {
	cmdutil.WriteList(w, t.Columns, t.Rows, func(values []any) []string {
		cells := make([]string, len(t.Columns))
		copy(cells, lists.Map(values, sqlconsole.Format))
		return cells
	})
}
