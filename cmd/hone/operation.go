package main

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/humanize"
)

func operationCommand() *cli.Command {
	return &cli.Command{
		Name:  "operation",
		Usage: "list long-running operations",
		Subcommands: []*cli.Command{{
			Name:  "list",
			Usage: "list running and recently finished publish, import and garbage collection operations",
			Description: `Operations continue on the server if the command is interrupted or loses its connection. Run the
same command again to reattach.

Example:
   hone operation list`,
			Action: func(c *cli.Context) error {
				if _, err := arguments(c); err != nil {
					return err
				}
				operations, err := client(c).Operations(c.Context)
				if err != nil {
					return err
				}
				return show(c, orEmpty(operations), func(w io.Writer) { writeOperations(w, operations, time.Now()) })
			},
		}},
	}
}

func writeOperations(w io.Writer, operations []api.Operation, now time.Time) {
	rows := make([][]string, len(operations))
	for i := range operations {
		o := &operations[i]
		end, done := now, humanize.Thousands(o.Done)
		if o.Ended != nil {
			end = *o.Ended
		}
		if o.Of > 0 {
			done += " of " + humanize.Thousands(o.Of)
		}
		problem := ""
		if o.Problem != nil {
			problem = o.Problem.Detail
		}
		rows[i] = []string{o.Kind, o.Dataset, o.State, done, end.Sub(o.Began).Round(time.Second).String(), humanize.Printable(problem)}
	}
	grid(w, []string{"OPERATION", "DATASET", "STATE", "DONE", "TOOK", "PROBLEM"}, rows)
}

// operationProgress shows the progress of a long-running operation on the server.
type operationProgress struct {
	c    *cli.Context
	bar  *progressBar
	last api.Operation
	told time.Time
}

// operationClient returns a retrying client that shows the progress of its operations. The caller must close the
// progress display.
func operationClient(c *cli.Context) (*api.Client, *operationProgress) {
	client, o := retryingClient(c), &operationProgress{c: c, told: time.Now()}
	client.Working = o.at
	return client, o
}

func (o *operationProgress) at(now api.Operation) {
	if o.last.ID != "" && !now.Began.Equal(o.last.Began) {
		o.stop()
		fmt.Fprintln(o.c.App.ErrWriter, "The server restarted or the leader changed: the operation starts again, and nothing is lost.")
	}
	o.last = now
	switch {
	case now.Of > 0:
		if o.bar == nil {
			o.bar = newProgressBar(o.c.App.ErrWriter, "samples done", now.Of)
		}
		o.bar.at(now.Done)
	case now.Done > 0 && time.Since(o.told) >= plainEvery:
		o.told = time.Now()
		fmt.Fprintf(o.c.App.ErrWriter, "%s objects scanned\n", humanize.Thousands(now.Done))
	}
}

func (o *operationProgress) stop() {
	if o.bar != nil {
		o.bar.close()
		o.bar = nil
	}
}

// close stops the display. After an interrupt, it tells the user that the operation continues on the server.
func (o *operationProgress) close() {
	o.stop()
	if o.c.Context.Err() != nil {
		fmt.Fprintln(o.c.App.ErrWriter, "Interrupted. The operation continues on the server: hone operation list shows its progress, and the same command reattaches to it.")
	}
}
