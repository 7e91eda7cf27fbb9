package cmdutil

import (
	"context"

	"github.com/urfave/cli/v3"

	"hone/dataset/files/importing"
	"hone/internal/humanize"
)

// RunImport runs an import and shows its two phases, one at a time: uploadBar while samples are read and sent, and then
// serverProgress while the server packs them. A retry returns to the first phase, with a new uploadBar.
func RunImport(
	ctx context.Context, cmd *cli.Command,
	job *importing.Import, source *importing.Source, serverProgress *OperationProgress,
) (*importing.Result, error) {
	var uploadBar *ProgressBar
	closeBar := func() {
		if uploadBar != nil {
			uploadBar.Close()
			uploadBar = nil
		}
	}

	// packing is true while the server works on the samples, which it continues after an interrupt. Before that, an
	// interrupt abandons the import.
	packing := false
	out, err := job.Run(ctx, source, importing.Progress{
		Read: func(samples, total int64) {
			if uploadBar == nil {
				serverProgress.Stop()
				uploadBar = NewProgressBar(cmd.ErrWriter, "samples read", total)
				packing = false
			}
			uploadBar.Set(samples)
		},
		Packing: func(samples int64) {
			closeBar()
			packing = true
			Notef(cmd, "Hashing and packing %s.", humanize.Count(samples, "sample"))
		},
		Retrying: func(cause error) {
			Notef(cmd,
				"The server is missing some samples, possibly after a leader change (%v): sending them again.", cause)
		},
	})

	closeBar()
	if packing {
		serverProgress.Close(ctx)
	} else if ctx.Err() != nil {
		Notef(cmd,
			"Interrupted; nothing was imported. The same command sends only what the server does not have yet.")
	}
	return out, err
}
