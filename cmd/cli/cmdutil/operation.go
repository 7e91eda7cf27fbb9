package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/internal/humanize"
)

// OperationProgress shows the progress of a long-running operation on the server.
type OperationProgress struct {
	cmd         *cli.Command
	bar         *ProgressBar
	last        api.Operation
	lastPrinted time.Time

	// mu guards the fields below: the client may retry other requests concurrently.
	mu sync.Mutex
	// failure is what a server has reported since the operation last started, and reported is the last one shown.
	failure, reported string
}

// OperationClient returns a retrying client that shows the progress of its operations. The caller must close the
// progress display.
func OperationClient(cmd *cli.Command) (*api.Client, *OperationProgress) {
	client := RetryingClient(cmd)
	o := &OperationProgress{cmd: cmd, lastPrinted: time.Now()}
	client.Working = o.update

	warn := client.Waiting
	client.Waiting = func(err error) {
		o.noteFailure(err)
		warn(err)
	}
	return client, o
}

// noteFailure remembers a failure that the server has reported. One without a response belongs to a restart.
func (o *OperationProgress) noteFailure(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.failure = ""
	if problem, ok := errors.AsType[*api.Problem](err); ok && !problem.Unreached {
		o.failure = problem.Detail
	}
}

// explainRestart says why an operation starts again. It does not repeat a cause, such as an outage of the store.
func (o *OperationProgress) explainRestart() {
	o.mu.Lock()
	defer o.mu.Unlock()

	switch {
	case o.failure == "":
		Notef(o.cmd, "The server restarted or the leader changed: the operation starts again, and nothing is lost.")
	case o.failure != o.reported:
		Notef(o.cmd, "The operation starts again, and nothing is lost. The server said: %s.", o.failure)
	}
	o.reported = o.failure
	o.failure = ""
}

// update shows the operation's latest state: a bar if its total (op.Of) is known, and otherwise periodic counts.
func (o *OperationProgress) update(op api.Operation) {
	if o.last.ID != "" && !op.Began.Equal(o.last.Began) {
		o.Stop()
		o.explainRestart()
	}

	o.last = op
	switch {
	case op.Of > 0:
		if o.bar == nil {
			o.bar = NewProgressBar(o.cmd.ErrWriter, "samples done", op.Of)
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
		fmt.Fprintln(o.cmd.ErrWriter, humanize.Thousands(op.Done), unit)
	}
}

// Stop removes the current progress bar.
func (o *OperationProgress) Stop() {
	if o.bar != nil {
		o.bar.Close()
		o.bar = nil
	}
}

// Close stops the display. If ctx has ended, it tells the user that the operation continues on the server.
func (o *OperationProgress) Close(ctx context.Context) {
	o.Stop()
	if ctx.Err() != nil {
		Notef(o.cmd,
			"Interrupted. The operation continues on the server: hone operation list shows its progress, and the same command reattaches to it.")
		Notef(o.cmd, "If the leader fails first, the operation stops: repeat the command unless it is listed as done.")
	}
}
