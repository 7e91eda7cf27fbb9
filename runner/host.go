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
	"hone/runner/userdata/baseline"
)

// IsProject reports whether the working directory is meant as a project. Its documents may still be invalid.
func IsProject() bool { return project.IsIn(".") }

// openHosted opens a project whose server and worker another command uses.
func openHosted(ctx context.Context, options Options) (*session, error) {
	options.Listen = embedded.AnyFreePort
	s := newSession(options)
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	return s, s.open()
}

// serve starts the project's server unless the session has one, and calls action.
func (s *session) serve(ctx context.Context, action func(context.Context) error) error {
	return s.supervise(ctx, func(ctx context.Context) error {
		if s.client == nil {
			stopServer, err := s.startServer(ctx, "" /* dir */, s.options.Listen)
			if err != nil {
				return err
			}
			defer stopServer()
			embedded.PublishAddress(s.serverURL)
			defer embedded.UnpublishAddress()
		}

		if err := s.useServer(ctx); err != nil {
			return err
		}
		return action(ctx)
	})
}

// hostRun lends a project's server and generator to hone make.
type hostRun struct{ *session }

// Hosted is what hone make takes from a project or an experiment.
type Hosted struct {
	// Campaign has the defaults of the request.
	Campaign *loop.Campaign
	// UnitSize is the campaign's key unit_size, or 0 if it omits the key.
	UnitSize int
	// Generator is the name under which workers offer its generator. That name changes with each edit of the project, so
	// no campaign mixes or reuses the samples of other sources.
	Generator string
	// Numbering has the format and the classes of the training.
	Numbering export.Numbering
	// Origin is set by [Produce], and Mixing too if the project has the key labels.
	Origin *request.Origin
	Mixing *export.Mixing
	// Baseline is set by [Produce] if the origin's model was also trained on samples of the key before.
	Baseline *baseline.Recipe
	// Validation is the absolute path under that key, and Reading says how to read it. Only [Produce] sets them.
	Validation string
	Reading    realdata.Options
}

// Host runs another command's action with the server and the worker of a project. It creates no campaign, and
// ignores the training job.
func Host(ctx context.Context, options Options, action func(*Hosted) error) error {
	s, err := openHosted(ctx, options)
	if err != nil {
		return err
	}

	r := &hostRun{s}
	return r.serve(ctx, func(ctx context.Context) error {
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
		hosted := &Hosted{Campaign: &r.BaseCampaign, UnitSize: r.StatedUnitSize(), Generator: generator}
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
func (r *hostRun) startHostedWorker(ctx context.Context) (stop func(), err error) {
	// hone make neither reads nor records the key like.
	if err := r.chooseEntry(ctx, "", true /* anyPhotographs */); err != nil {
		return nil, err
	}
	if err := r.setUp(ctx); err != nil {
		return nil, err
	}
	r.entry.Declared, err = r.DeclaredInputs()
	if err != nil {
		return nil, err
	}
	return r.startWorker(ctx, workerOptions{isLent: true, openStore: r.openDigestStore, onEdit: r.outdateEntry})
}
