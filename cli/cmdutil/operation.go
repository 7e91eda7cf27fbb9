package cmdutil

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/humanize"
)

// OperationProgress shows the progress of a long-running operation on the server.
type OperationProgress struct {
	c           *cli.Context
	bar         *ProgressBar
	last        api.Operation
	lastPrinted time.Time
}

// OperationClient returns a retrying client that shows the progress of its operations. The caller must close the
// progress display.
func OperationClient(c *cli.Context) (*api.Client, *OperationProgress) {
	client := RetryingClient(c)
	o := &OperationProgress{c: c, lastPrinted: time.Now()}
	client.Working = o.update
	return client, o
}

// update shows the operation's latest state: a bar if its total (op.Of) is known, and otherwise periodic counts.
func (o *OperationProgress) update(op api.Operation) {
	if o.last.ID != "" && !op.Began.Equal(o.last.Began) {
		o.Stop()
		Notef(o.c, "The server restarted or the leader changed: the operation starts again, and nothing is lost.")
	}

	o.last = op
	switch {
	case op.Of > 0:
		if o.bar == nil {
			o.bar = NewProgressBar(o.c.App.ErrWriter, "samples done", op.Of)
		}
		o.bar.Set(op.Done)
	case op.Done > 0 && time.Since(o.lastPrinted) >= PlainProgressInterval:
		o.lastPrinted = time.Now()
		unit := "queries done"
		switch op.Request {
		case "":
			unit = "objects scanned"
		case "withdraw-assets":
			unit = "samples withdrawn"
		}
		fmt.Fprintln(o.c.App.ErrWriter, humanize.Thousands(op.Done), unit)
	}
}

// Stop removes the current progress bar.
func (o *OperationProgress) Stop() {
	if o.bar != nil {
		o.bar.Close()
		o.bar = nil
	}
}

// Close stops the display. After an interrupt, it tells the user that the operation continues on the server.
func (o *OperationProgress) Close() {
	o.Stop()
	if o.c.Context.Err() != nil {
		Notef(o.c,
			"Interrupted. The operation continues on the server: hone operation list shows its progress, and the same command reattaches to it.")
		Notef(o.c, "If the leader fails first, the operation stops: repeat the command unless it is listed as done.")
	}
}
