package runcmd

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/runcmd/project"
	"hone/internal/filelock"
	"hone/internal/wait"
	"hone/loop/arms"
)

// This file lets other commands use the data of the project in the working directory. It needs none of the project's
// documents, runs none of its programs, and leaves its history alone.

// addressFile has the URL of the project's server, while a command that lasts is running it.
const addressFile = project.StateDir + "/address"

// publishAddress lets other commands find a server. Without the file, they wait for its end.
func publishAddress(serverURL string) (unpublish func()) {
	_ = renameio.WriteFile(addressFile, []byte(serverURL), 0o644)
	return func() { _ = os.Remove(addressFile) }
}

// Reading returns an action that runs on the project's data, unless a server is named or runs at the default address.
// With keep, a server that it has to start stays up until Ctrl-C.
func Reading(action cli.ActionFunc, keep bool) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(serverDir) {
			return action(c)
		}
		if DefaultAddressIsFree(c.Context) {
			return onProjectServer(c, action, keep)
		}

		published, _ := os.ReadFile(addressFile)
		if string(published) == "http://"+defaultAddress {
			return onRunningServer(c, string(published), action)
		}
		cmdutil.Notef(c, "reading the server at %s, and not the data of the project in this folder", defaultAddress)
		return action(c)
	}
}

// WithServer is like [Reading], but prefers a project whose server is stopped to a server at the default address.
func WithServer(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(serverDir) {
			return action(c)
		}
		return onProjectServer(c, action, false /* keep */)
	}
}

// onProjectServer finds or starts the project's server. It waits while a short command is using the data.
func onProjectServer(c *cli.Context, action cli.ActionFunc, keep bool) error {
	lock, err := os.Open(project.StateDir)
	if err != nil {
		return err
	}
	defer lock.Close()

	announce := sync.OnceFunc(func() { cmdutil.Notef(c, "waiting for another hone command that is using this project") })
	for errors.Is(filelock.TryLock(lock), filelock.ErrLocked) {
		if published, err := os.ReadFile(addressFile); err == nil {
			return onRunningServer(c, string(published), action)
		}
		announce()
		if !wait.Sleep(c.Context, pollEvery) {
			return c.Err()
		}
	}

	_ = os.Remove(addressFile) // a killed run leaves it
	return onStoppedServer(c, action, keep)
}

// onRunningServer points a command at the project's server. A campaign that it omits is that of the latest run.
func onRunningServer(c *cli.Context, serverURL string, action cli.ActionFunc) error {
	if err := errors.Join(c.Set("server", serverURL), useProjectToken()); err != nil {
		return err
	}
	cmdutil.Notef(c, "reading the data of the project in this folder (%s)", serverDir)

	list, _ := cmdutil.NewClient(c).Experiments(c.Context, api.ListQuery{Limit: 1}) // the action reports any error
	for _, latest := range list.Experiments {
		cmdutil.SetDefaultCampaign(c, arms.Campaign(latest.Experiment, arms.Hone, 0))
	}
	return action(c)
}

// onStoppedServer starts the project's server for an action. The caller holds the project's lock.
func onStoppedServer(c *cli.Context, action cli.ActionFunc, keep bool) error {
	ctx, fail := context.WithCancelCause(c.Context)
	defer fail(nil)
	r := &run{Project: new(project.Project), listen: anyFreePort, logger: slog.New(slog.DiscardHandler), fail: fail}
	stop, err := r.startServer(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer stop()

	if err := settleExperiments(ctx, r.client); err != nil {
		return err
	}
	if err := onRunningServer(c, r.serverURL, action); err != nil || !keep {
		return err
	}

	defer publishAddress(r.serverURL)()
	cmdutil.Notef(c, "the web UI stays up until Ctrl-C")
	<-ctx.Done()
	if c.Err() == nil { // the server has failed
		return context.Cause(ctx)
	}
	return nil
}

// settleExperiments marks the experiments of killed runs as interrupted. It then waits a while for any missing figures,
// as with the data of an earlier release.
func settleExperiments(ctx context.Context, client *api.Client) error {
	for deadline := time.Now().Add(30 * time.Second); ; wait.Sleep(ctx, pollEvery) {
		list, err := client.Experiments(ctx, api.ListQuery{})
		isComparing := false
		for _, e := range list.Experiments {
			isComparing = isComparing || e.Comparing
			if e.State == api.ExperimentRunning && err == nil {
				err = client.PutExperiment(ctx, api.ExperimentPlan{
					Experiment: e.Experiment,
					Space:      e.Space,
					Arms:       e.Arms,
					Seeds:      e.Seeds,
					State:      api.ExperimentInterrupted,
				})
			}
		}
		if err != nil || !isComparing || time.Now().After(deadline) {
			return err
		}
	}
}
