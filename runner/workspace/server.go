package workspace

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"hone/api"
	"hone/internal/activity"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
	"hone/runner/training/trainer"
	"hone/runner/userdata/realimages"
	"hone/server"
)

// The temporary data of a check.
const (
	CheckDir        = project.StateDir + "/check"
	CheckSpoolDir   = CheckDir + "/worker"
	CheckResultsDir = CheckDir + "/results"
	checkServerDir  = CheckDir + "/server"
)

// withTemporaryServer calls use with a server of its own, and then deletes all data of the check.
func (w *Workspace) withTemporaryServer(ctx context.Context, use func() error) (err error) {
	defer func() { err = errors.Join(err, w.removeCheck()) }()

	stop, err := w.startServer(ctx, checkServerDir, cmp.Or(w.Options.Listen, embedded.AnyFreePort))
	if err != nil {
		return err
	}
	defer stop()
	return use()
}

// removeCheck deletes the data of a check, including one that was killed.
func (w *Workspace) removeCheck() error {
	if err := w.rescueFiles(CheckDir); err != nil {
		return err
	}
	return os.RemoveAll(CheckDir)
}

// withOwnServer calls use with the project's own server. With mayDiscard, a project's first run leaves no state if it
// fails before its first sample.
func (w *Workspace) withOwnServer(ctx context.Context, mayDiscard bool, use func() error) error {
	isFirstRun := !project.Exists(embedded.ServerDir) && !project.Exists(history.File)
	stop, err := w.startServer(ctx, "" /* dir */, w.Options.Listen)
	if err != nil {
		return err
	}

	embedded.PublishAddress(w.ServerURL)
	err = use()
	embedded.UnpublishAddress()

	isFailedStart := mayDiscard && isFirstRun && err != nil && !reuse.HasStore(w.Entry.Store)
	discards := isFailedStart && serverHasNoWork(context.WithoutCancel(ctx), w.Client)
	stop()
	if discards {
		return errors.Join(err, discardState())
	}
	return err
}

// startServer starts a server in this process, and connects to it. dir is "" for the project's own data.
func (w *Workspace) startServer(ctx context.Context, dir, listen string) (stop func(), err error) {
	defer activity.Begin("Starting the server")()

	options := server.Options{
		Dir:     dir,
		Listen:  listen,
		Logger:  w.Logger,
		Gates:   project.Assignments(w.Gates),
		PassEnv: w.Options.PassEnv,
	}
	started, err := embedded.StartServer(ctx, options, w.Fail)
	if err != nil {
		return nil, err
	}

	w.Connection = Connection{Client: started.Client, ServerURL: started.URL}
	return func() {
		if err := embedded.PurgeErasures(ctx, started.Client); err != nil && ctx.Err() == nil {
			w.Logger.Warn("erased data are not purged yet; hone lake gc tries again", "error", err)
		}
		started.Stop()
	}, nil
}

// useServer points the workspace's parts, its child processes and the command's own clients at the server.
func (w *Workspace) useServer(ctx context.Context) error {
	w.Reuse = reuse.NewCache(w.Project, w.Client, w.Notef)
	w.Trainer = &trainer.Runner{
		Project:    w.Project,
		Client:     w.Client,
		Stderr:     w.Console,
		PassEnv:    w.Options.PassEnv,
		External:   w.Options.ExternalTraining,
		Parallel:   w.Options.Jobs > 1,
		IsLoopback: w.IsEmbedded() && w.Options.Listen == "",
		Warn:       w.WarnNow,
	}
	w.Trainer.NamedTests = func(set string) []string {
		return checks.NamedTestsOf(w.Project, w.Sources.TrainingPaths(), set)
	}

	design := campaigns.Design{Project: w.Project, Entry: w.Entry, IsShared: !w.IsEmbedded(), Slots: w.Options.Slots}
	w.Campaigns = &campaigns.Set{
		Design:  design,
		Client:  w.Client,
		Trainer: w.Trainer,
		Out:     w.Console,
	}
	w.Follower = campaigns.Follower{Set: w.Campaigns, Console: w.Console}

	return errors.Join(os.Setenv("HONE_SERVER", w.ServerURL), w.Options.Terminal.UseServer(ctx, w.ServerURL))
}

// serverHasNoWork reports whether it is certain that no campaign has generated a sample, and nobody was asked for a label.
func serverHasNoWork(ctx context.Context, client *api.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, trainer.StopGrace)
	defer cancel()
	if requests, err := client.LabelRequests(ctx, "", false /* open */); err != nil || len(requests) > 0 {
		return false
	}
	all, err := client.Campaigns(ctx)
	return err == nil && !slices.ContainsFunc(all, func(c api.CampaignSummary) bool { return c.Committed > 0 })
}

// discardState undoes a project's first run, so that the next is free to change any document under the same names.
func discardState() error {
	return errors.Join(os.RemoveAll(embedded.ServerDir), os.RemoveAll(embedded.WorkerDir), os.RemoveAll(history.File),
		os.RemoveAll(reuse.Dir), os.RemoveAll(realimages.Dir))
}
