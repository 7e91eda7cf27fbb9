package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"hone/api"
	"hone/internal/filelock"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/workspace"
	"hone/server"
)

// This file lets other commands use the data of the project that contains the working directory. It needs none of the
// project's documents, runs none of its programs, and leaves its history alone.

// Read finds or starts the project's server, and calls action. It waits while a short command is using the data.
// If keepAt is set, a server that it has to start listens on that address, and stays up until ctx ends.
func Read(ctx context.Context, stderr io.Writer, keepAt string, action func(serverURL string) error) error {
	if serverURL := RunningServer(); serverURL != "" {
		return action(serverURL)
	}
	lock, err := os.Open(project.InRoot(project.StateDir))
	if err != nil {
		return err
	}
	defer lock.Close()

	announce := sync.OnceFunc(func() { fmt.Fprintln(stderr, "waiting for another hone command that is using this project") })
	for errors.Is(filelock.TryLock(lock), filelock.ErrLocked) {
		if published := embedded.PublishedAddress(); published != "" {
			return action(published)
		}
		announce()
		if !wait.Sleep(ctx, workspace.PollInterval) {
			return ctx.Err()
		}
	}

	embedded.UnpublishAddress() // a killed run leaves its address
	return onStoppedServer(ctx, stderr, keepAt, action)
}

// RunningServer returns the URL of the project's server if another command runs it, and otherwise "".
func RunningServer() string {
	if serverURL, _ := embedded.LastingServer(); serverURL != "" {
		return serverURL
	}
	published := embedded.PublishedAddress()
	if published == "" {
		return ""
	}

	lock, err := os.Open(project.InRoot(project.StateDir))
	if err != nil {
		return ""
	}
	defer lock.Close()
	if !errors.Is(filelock.TryLock(lock), filelock.ErrLocked) { // a killed run has left the address
		return ""
	}
	return published
}

// onStoppedServer starts the project's server for an action. The caller holds the project's lock.
func onStoppedServer(parent context.Context, stderr io.Writer, keepAt string, action func(serverURL string) error) error {
	ctx, fail := context.WithCancelCause(parent)
	defer fail(nil)
	options := server.Options{Listen: cmp.Or(keepAt, embedded.AnyFreePort), Logger: slog.New(slog.DiscardHandler)}
	started, err := embedded.StartServer(ctx, options, fail)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	conflict, isFieldError := errors.AsType[*loop.Error](err)
	isPortTaken := isFieldError && conflict.Field == "--listen"
	if errors.Is(err, loop.ErrConflict) && !isPortTaken {
		return loop.Conflict("", "a server is using the project's data: pass its address as --server, or stop it (%v)", err)
	}
	if err != nil {
		return err
	}
	defer started.Stop()

	if err := settleExperiments(ctx, started.Client); err != nil {
		return err
	}
	if err := action(started.URL); err != nil || keepAt == "" {
		return err
	}

	embedded.PublishAddress(started.URL)
	defer embedded.UnpublishAddress()
	defer embedded.Announce(project.InRoot(embedded.KeptFile), started.URL)()
	fmt.Fprintln(stderr, "the web UI stays up until Ctrl-C")
	<-ctx.Done()
	if parent.Err() == nil { // the server has failed
		return context.Cause(ctx)
	}
	return nil
}

// settleExperiments marks the experiments of killed runs as interrupted. It then waits a while for any missing figures,
// as with the data of an earlier release.
func settleExperiments(ctx context.Context, client *api.Client) error {
	for deadline := time.Now().Add(30 * time.Second); ; wait.Sleep(ctx, workspace.PollInterval) {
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

// LatestExperiment returns the project's latest experiment on a server. It finds none if the server fails.
func LatestExperiment(ctx context.Context, client *api.Client) (name string, found bool) {
	list, _ := client.Experiments(ctx, api.ListQuery{}) // the caller's next request reports any error
	isExperiment := lists.Set(lists.Map(list.Experiments, func(e api.ExperimentSummary) string { return e.Experiment }))
	return lists.First(history.Names(), func(name string) bool { return isExperiment[name] })
}
