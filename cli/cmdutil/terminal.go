package cmdutil

import (
	"context"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/dataio/importing"
)

// Terminal shows the progress of the packages under runner on a command's standard error.
type Terminal struct{ Command *cli.Context }

// Notef prints a line.
func (t Terminal) Notef(format string, args ...any) { Notef(t.Command, format, args...) }

// Progress starts a [ProgressBar].
func (t Terminal) Progress(label string, total int64) (set func(done int64), stop func()) {
	bar := NewProgressBar(t.Command.App.ErrWriter, label, total)
	return bar.Set, bar.Close
}

// Import sends a dataset to the command's server with [RunImport].
func (t Terminal) Import(dataset string, options api.Import, source *importing.Source) (*importing.Result, error) {
	client, progress := OperationClient(t.Command)
	job, err := importing.Begin(t.Command.Context, client, dataset, options)
	if err != nil {
		return nil, err
	}
	return RunImport(t.Command, job, source, progress)
}

// UseServer points the command's clients at a server, and ends their requests with ctx.
func (t Terminal) UseServer(ctx context.Context, serverURL string) error {
	t.Command.Context = ctx
	return t.Command.Set("server", serverURL)
}
