package runner

import (
	"cmp"
	"context"
	"errors"
	"os"

	"hone/internal/activity"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/training/trainer"
	"hone/server"
)

// startServer starts the embedded server, and points the run's client at it.
func (r *run) startServer(ctx context.Context) (stop func(), err error) {
	defer activity.Begin("Starting the server")()

	options := server.Options{
		Listen:  r.listen,
		Logger:  r.logger,
		Gates:   project.Assignments(r.Gates),
		PassEnv: r.passEnv,
	}
	if r.checking {
		options.Dir = checkServerDir
		options.Listen = cmp.Or(r.listen, embedded.AnyFreePort)
	}

	started, err := embedded.StartServer(ctx, options, r.fail)
	r.serverURL = started.URL
	r.client = started.Client
	return started.Stop, err
}

// useServer points the run's parts, its child processes and the command's own clients at the run's server.
func (r *run) useServer(ctx context.Context) error {
	r.reuse = reuse.NewCache(r.Project, r.client, r.Notef)
	r.tests = checks.NewTests(r.Project, r.WarnOnce)
	if !r.hosting {
		r.preview = r.newPreview()
	}
	r.trainer = &trainer.Runner{
		Project:    r.Project,
		Client:     r.client,
		Stderr:     r.Console,
		PassEnv:    r.passEnv,
		External:   r.external,
		Parallel:   r.jobs > 1,
		IsLoopback: r.isEmbedded() && r.listen == "",
		Warn:       r.WarnNow,
		CheckData:  r.checkTrainingData,
	}

	r.campaigns = &campaigns.Set{
		Design:  campaigns.Design{Project: r.Project, Entry: r.entry, IsShared: !r.isEmbedded(), Slots: r.slots},
		Client:  r.client,
		Trainer: r.trainer,
		Out:     r.Console,
	}
	r.follower = campaigns.Follower{Set: r.campaigns, Console: r.Console}

	return errors.Join(os.Setenv("HONE_SERVER", r.serverURL), r.terminal.UseServer(ctx, r.serverURL))
}

// runSetup runs the project's setup command, once in a run.
func (r *run) runSetup(ctx context.Context) error {
	if r.Setup == "" || r.setupRan {
		return nil
	}
	r.setupRan = true
	defer activity.Begin("Running the setup")()
	defer r.sources.AfterSetup() // so that the files it wrote count as outputs, not as the user's edits
	return r.trainer.RunSetup(ctx)
}

// setUp runs the project's setup, and submits its space and policy. It does so once in a run.
func (r *run) setUp(ctx context.Context) error {
	if r.setupDone {
		return nil
	}

	r.setupDone = true
	if err := r.runSetup(ctx); err != nil {
		return err
	}
	return r.campaigns.Submit(ctx)
}
