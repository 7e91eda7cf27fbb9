package runner

import (
	"cmp"
	"context"
	"errors"

	"hone/loop"
	"hone/runner/project"
	"hone/runner/services"
)

// IsProject reports whether the working directory is meant as a project. Its documents may still be invalid.
func IsProject() bool {
	hasScripts := project.Exists("generator.py") && (project.Exists("campaign.yaml") || project.Exists("campaign.yml"))
	return hasScripts || project.Exists("hone.yaml") || project.Exists("hone.yml")
}

// serve opens a project, starts its server and calls action.
func serve(ctx context.Context, options Options, action func(context.Context, *run) error) error {
	r := newRun(options)
	r.hosting = true
	r.listen = services.AnyFreePort
	if err := r.open(options.Dir); err != nil {
		return err
	}

	return r.withProjectLocked(ctx, func(ctx context.Context) error {
		stopServer, err := r.startServer(ctx)
		if err != nil {
			return err
		}
		defer stopServer()
		services.PublishAddress(r.serverURL)
		defer services.UnpublishAddress()

		if err := r.useServer(ctx); err != nil {
			return err
		}
		return action(ctx, r)
	})
}

// Host runs another command's action with the server and the worker of a project. It creates no campaign, and
// ignores the training job.
//
// The action receives the project's campaign, and the name under which the worker offers the project's generator.
// That name changes with each edit of the project, so no campaign mixes or reuses the samples of other sources.
func Host(ctx context.Context, options Options, action func(project *loop.Campaign, generator string) error) error {
	return serve(ctx, options, func(ctx context.Context, r *run) error {
		r.Notef("Using the project in this folder. Web UI: %s", r.serverURL)
		stopWorker, err := r.startHostedWorker(ctx)
		for errors.Is(err, errOutdated) { // each attempt rules out an entry of the history
			stopWorker, err = r.startHostedWorker(ctx)
		}
		if err != nil {
			return err
		}
		defer stopWorker()

		pinned := r.BaseCampaign.GeneratorVersion
		version := r.campaigns.ProgramVersion
		if pinned != "" && version != "" && pinned != version {
			return loop.Conflict("", "%s pins version %s of the generator, but the project's has version %s: "+
				"change one of them", r.CampaignFile.Name, pinned, version)
		}
		return action(&r.BaseCampaign, cmp.Or(r.campaigns.PinnedGenerator, r.BaseCampaign.Generator))
	})
}

// startHostedWorker chooses an entry of the history, runs the setup, and starts the worker.
func (r *run) startHostedWorker(ctx context.Context) (stop func(), err error) {
	if err := r.chooseEntry(ctx); err != nil {
		return nil, err
	}
	if err := r.setUp(ctx); err != nil {
		return nil, err
	}
	r.entry.Declared, err = r.DeclaredInputs()
	if err != nil {
		return nil, err
	}
	return r.startWorker(ctx)
}
