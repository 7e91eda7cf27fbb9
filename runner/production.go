package runner

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/dataio/export"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
	"hone/runner/userdata/baseline"
)

// This file prepares hone make --from. It changes neither the experiment, the space nor the project's history.

// productionRun repeats an experiment's generator at another size.
type productionRun struct{ realData }

// Produce calls action with the best arm of an experiment, or with a campaign. In that experiment's project, it adds the
// real examples and, if it can, a worker. Outside a project, options must have a client.
func Produce(ctx context.Context, options Options, from string, action func(*Hosted) error) error {
	if !IsProject() {
		hosted, err := hostOrigin(ctx, options.Client, from)
		if err != nil {
			return err
		}
		return action(hosted)
	}

	s, err := openHosted(ctx, options)
	if err != nil {
		return err
	}
	r := &productionRun{realData{session: s, tests: checks.NewTests(s.Project, s.WarnOnce)}}
	if err := r.joinLastingServer(ctx, from); err != nil {
		return err
	}

	return r.serve(ctx, func(ctx context.Context) error {
		hosted, err := hostOrigin(ctx, r.client, from)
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

// joinLastingServer uses the project's own server if another command keeps it up. --server may name that one too,
// unless the experiment has used it as a shared server.
func (r *productionRun) joinLastingServer(ctx context.Context, from string) error {
	serverURL, isKept := embedded.LastingServer()
	named := strings.Replace(r.remoteURL, "://localhost:", "://127.0.0.1:", 1)
	if serverURL == "" || (named != "" && named != serverURL) {
		return nil
	}

	if named != "" {
		origin, err := request.FindOrigin(ctx, r.client, from)
		if err != nil {
			return err
		}
		isOwn, err := history.New(r.Project, "").Borrow(cmp.Or(origin.Experiment.Experiment, origin.Campaign.Name))
		if !isOwn || err != nil {
			return err
		}
	}

	client, err := embedded.Connect(serverURL)
	r.client = client
	r.serverURL = serverURL
	r.remoteURL = ""
	r.isGuest = isKept
	return err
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
	terms, err := storedTerms(ctx, client, experiment)
	h.Numbering = export.Numbering{Format: terms.Format, Classes: terms.Classes}
	return err
}

// addProject adds what only the project has: its real examples, its validation data, and a worker.
func (r *productionRun) addProject(ctx context.Context, hosted *Hosted) (stopWorker func(), err error) {
	experiment := &hosted.Origin.Experiment
	if err := r.identifyCluster(ctx); err != nil {
		return nil, err
	}
	name := cmp.Or(experiment.Experiment, hosted.Campaign.Name)
	hasRun, err := r.history.Borrow(name)
	isUnrelated := !hasRun && !r.isEmbedded() && hosted.Campaign.Space != r.BaseCampaign.Space
	if err != nil || isUnrelated {
		return func() {}, err
	}

	r.Terms = r.entry.Terms
	if !hasRun {
		r.entry.Suffix = project.DigestOfValues(r.sources.Digests())[:6]
		r.entry.Name = name
	}
	if hosted.Numbering.Format == "" {
		hosted.Numbering = r.validationNumbering()
	}

	if r.Script.Validation != "" {
		if err := r.refuseErasedTests(ctx); err != nil {
			return nil, err
		}
		hosted.Validation, _ = filepath.Abs(r.Script.Validation) // the working directory is the project's
	}
	hosted.Reading = r.Reading("")

	if r.Script.Labels != nil && experiment.Training.Labels > 0 {
		r.Script.Format = export.FolderFormat(hosted.Numbering.Format)
		r.Script.Labels.Share = experiment.Training.LabelShare
		if err := r.readLabels(ctx); err != nil {
			return nil, err
		}
		hosted.Mixing = &export.Mixing{Set: r.trainer.Labelled, Share: r.Script.Labels.Share}
	}

	if hosted.Baseline != nil && hasRun && r.hasSameBeforeCommand() {
		hosted.Baseline.Command = r.newBeforeCommand()
	}

	if r.isEmbedded() {
		return r.startOnlyWorker(ctx, hosted)
	}
	return r.startFurtherWorker(ctx, hosted)
}

// hasSameBeforeCommand reports whether the key before is a command, and is as it was in the experiment.
func (r *productionRun) hasSameBeforeCommand() bool {
	isSameCommand := r.BeforeCommand() != "" && r.Before == r.entry.Terms.Before
	return isSameCommand && !r.sources.HasBeforeChanged(r.entry.Files, r.entry.Data)
}

// startOnlyWorker starts the worker of the project's own server.
func (r *productionRun) startOnlyWorker(ctx context.Context, hosted *Hosted) (stop func(), err error) {
	stop, changed, err := r.startUnchangedWorker(ctx, hosted.Campaign)
	if changed != "" {
		return nil, loop.Conflict("--from", "%s has changed since %s was generated, so the samples would be others. "+
			"Undo the change, or get a verdict on it with hone run", humanize.Printable(changed), hosted.Campaign.Name)
	}
	hosted.Generator = cmp.Or(r.campaigns.PinnedGenerator, hosted.Generator)
	return stop, err
}

// startFurtherWorker adds a worker to those of a shared server, if the caller may run one. It also provides the
// generator's files, if no worker has needed them so far.
func (r *productionRun) startFurtherWorker(ctx context.Context, hosted *Hosted) (stop func(), err error) {
	caller, err := r.client.Whoami(ctx)
	if err != nil || r.Generator == "" {
		return func() {}, err
	}
	fleet, _ := r.client.CodeWorkers(ctx, r.BaseCampaign.Space, hosted.Campaign.Generator) // an older server has none
	mayNeedFiles := fleet.LacksFiles && fleet.Owner != "" && caller.Owns(fleet.Owner) &&
		hosted.Campaign.GeneratorVersion == ""
	if caller.Role != api.RoleOperator && !mayNeedFiles {
		return func() {}, nil
	}

	stop, changed, err := r.startUnchangedWorker(ctx, hosted.Campaign)
	if err != nil || (changed == "" && r.campaigns.PinnedGenerator == hosted.Generator) {
		return stop, err
	}
	stop()
	r.Notef("Only the server's workers generate, because this folder does not have the generator %s%s.",
		hosted.Generator, humanize.Optional(": %s has changed", humanize.Printable(changed)))
	return func() {}, nil
}

// startUnchangedWorker starts the worker, or names a change to the generator since it made a campaign's samples.
func (r *productionRun) startUnchangedWorker(
	ctx context.Context, c *loop.Campaign,
) (stop func(), changed string, err error) {
	declared, _ := r.DeclaredInputs() // a missing one is a change
	changed, err = r.sources.FirstGeneratorEdit(r.entry.Files, r.entry.Data)
	changed = cmp.Or(changed, project.FirstChanged(r.entry.Declared, declared))
	if changed != "" || err != nil {
		return func() {}, changed, err
	}

	// Another setup could change the data of the last run, which would then start again.
	if !history.HasBegun(r.Project, r.sources) {
		if err := r.runSetup(ctx); err != nil {
			return nil, "", err
		}
	}

	options := workerOptions{
		isLent:    true,
		openStore: r.checkExperimentStore,
		onEdit:    func(context.Context, *codesend.Session, string) error { return errOutdated }, // the history stays
	}
	if r.isGuest {
		options.spoolDir = embedded.GuestDir
	}
	stop, err = r.startWorker(ctx, options)
	if errors.Is(err, errOutdated) {
		return func() {}, "the generator's output", nil
	}
	version := r.campaigns.ProgramVersion
	if err == nil && version != "" && c.GeneratorVersion != "" && version != c.GeneratorVersion {
		stop()
		return func() {}, "the generator's command or version", nil
	}
	return stop, "", err
}
