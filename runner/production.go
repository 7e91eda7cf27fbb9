package runner

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/userdata"
	"hone/runner/userdata/baseline"
	"hone/runner/workspace"
)

// This file prepares hone make --from. It changes neither the experiment, the space nor the project's history.

// productionRun repeats an experiment's generator at another size.
type productionRun struct {
	ws   *workspace.Workspace
	data *userdata.Data
}

// Produce calls action with the best arm of an experiment, or with a campaign. In that experiment's project, it adds the
// real examples and, if it can, a worker. Outside a project, options must have a client.
func Produce(ctx context.Context, options workspace.Options, from string, action func(*Hosted) error) error {
	if !IsProject() {
		hosted, err := hostOrigin(ctx, options.Client, from)
		if err != nil {
			return err
		}
		return action(hosted)
	}

	opening, err := hostRequest(ctx, options)
	if err != nil {
		return err
	}
	opening.Connection, err = preferLastingServer(ctx, &opening, from)
	if err != nil {
		return err
	}

	return workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		r := &productionRun{ws: ws, data: userdata.New(ws)}
		hosted, err := hostOrigin(ctx, ws.Client, from)
		if err != nil {
			return err
		}
		stopWorker, err := r.addProject(ctx, hosted)
		if err != nil {
			return err
		}
		defer stopWorker()
		return action(hosted)
	})
}

// preferLastingServer connects to the project's own server if another command keeps it up. --server may name that
// server too, unless the experiment has used it as a shared server.
func preferLastingServer(ctx context.Context, opening *workspace.Request, from string) (workspace.Connection, error) {
	named := opening.Connection
	if named.IsEmbedded() {
		return workspace.ConnectToLasting()
	}
	lastingURL, _ := embedded.LastingServer()
	if strings.Replace(named.SharedURL, "://localhost:", "://127.0.0.1:", 1) != lastingURL {
		return named, nil
	}

	origin, err := request.FindOrigin(ctx, named.Client, from)
	if err != nil {
		return named, err
	}
	isOwn, err := history.New(opening.Project, "").Borrow(cmp.Or(origin.Experiment.Experiment, origin.Campaign.Name))
	if !isOwn || err != nil {
		return named, err
	}
	return workspace.ConnectToLasting()
}

// hostOrigin returns what the server knows of an experiment or a campaign.
func hostOrigin(ctx context.Context, client *api.Client, from string) (*Hosted, error) {
	origin, err := request.FindOrigin(ctx, client, from)
	if err != nil {
		return nil, err
	}
	hosted := &Hosted{Campaign: &origin.Campaign, Generator: origin.Campaign.PinnedGenerator(), Origin: origin}
	if origin.Experiment.Training.Before != "" {
		hosted.Baseline, err = baseline.FindRecipe(ctx, client, origin.Campaign.Name)
	}
	if err != nil {
		return nil, err
	}
	return hosted, hosted.readNumbering(ctx, client, origin.Experiment.Experiment)
}

// readNumbering sets Numbering to that of an experiment, unless its name is "".
func (h *Hosted) readNumbering(ctx context.Context, client *api.Client, experiment string) error {
	if experiment == "" {
		return nil
	}
	terms, err := workspace.StoredTerms(ctx, client, experiment)
	h.Numbering = export.Numbering{Format: terms.Format, Classes: terms.Classes}
	return err
}

// addProject adds what only the project has: its real examples, its validation data, and a worker.
func (r *productionRun) addProject(ctx context.Context, hosted *Hosted) (stopWorker func(), err error) {
	experiment := &hosted.Origin.Experiment
	if err := r.ws.IdentifyCluster(ctx); err != nil {
		return nil, err
	}
	name := cmp.Or(experiment.Experiment, hosted.Campaign.Name)
	hasRun, err := r.ws.History.Borrow(name)
	isUnrelated := !hasRun && !r.ws.IsEmbedded() && hosted.Campaign.Space != r.ws.BaseCampaign.Space
	if err != nil || isUnrelated {
		return func() {}, err
	}

	r.ws.Terms = r.ws.Entry.Terms
	if !hasRun {
		r.ws.Entry.Suffix = project.DigestOfValues(r.ws.Sources.Digests())[:6]
		r.ws.Entry.Name = name
	}
	if hosted.Numbering.Format == "" {
		hosted.Numbering = r.ws.ValidationNumbering()
	}

	if r.ws.Script.Validation != "" {
		if err := r.data.RefuseErasedTests(ctx); err != nil {
			return nil, err
		}
		hosted.Validation, _ = filepath.Abs(r.ws.Script.Validation) // the working directory is the project's
	}
	hosted.Reading = r.ws.Reading("")

	if r.ws.Script.Labels != nil && experiment.Training.Labels > 0 {
		r.ws.Script.Format = export.FolderFormat(hosted.Numbering.Format)
		r.ws.Script.Labels.Share = experiment.Training.LabelShare
		if err := r.data.ReadLabels(ctx); err != nil {
			return nil, err
		}
		hosted.Mixing = &export.Mixing{Set: r.ws.Trainer.Labelled, Share: r.ws.Script.Labels.Share}
	}

	if hosted.Baseline != nil && hasRun && r.hasSameBeforeCommand() {
		hosted.Baseline.Command = r.data.NewBeforeCommand()
	}

	if r.ws.IsEmbedded() {
		return r.startOnlyWorker(ctx, hosted)
	}
	return r.startFurtherWorker(ctx, hosted)
}

// hasSameBeforeCommand reports whether the key before is a command, and is as it was in the experiment.
func (r *productionRun) hasSameBeforeCommand() bool {
	isSameCommand := r.ws.BeforeCommand() != "" && r.ws.Before == r.ws.Entry.Terms.Before
	return isSameCommand && !r.ws.Sources.HasBeforeChanged(r.ws.Entry.Files, r.ws.Entry.Data)
}

// startOnlyWorker starts the worker of the project's own server.
func (r *productionRun) startOnlyWorker(ctx context.Context, hosted *Hosted) (stop func(), err error) {
	stop, changed, err := r.startUnchangedWorker(ctx, hosted.Campaign)
	if changed != "" {
		return nil, loop.Conflict("--from", "%s has changed since %s was generated, so the samples would be others. "+
			"Undo the change, or get a verdict on it with hone run", humanize.Printable(changed), hosted.Campaign.Name)
	}
	hosted.Generator = cmp.Or(r.ws.Campaigns.PinnedGenerator, hosted.Generator)
	return stop, err
}

// startFurtherWorker adds a worker to those of a shared server, if the caller may run one. It also provides the
// generator's files, if no worker has needed them so far.
func (r *productionRun) startFurtherWorker(ctx context.Context, hosted *Hosted) (stop func(), err error) {
	caller, err := r.ws.Client.Whoami(ctx)
	if err != nil || r.ws.Generator == "" {
		return func() {}, err
	}
	// The error is ignored: the server may have no code under the generator's name.
	fleet, _ := r.ws.Client.CodeWorkers(ctx, r.ws.BaseCampaign.Space, hosted.Campaign.Generator)
	mayNeedFiles := fleet.LacksFiles && fleet.Owner != "" && caller.Owns(fleet.Owner) &&
		hosted.Campaign.GeneratorVersion == ""
	if caller.Role != api.RoleOperator && !mayNeedFiles {
		return func() {}, nil
	}

	stop, changed, err := r.startUnchangedWorker(ctx, hosted.Campaign)
	if err != nil || (changed == "" && r.ws.Campaigns.PinnedGenerator == hosted.Generator) {
		return stop, err
	}
	stop()
	r.ws.Notef("Only the server's workers generate, because this folder does not have the generator %s%s.",
		hosted.Generator, humanize.Optional(": %s has changed", humanize.Printable(changed)))
	return func() {}, nil
}

// startUnchangedWorker starts the worker, or names a change to the generator since it made a campaign's samples.
func (r *productionRun) startUnchangedWorker(
	ctx context.Context, c *loop.Campaign,
) (stop func(), changed string, err error) {
	declared, _ := r.ws.DeclaredInputs() // a missing input is a change
	changed, err = r.ws.Sources.FirstGeneratorEdit(r.ws.Entry.Files, r.ws.Entry.Data)
	changed = cmp.Or(changed, project.FirstChanged(r.ws.Entry.Declared, declared))
	if changed != "" || err != nil {
		return func() {}, changed, err
	}

	// Another setup could change the data of the last run, which would then start again.
	if !history.HasBegun(r.ws.Project, r.ws.Sources) {
		if err := r.ws.RunSetup(ctx); err != nil {
			return nil, "", err
		}
	}

	options := workspace.WorkerOptions{
		IsLent:    true,
		OpenStore: r.checkExperimentStore,
		// An edit leaves the history as it is.
		OnEdit: func(context.Context, *codesend.Session, string) error { return workspace.ErrOutdated },
	}
	if r.ws.IsGuest {
		options.SpoolDir = embedded.GuestDir
	}
	stop, err = r.ws.StartWorker(ctx, options)
	if errors.Is(err, workspace.ErrOutdated) {
		return func() {}, "the generator's output", nil
	}
	version := r.ws.Campaigns.ProgramVersion
	if err == nil && version != "" && c.GeneratorVersion != "" && version != c.GeneratorVersion {
		stop()
		return func() {}, "the generator's command or version", nil
	}
	return stop, "", err
}

// checkExperimentStore returns workspace.ErrOutdated unless the generator still makes the samples of the experiment.
func (r *productionRun) checkExperimentStore(ctx context.Context, generator *embedded.Generator) error {
	if err := r.ws.OpenCache(ctx, generator, true /* continues */); err != nil {
		return err
	}
	if r.ws.Entry.Outdated || r.ws.Reuse.IsOutdated(ctx, r.ws.Entry.Store, r.ws.HasRunSetup) {
		return workspace.ErrOutdated
	}
	return generator.Failure
}
