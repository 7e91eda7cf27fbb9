package demo

import (
	"log/slog"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/worker"
	"hone/examples/shapes"
	"hone/gpuworker"
)

// newAgent returns a worker that runs the built-in generator for the demo's world.
func (d *demo) newAgent(name string) (*gpuworker.Agent, error) {
	dir, err := filepath.Abs(filepath.Join(d.dir, name))
	if err != nil {
		return nil, err
	}

	return gpuworker.NewAgent(gpuworker.AgentOptions{
		Server:     d.cluster.servers(),
		Name:       name,
		Slots:      1,
		Type:       "cpu",
		Dir:        dir,
		Logger:     d.logger,
		Generators: []gpuworker.Generator{shapes.Generator{World: d.world}},
	})
}

// workerLogger logs only errors, unless --verbose is set: every worker warns when the demo kills the leader.
func workerLogger(cmd *cli.Command) *slog.Logger {
	if cmd.Bool("verbose") {
		return worker.Logger(cmd)
	}
	return slog.New(slog.NewTextHandler(cmd.ErrWriter, &slog.HandlerOptions{Level: slog.LevelError}))
}
