package runner

import (
	"cmp"
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"hone/loop"
	"hone/runner/console"
	"hone/runner/project"
	"hone/runner/services"
)

// IsProject reports whether the working directory is meant as a project. Its documents may still be invalid.
func IsProject() bool {
	hasScripts := project.Exists("generator.py") && (project.Exists("campaign.yaml") || project.Exists("campaign.yml"))
	return hasScripts || project.Exists("hone.yaml") || project.Exists("hone.yml")
}

// serve opens the project in the working directory, starts its server, points c at that server and calls action.
func serve(c *cli.Context, action func(*run) error) error {
	r := &run{cli: c, hosting: true, listen: services.AnyFreePort, Console: console.New(c.App.ErrWriter)}
	var err error
	r.Project, err = openFolder(c, ".")
	if err != nil {
		return err
	}

	r.slots = r.Slots

	return r.withProjectLocked(c.Context, binaryPath(), func(ctx context.Context) error {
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
		return action(r)
	})
}

// Host runs another command's action with the server and the worker of the project in the working directory, and
// points c at that server. It creates no campaign, and ignores the training job.
//
// The action receives the project's campaign, and the name under which the worker offers the project's generator.
// That name changes with each edit of the project, so no campaign mixes or reuses the samples of other sources.
func Host(c *cli.Context, action func(project *loop.Campaign, generator string) error) error {
	return serve(c, func(r *run) error {
		r.Notef("Using the project in this folder. Web UI: %s", r.serverURL)
		stopWorker, err := r.startHostedWorker(c.Context)
		for errors.Is(err, errOutdated) { // each attempt rules out an entry of the history
			stopWorker, err = r.startHostedWorker(c.Context)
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
