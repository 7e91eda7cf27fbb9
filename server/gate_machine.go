package server

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"hone/api"
	"hone/coordinator/gate"
	"hone/coordinator/gate/gatepool"
	"hone/gpuworker/program"
	"hone/internal/cleanup"
	"hone/loop"
	"hone/server/buildinfo"
)

// GateMachineOptions configure a gate machine: a process that runs the quality gates on batches of samples for the
// leader.
type GateMachineOptions struct {
	// Client has the cluster's nodes.
	Client *api.Client
	Name   string
	// Dir holds temporary files, and Lake is the cluster's directory or bucket.
	Dir, Lake string
	// Gates and Programs are as in [Options]. Programs.Processes is the machine's number of slots: how many samples it
	// judges at a time.
	Gates    []string
	Programs program.Options
	// Grace is how long the machine may take to finish its batches when it stops.
	Grace time.Duration
	// Connected is called with the leader's URL after each connection.
	Connected func(server string)
	Logger    *slog.Logger
}

// machineCache bounds a gate machine's cache of a bucket's objects. It is small, because a machine only writes objects.
const machineCache = 256 << 20

// machineLoadWait is how long a batch waits for a machine to load its gates' reference datasets, before it goes to
// another. It delays no other campaign, so it is much longer than the server's.
const machineLoadWait = 20 * time.Second

// RunGateMachine judges batches for a cluster until ctx ends, and then finishes those that it has.
func RunGateMachine(ctx context.Context, o GateMachineOptions) (err error) {
	if err := RequireLake(o.Lake); err != nil {
		return err
	}

	unlock, err := LockDir(o.Dir)
	if err != nil {
		return err
	}
	defer unlock()

	store, err := OpenLake(o.Lake, o.Dir, machineCache)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, store.Close)

	o.Programs.Dir = filepath.Join(o.Dir, "programs")
	o.Programs.Logger = o.Logger
	gates, stopGates, err := OpenGates(ctx, o.Gates, o.Programs)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, stopGates)

	stage := gate.New(gate.Options{
		Lake:       gatepool.MachineLake{Lake: store, Leader: o.Client},
		Gates:      gates,
		Workers:    o.Programs.Processes,
		Memory:     budgetOf(0).gateMemory(),
		References: gate.ServerReferences{Client: o.Client},
		LoadWait:   machineLoadWait,
	})
	defer stage.Close()

	machine, err := gatepool.NewMachine(gatepool.MachineOptions{
		Client:          o.Client,
		Name:            o.Name,
		Build:           buildinfo.Version(),
		SetCompactPacks: store.SetCompactPacks,
		Slots:           o.Programs.Processes,
		Stage:           stage,
		Grace:           o.Grace,
		Connected:       o.Connected,
		Logger:          o.Logger,
		CheckLake: func(ctx context.Context, cluster string) error {
			owner, err := store.Owner(ctx)
			switch {
			case err != nil:
				// The error is not wrapped, so that it does not count as permanent: the store may recover.
				return fmt.Errorf("read the lake %s: %s", o.Lake, err.Error())
			case owner == "":
				return loop.Conflict("--lake",
					"%s belongs to no cluster: pass the servers' --lake (default: lake in their --data), and check that it is mounted",
					o.Lake)
			case owner != cluster:
				return loop.Conflict("--lake",
					"%s belongs to cluster %s, but the server to cluster %s: pass the servers' --lake",
					o.Lake, owner, cluster)
			}

			return nil
		},
	})
	if err != nil {
		return err
	}

	return runInOrder(ctx, machine.Run, func(ctx context.Context) error {
		return followDeletions(ctx, machineDeletionPoll, o.Client.Deletions, stage, store, o.Logger)
	})
}
