package fleetcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/sqlfile"
	"hone/loop"
)

// shownWorker is a worker with its holds, most recent first.
type shownWorker struct {
	api.FleetWorker
	Holds []shownHold `json:"holds,omitempty"`
}

// shownHold is a period in which a worker was held. Doubtful counts the samples that the worker produced while it
// was already suspect.
type shownHold struct {
	Since     string      `json:"since"`
	Until     string      `json:"until,omitempty"`
	Generator string      `json:"generator,omitempty"`
	Why       string      `json:"why,omitempty"`
	Doubtful  json.Number `json:"doubtful"`
}

// findWorker fetches a worker that is connected or lost, or has been held.
func findWorker(ctx context.Context, client *api.Client, name string) (worker shownWorker, err error) {
	worker.FleetWorker, err = client.Worker(ctx, name)
	unknown := errors.Is(err, loop.ErrNotFound)
	if unknown {
		worker.Worker = api.Worker{Name: name, Generators: []string{}}
	} else if err != nil {
		return worker, err
	}

	table, err := client.OwnSQL(ctx, queries.Text("holds", name), 0)
	if err != nil {
		return worker, err
	}
	worker.Holds, err = sqlfile.Decode[shownHold](table.Columns, table.Rows)
	if err != nil {
		return worker, err
	}

	if unknown && len(worker.Holds) == 0 {
		return worker, fmt.Errorf("no worker %q is connected: %w", name, loop.ErrNotFound)
	}
	return worker, nil
}

// writeHolds lists a worker's holds, and shows how to find the suspect samples that it produced before them.
func writeHolds(w io.Writer, worker shownWorker) {
	if len(worker.Holds) == 0 {
		return
	}

	fmt.Fprintln(w)
	cmdutil.WriteList(w, []string{"HELD SINCE", "UNTIL", "GENERATOR", "DOUBTFUL", "WHY"},
		worker.Holds, func(h shownHold) []string {
			return []string{humanize.UTC(h.Since), humanize.UTC(h.Until), h.Generator, h.Doubtful.String(), h.Why}
		})

	if slices.ContainsFunc(worker.Holds, func(h shownHold) bool { return h.Doubtful != "0" }) {
		fmt.Fprintf(w, "\nDoubtful samples passed the gates while the worker was already suspect. To list them:\n"+
			"   hone sql \"SELECT campaign, digest FROM doubtful WHERE worker = '%s'\"\n",
			humanize.Printable(worker.Name))
	}
}
