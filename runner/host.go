package runner

import (
	"cmp"
	"context"
	"errors"

	"hone/dataio/export"
	"hone/dataio/realdata"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
)

// IsProject reports whether the working directory is meant as a project. Its documents may still be invalid.
func IsProject() bool { return project.IsIn(".") }

// serve opens a project, starts its server unless a shared one is named, and calls action. If from is set, it
// also accepts the project's server from another command.
func serve(ctx context.Context, options Options, from string, action func(context.Context, *run) error) error {
	r := newRun(options)
	r.hosting = true
	r.listen = embedded.AnyFreePort
	if err := r.connect(ctx, options.Client); err != nil {
		return err
	}
	if err := r.open(options.Dir); err != nil {
		return err
	}
	if from != "" {
		if err := r.joinLastingServer(ctx, from); err != nil {
			return err
		}
	}

	return r.supervise(ctx, func(ctx context.Context) error {
		if r.client == nil {
			stopServer, err := r.startServer(ctx)
			if err != nil {
				return err
			}
			defer stopServer()
			embedded.PublishAddress(r.serverURL)
			defer embedded.UnpublishAddress()
		}

		if err := r.useServer(ctx); err != nil {
			return err
		}
		return action(ctx, r)
	})
}

// Hosted is what hone make takes from a project or an experiment.
type Hosted struct {
	// Campaign has the defaults of the request.
	Campaign *loop.Campaign
	// Generator is the name under which workers offer its generator. That name changes with each edit of the project, so
	// no campaign mixes or reuses the samples of other sources.
	Generator string
	// Numbering has the format and the classes of the training.
	Numbering export.Numbering
	// Origin is set by [Produce], and Mixing too if the project has the key labels.
	Origin *request.Origin
	Mixing *export.Mixing
	// Validation is the absolute path under that key, and Reading says how to read it. Only [Produce] sets them.
	Validation string
	Reading    realdata.Options
}

// Host runs another command's action with the server and the worker of a project. It creates no campaign, and
// ignores the training job.
func Host(ctx context.Context, options Options, action func(*Hosted) error) error {
	return serve(ctx, options, "" /* from */, func(ctx context.Context, r *run) error {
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

		generator := cmp.Or(r.campaigns.PinnedGenerator, r.BaseCampaign.Generator)
		hosted := &Hosted{Campaign: &r.BaseCampaign, Generator: generator}
		latest, _ := LatestExperiment(ctx, r.client)
		if err := hosted.readNumbering(ctx, r.client, latest); err != nil {
			return err
		}
		if format := hosted.Numbering.Format; format == "" || format == "imagefolder" { // a request may omit classes
			hosted.Numbering = r.validationNumbering()
		}
		return action(hosted)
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
