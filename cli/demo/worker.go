package demo

import (
	"path/filepath"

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
