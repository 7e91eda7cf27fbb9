package demo

import (
	"log/slog"
	"path/filepath"

	"hone/examples/shapes"
	"hone/gpuworker"
)

// newAgent returns a demo worker that runs the built-in generator for the given world.
func newAgent(
	server, name, kind string, slots int, dir string, world shapes.World, logger *slog.Logger,
) (*gpuworker.Agent, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	return gpuworker.NewAgent(gpuworker.AgentOptions{
		Server:     server,
		Name:       name,
		Slots:      slots,
		Type:       kind,
		Dir:        dir,
		Logger:     logger,
		Generators: []gpuworker.Generator{shapes.Generator{World: world}},
	})
}
