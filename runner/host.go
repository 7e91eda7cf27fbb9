package runner

import (
	"cmp"
	"context"
	"errors"

	"hone/dataset/files/export"
	"hone/dataset/files/realdata"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/userdata/baseline"
	"hone/runner/workspace"
)

// IsProject reports whether the working directory is meant as a project. Its documents may still be invalid.
func IsProject() bool { return project.IsIn(".") }

// hostRequest reads a project whose server and worker another command uses.
func hostRequest(ctx context.Context, options workspace.Options) (workspace.Request, error) {
	options.Listen = embedded.AnyFreePort
	connection, err := options.Connect(ctx)
	if err != nil {
		return workspace.Request{}, err
	}
	p, err := options.ReadProject()
	return workspace.Request{Project: p, Options: options, Purpose: workspace.ForRequest, Connection: connection}, err
}

// hostRun lends a project's server and generator to hone make.
type hostRun struct{ ws *workspace.Workspace }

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
func Host(ctx context.Context, options workspace.Options, action func(*Hosted) error) error {
	opening, err := hostRequest(ctx, options)
	if err != nil {
		return err
	}

	return workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		r := &hostRun{ws}
		ws.Notef("Using the project in this folder. Web UI: %s", ws.ServerURL)
		stopWorker, err := r.startHostedWorker(ctx)
		for errors.Is(err, workspace.ErrOutdated) { // each attempt rules out an entry of the history
			stopWorker, err = r.startHostedWorker(ctx)
		}
		if err != nil {
			return err
		}
		defer stopWorker()

		pinned := ws.BaseCampaign.GeneratorVersion
		version := ws.Campaigns.ProgramVersion
		if pinned != "" && version != "" && pinned != version {
			return loop.Conflict("", "%s pins version %s of the generator, but the project's has version %s: "+
				"change one of them", ws.CampaignFile.Name, pinned, version)
		}

		generator := cmp.Or(ws.Campaigns.PinnedGenerator, ws.BaseCampaign.Generator)
		hosted := &Hosted{Campaign: &ws.BaseCampaign, UnitSize: ws.StatedUnitSize(), Generator: generator}
		latest, _ := LatestExperiment(ctx, ws.Client)
		if err := hosted.readNumbering(ctx, ws.Client, latest); err != nil {
			return err
		}
		if format := hosted.Numbering.Format; format == "" || format == "imagefolder" { // a request may omit classes
			hosted.Numbering = ws.ValidationNumbering()
		}
		return action(hosted)
	})
}

// startHostedWorker chooses an entry of the history, runs the setup, and starts the worker.
func (r *hostRun) startHostedWorker(ctx context.Context) (stop func(), err error) {
	// hone make neither reads nor records the key like.
	if err := r.ws.ChooseEntry(ctx, "", true /* anyPhotographs */); err != nil {
		return nil, err
	}
	if err := r.ws.SetUpAndSubmit(ctx); err != nil {
		return nil, err
	}
	r.ws.Entry.Declared, err = r.ws.DeclaredInputs()
	if err != nil {
		return nil, err
	}
	options := workspace.WorkerOptions{IsLent: true, OpenStore: r.openDigestStore, OnEdit: r.ws.OutdateEntry}
	return r.ws.StartWorker(ctx, options)
}

// openDigestStore is openStore for hone make. That command keeps no copies of samples, but it continues its earlier
// campaigns, so their samples need the same check.
func (r *hostRun) openDigestStore(ctx context.Context, generator *embedded.Generator) error {
	if err := r.ws.OpenCache(ctx, generator, true /* continues */); err != nil {
		return err
	}
	if r.ws.Reuse.IsOutdated(ctx, r.ws.Entry.DigestStore, r.ws.HasRunSetup) {
		r.ws.Entry.Outdated = true
		return cmp.Or(r.ws.History.Save(), workspace.ErrOutdated)
	}

	err := r.ws.Reuse.ChooseDigests(r.ws.Entry.DigestStore)
	r.ws.Entry.DigestStore = r.ws.Reuse.StoreID()
	return cmp.Or(errors.Join(err, r.ws.History.Save()), generator.Failure)
}
