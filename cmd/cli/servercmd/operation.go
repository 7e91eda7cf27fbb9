package servercmd

import (
	"cmp"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
)

// OperationCommand returns `hone operation`.
func OperationCommand() *cli.Command {
	return &cli.Command{
		Name:  "operation",
		Usage: "list long-running operations",
		Commands: []*cli.Command{{
			Name:  "list",
			Usage: "list running and recently finished operations, such as imports, deletions and garbage collection",
			Description: `Operations continue on the server if the command is interrupted or loses its connection. Run the
same command again to reattach, unless it is a deletion.

Example:
   hone operation list`,
			Action: cmdutil.QueryList((*api.Client).Operations, func(w io.Writer, list []api.Operation) {
				writeOperations(w, list, time.Now())
			}),
		}},
	}
}

func writeOperations(w io.Writer, operations []api.Operation, now time.Time) {
	cmdutil.WriteList(w, []string{"OPERATION", "DATASET", "STATE", "DONE", "TOOK", "PROBLEM"},
		operations, func(o api.Operation) []string {
			end := now
			if o.Ended != nil {
				end = *o.Ended
			}
			took := end.Sub(o.Began).Round(time.Second)

			done := humanize.Thousands(o.Done)
			if o.Of > 0 {
				done += " of " + humanize.Thousands(o.Of)
			}

			problem := ""
			if o.Problem != nil {
				problem = o.Problem.Detail
			}
			return []string{cmp.Or(o.Request, o.Kind), o.Dataset, o.State, done, took.String(), problem}
		})
}
