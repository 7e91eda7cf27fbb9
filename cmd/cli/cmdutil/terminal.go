package cmdutil

import (
	"context"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/dataset/files/importing"
)

// Terminal shows the progress of the packages under runner on a command's standard error.
type Terminal struct {
	cmd *cli.Command
	ctx context.Context
}

// NewTerminal returns a command's terminal, whose imports end with ctx.
func NewTerminal(ctx context.Context, cmd *cli.Command) *Terminal {
	return &Terminal{cmd: cmd, ctx: ctx}
}

// Notef prints a line.
func (t *Terminal) Notef(format string, args ...any) { Notef(t.cmd, format, args...) }

// Progress starts a [ProgressBar].
func (t *Terminal) Progress(label string, total int64) (set func(done int64), stop func()) {
	bar := NewProgressBar(t.cmd.ErrWriter, label, total)
	return bar.Set, bar.Close
}

// Import sends a dataset to the command's server with [RunImport].
func (t *Terminal) Import(dataset string, options api.Import, source *importing.Source) (*importing.Result, error) {
	client, progress := OperationClient(t.cmd)
	job, err := importing.Begin(t.ctx, client, dataset, options)
	if err != nil {
		return nil, err
	}
	return RunImport(t.ctx, t.cmd, job, source, progress)
}

// UseServer points the command's clients at a run's server. ctx is the run's context, and replaces the terminal's.
func (t *Terminal) UseServer(ctx context.Context, serverURL string) error {
	t.ctx = ctx
	return t.cmd.Set("server", serverURL)
}

// Context returns the context for requests to the command's server. After [Terminal.UseServer], it ends when the run
// fails.
func (t *Terminal) Context() context.Context { return t.ctx }
