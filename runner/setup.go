package runner

import (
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

// startServer starts the embedded server, and points the run's client at it. dir is "" for the project's own data.
func (s *session) startServer(ctx context.Context, dir, listen string) (stop func(), err error) {
	defer activity.Begin("Starting the server")()

	options := server.Options{
		Dir:     dir,
		Listen:  listen,
		Logger:  s.logger,
		Gates:   project.Assignments(s.Gates),
		PassEnv: s.options.PassEnv,
	}

	started, err := embedded.StartServer(ctx, options, s.fail)
	s.serverURL = started.URL
	s.client = started.Client
	if err != nil {
		return started.Stop, err
	}
	return func() {
		if err := embedded.PurgeErasures(ctx, started.Client); err != nil && ctx.Err() == nil {
			s.logger.Warn("erased data are not purged yet; hone lake gc tries again", "error", err)
		}
		started.Stop()
	}, nil
}

// useServer points the run's parts, its child processes and the command's own clients at the run's server.
func (s *session) useServer(ctx context.Context) error {
	s.reuse = reuse.NewCache(s.Project, s.client, s.Notef)
	s.trainer = &trainer.Runner{
		Project:    s.Project,
		Client:     s.client,
		Stderr:     s.Console,
		PassEnv:    s.options.PassEnv,
		External:   s.options.ExternalTraining,
		Parallel:   s.options.Jobs > 1,
		IsLoopback: s.isEmbedded() && s.options.Listen == "",
		Warn:       s.WarnNow,
	}
	s.trainer.NamedTests = func(set string) []string {
		return checks.NamedTestsOf(s.Project, s.sources.TrainingPaths(), set)
	}

	design := campaigns.Design{Project: s.Project, Entry: s.entry, IsShared: !s.isEmbedded(), Slots: s.options.Slots}
	s.campaigns = &campaigns.Set{
		Design:  design,
		Client:  s.client,
		Trainer: s.trainer,
		Out:     s.Console,
	}
	s.follower = campaigns.Follower{Set: s.campaigns, Console: s.Console}

	return errors.Join(os.Setenv("HONE_SERVER", s.serverURL), s.options.Terminal.UseServer(ctx, s.serverURL))
}

// runSetup runs the project's setup command, once in a run.
func (s *session) runSetup(ctx context.Context) error {
	if s.Setup == "" || s.setupRan {
		return nil
	}
	s.setupRan = true
	defer activity.Begin("Running the setup")()
	defer s.sources.AfterSetup() // so that the files it wrote count as outputs, not as the user's edits
	return s.trainer.RunSetup(ctx)
}

// setUp runs the project's setup, and submits its space and policy. It does so once in a run.
func (s *session) setUp(ctx context.Context) error {
	if s.setupDone {
		return nil
	}

	s.setupDone = true
	if err := s.runSetup(ctx); err != nil {
		return err
	}
	return s.campaigns.Submit(ctx)
}
