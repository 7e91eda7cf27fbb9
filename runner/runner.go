package runner

import (
	"context"
	"io"
	"os"

	"hone/api"
	"hone/runner/userdata/photos"
)

// Options say how a project runs. The help of hone run explains the flags of the same names.
type Options struct {
	// Dir is the project's folder, or "" for the working directory. It becomes the working directory.
	Dir string
	// ServerURL and Client are those of a shared server. Without them, a server is started at Listen.
	ServerURL string
	Client    *api.Client
	Listen    string

	Seeds int
	// AllSeeds adds the further seeds that earlier runs have finished.
	AllSeeds bool
	Jobs     int
	// Slots replaces the key slots, unless it is 0.
	Slots int

	Resume, Fresh, Keep bool
	ExternalTraining    bool
	PassEnv             []string

	// Stderr receives messages, and the output of child processes.
	Stderr   io.Writer
	Terminal Terminal
}

// Terminal is what the runner needs from the command that calls it.
type Terminal interface {
	photos.Terminal
	// UseServer is called before any import, with the run's server. ctx ends when the run fails.
	UseServer(ctx context.Context, serverURL string) error
}

// Run takes a project to its verdict. It calls show while the server is still running.
func Run(ctx context.Context, options Options, show func(*Result) error) error {
	workDir, _ := os.Getwd() // without it, the second run fails
	r := newExperimentRun(options)
	err := r.run(ctx, show)
	if !r.hasWarmDifference.Load() || ctx.Err() != nil {
		return err
	}

	r.Notef("The samples of warm calls may be wrong, so the experiment starts again.")
	if err := os.Chdir(workDir); err != nil {
		return err
	}
	options.Fresh = true
	options.Resume = false
	return newExperimentRun(options).run(ctx, show)
}
