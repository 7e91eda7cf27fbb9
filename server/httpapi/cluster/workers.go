package cluster

import (
	"context"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// workerRequest is a request to hold, drain or release a worker. Its body is optional.
type workerRequest struct {
	Name string `path:"name" doc:"The worker" example:"gpu-7"`
	Body *api.Steer
}

// registerWorkers adds the routes that cordon, drain and uncordon workers. Each is idempotent and returns the updated
// worker.
func (c *routes) registerWorkers(to huma.API) {
	steerTo := func(target state.WorkerState) func(context.Context, *workerRequest) (api.Worker, error) {
		return func(ctx context.Context, in *workerRequest) (api.Worker, error) {
			return c.steerWorker(ctx, in, target)
		}
	}

	route.Add(to, c, steerTo(state.WorkerHeld),
		route.Post("/v1/workers/{name}/hold", "hold-worker",
			"Hold (cordon) a worker", "Status", api.RoleOperator),
		"The worker finishes its units, which are committed, and gets no new ones. It stays held until it is",
		"released, even across restarts.")

	route.Add(to, c, steerTo(state.WorkerDraining),
		route.Post("/v1/workers/{name}/drain", "drain-worker",
			"Drain a worker before stopping it", "Status", api.RoleOperator),
		"Like hold, but a restart releases the worker. The worker must be connected.")

	route.Add(to, c, steerTo(state.WorkerFree),
		route.Post("/v1/workers/{name}/release", "release-worker",
			"Release (uncordon) a worker", "Status", api.RoleOperator),
		"Ends a hold, whether a user or Hone set it. Hone also discards its evidence against the worker.")
}

// steerWorker holds, drains or releases a worker, and returns it. A drain names the worker's process, so that a restart
// ends it.
func (c *routes) steerWorker(ctx context.Context, in *workerRequest, to state.WorkerState) (api.Worker, error) {
	if !sample.ValidName(in.Name) {
		return api.Worker{}, invalid.Errorf("name", "%q is not a valid worker name", in.Name)
	}

	current, connected := c.worker(ctx, in.Name)
	command := state.SteerWorker{Worker: in.Name, To: to}
	if to == state.WorkerDraining {
		if !connected {
			return api.Worker{}, fmt.Errorf("worker %s is not connected, so it can be stopped without draining: %w",
				in.Name, loop.ErrConflict)
		}
		command.Process = current.process
	}

	if in.Body != nil {
		command.Author = in.Body.Author
		command.Reason = in.Body.Reason
	}
	_, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		// With the version, a delayed command cannot undo a newer one (C10).
		next := command
		next.Version = s.SteeredWorker(in.Name).Version
		return state.Command{SteerWorker: &next}, nil
	})
	if err != nil {
		return api.Worker{}, err
	}

	c.Coordinator.WorkerSteered(in.Name)
	current, _ = c.worker(ctx, in.Name)
	return current.Worker, nil
}

// connected is a worker and the ID of its process.
type connected struct {
	api.FleetWorker
	process string
}

// worker returns a worker and whether it is connected. A disconnected worker has only its name, and any hold or loss.
func (c *routes) worker(ctx context.Context, name string) (w connected, isConnected bool) {
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		var k leader.Worker
		k, isConnected = l.Worker(name)
		if isConnected {
			w = connected{fleetWorker(&k, l, lazyIdleReasons(s, l)), k.Process}
			return
		}

		w.Worker = api.Worker{Name: name, Generators: []string{}}
		absent, _ := lists.First(absentWorkers(s, l), func(a api.AbsentWorker) bool { return a.Name == name })
		w.Lost = absent.Lost
		if absent.Held != "" {
			w.Standing = state.WorkerHeld.String()
			w.Why = absent.Why
			w.Since = absent.Held
		}
	})

	return w, isConnected
}
