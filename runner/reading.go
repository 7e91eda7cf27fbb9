package runner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/filelock"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/history"
	"hone/runner/project"
	"hone/runner/services"
	"hone/server"
)

// This file lets other commands use the data of the project in the working directory. It needs none of the project's
// documents, runs none of its programs, and leaves its history alone.

const pollInterval = 200 * time.Millisecond

// Reading returns an action that runs on the project's data, unless a server is named or runs at the default address.
// With keep, a server that it has to start stays up until Ctrl-C.
func Reading(action cli.ActionFunc, keep bool) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(services.ServerDir) {
			return action(c)
		}
		if services.DefaultAddressIsFree(c.Context) {
			return onProjectServer(c, action, keep)
		}

		if published := services.PublishedAddress(); published == "http://"+services.DefaultAddress {
			return onRunningServer(c, published, action)
		}
		cmdutil.Notef(c, "reading the server at %s, and not the data of the project in this folder", services.DefaultAddress)
		return action(c)
	}
}

// WithServer is like [Reading], but prefers a project whose server is stopped to a server at the default address.
func WithServer(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(services.ServerDir) {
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
		if published := services.PublishedAddress(); published != "" {
			return onRunningServer(c, published, action)
		}
		announce()
		if !wait.Sleep(c.Context, pollInterval) {
			return c.Err()
		}
	}

	services.UnpublishAddress() // a killed run leaves it
	return onStoppedServer(c, action, keep)
}

// onRunningServer points a command at the project's server. A campaign that it omits is that of the latest run.
func onRunningServer(c *cli.Context, serverURL string, action cli.ActionFunc) error {
	if err := errors.Join(c.Set("server", serverURL), services.UseProjectToken()); err != nil {
		return err
	}
	cmdutil.Notef(c, "reading the data of the project in this folder (%s)", services.ServerDir)

	list, _ := cmdutil.NewClient(c).Experiments(c.Context, api.ListQuery{}) // the action reports any error
	isExperiment := lists.Set(lists.Map(list.Experiments, func(e api.ExperimentSummary) string { return e.Experiment }))
	if latest, found := lists.First(history.Names(), func(name string) bool { return isExperiment[name] }); found {
		cmdutil.SetLatestRun(c, latest)
	}
	return action(c)
}

// onStoppedServer starts the project's server for an action. The caller holds the project's lock.
func onStoppedServer(c *cli.Context, action cli.ActionFunc, keep bool) error {
	ctx, fail := context.WithCancelCause(c.Context)
	defer fail(nil)
	options := server.Options{Listen: services.AnyFreePort, Logger: slog.New(slog.DiscardHandler)}
	started, err := services.StartServer(ctx, options, fail)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	if errors.Is(err, loop.ErrConflict) {
		return loop.Conflict("", "a server is using the project's data: pass its address as --server, or stop it (%v)", err)
	}
	if err != nil {
		return err
	}
	defer started.Stop()

	if err := settleExperiments(ctx, started.Client); err != nil {
		return err
	}
	if err := onRunningServer(c, started.URL, action); err != nil || !keep {
		return err
	}

	services.PublishAddress(started.URL)
	defer services.UnpublishAddress()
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
	for deadline := time.Now().Add(30 * time.Second); ; wait.Sleep(ctx, pollInterval) {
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
