package runner

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/media/mediafile"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/rescue"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/userdata"
	"hone/runner/workspace"
)

// This file implements --check. It takes the steps of a run with one small campaign, on a temporary server. So it needs
// to undo nothing: it writes neither to the history, nor to the stored samples, nor to another server.

// checkRun is one execution of hone run --check.
type checkRun struct {
	ws      *workspace.Workspace
	data    *userdata.Data
	preview *console.Preview
}

// Check tries a project on a few samples and a temporary server, and calls show.
func Check(ctx context.Context, options workspace.Options, show func(*CheckResult) error) error {
	p, err := options.ReadProjectForTraining()
	if err != nil {
		return err
	}
	opening := workspace.Request{Project: p, Options: options, Purpose: workspace.ForCheck}
	return workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		r := &checkRun{ws: ws, data: userdata.New(ws), preview: ws.NewPreview()}
		return r.runCheck(ctx, show)
	})
}

// runCheck tries the project on a few samples, and shows the result.
func (r *checkRun) runCheck(ctx context.Context, show func(*CheckResult) error) error {
	if err := r.prepareCheck(ctx); err != nil {
		return err
	}

	// What the commands write into the project must not outdate the stored samples.
	inputs, err := project.OpenInputs(r.ws.Sources)
	if err != nil {
		return err
	}
	defer inputs.Close()

	result := &CheckResult{RealSets: append([]string{}, r.data.Descriptions...), Results: []SetResult{}}
	result.Files = r.listSentFiles(ctx, inputs)
	r.ws.PrintWarning(r.ws.Campaigns.BlockWarning())
	result.Generated, err = r.tryGenerator(ctx)
	if err == nil && r.data.Before != nil {
		result.Before, err = r.data.Before.Check(ctx, r.ws.Entry.Name)
	}
	if result.Before != "" {
		r.ws.Notef("before: %s.", result.Before)
	}
	if err == nil && r.ws.Train != "" {
		result.Results, err = r.tryTrainer(ctx)
	}
	if err != nil {
		return err
	}

	result.Samples = append([]console.Sample{}, r.preview.Samples()...)
	result.Warnings = append([]string{}, r.ws.Warnings()...)
	return show(result)
}

// prepareCheck runs the setup if necessary, and reads the real data.
func (r *checkRun) prepareCheck(ctx context.Context) error {
	// The name is new, so that a trainer does not resume from the checkpoints of an earlier check.
	r.ws.Entry.Suffix = strings.ToLower(rand.Text()[:6])
	r.ws.Entry.Name = "check-" + r.ws.Entry.Suffix
	r.ws.Trainer.CheckData = r.data.CheckTrainingData
	r.ws.Trainer.TemporaryDir = workspace.CheckResultsDir

	// The trainer may move the user's files into {results}.
	if _, err := rescue.Mark(workspace.CheckResultsDir); err != nil {
		return err
	}

	// Another setup could change the data of a begun experiment, so it runs only if the temporary server may need it.
	r.ws.HasRunSetup = history.HasBegun(r.ws.Project, r.ws.Sources) && !r.ws.Sources.SetupUsesHone()
	if err := r.ws.RunSetup(ctx); err != nil {
		return err
	}
	if err := r.ws.Campaigns.SubmitSpace(ctx); err != nil {
		return onTemporaryServer(err)
	}
	if err := r.data.FindPhotographs(ctx); err != nil {
		if project.Exists(r.ws.Like) {
			return err
		}
		r.ws.Warnf("like: %s is no folder, and the check cannot see your server's datasets.", r.ws.Like)
	}
	r.ws.Entry.Photographs = r.data.Photographs.Dataset

	if r.data.AwaitsLabels() {
		r.ws.Notef("labels: a run will ask for them. The check trains without them.")
		r.ws.Script.Labels = nil
	}
	return r.data.Read(ctx)
}

func onTemporaryServer(err error) error {
	return fmt.Errorf("%w\nThe check uses a temporary server, which has only the assets and datasets that the "+
		"project's setup imports", err)
}

// tryGenerator completes the check's campaign, and returns its number of samples.
func (r *checkRun) tryGenerator(ctx context.Context) (int64, error) {
	defer activity.Begin("Trying the generator")()

	if !workspace.HasLocalGenerator(r.ws.Project) {
		return 0, fmt.Errorf("--check does not use a server's workers, because their campaign would remain: "+
			"give the command of %s as generator in hone.yaml", r.ws.BaseCampaign.Generator)
	}
	stopWorker, err := r.ws.StartWorker(ctx, workspace.WorkerOptions{SpoolDir: workspace.CheckSpoolDir, Preview: r.preview})
	if err != nil {
		return 0, err
	}
	defer stopWorker()

	name := r.ws.Entry.Name
	r.ws.BaseCampaign = campaigns.CheckCampaign(r.ws.Project)
	document, err := r.ws.Campaigns.CheckDocument()
	if err != nil {
		return 0, err
	}
	if err := r.ws.Campaigns.Create(ctx, name, document); err != nil {
		return 0, onTemporaryServer(err)
	}

	stopWatching := r.ws.WatchFirstSamples(ctx, r.preview, name)
	defer stopWatching()
	if err := r.ws.Follower.AwaitSamples(ctx, name); err != nil {
		return 0, err
	}

	if err := r.noteRejections(ctx, name); err != nil {
		return 0, err
	}

	dataset, err := r.ws.Client.Dataset(ctx, name, 0 /* the latest version */)
	if err == nil {
		r.data.WarnOfSamples(ctx, dataset, r.ws.IsScript)
	}
	return dataset.Samples, err
}

func (r *checkRun) noteRejections(ctx context.Context, campaign string) error {
	status, err := r.ws.Client.Status(ctx)
	if err != nil {
		return err
	}
	rates, err := r.ws.Client.PassRates(ctx, campaign, api.Selection{AtLeast: status.Sequence})
	for _, gate := range rates.Gates {
		if gate.Rejected > 0 && slices.Contains(mediafile.WithGate(r.ws.BaseCampaign.Gates), gate.Name) {
			r.ws.Warnf("The gate %s rejected %d of %s. The last reason: %s.", gate.Name, gate.Rejected,
				humanize.Count(gate.Attempts, "sample"), humanize.Printable(gate.Reason))
		}
	}
	return err
}

// listSentFiles prints which files a run would send to a fleet, and which would stay.
func (r *checkRun) listSentFiles(ctx context.Context, inputs *project.GeneratorInputs) []project.FileGroup {
	if r.ws.Generator == "" {
		return nil
	}
	selection, err := inputs.Select(ctx)
	if err != nil {
		r.ws.Notef("The files could not be sent to a fleet: %v", err)
		return nil
	}

	r.ws.Notef("%s", selection.Describe())
	if err := selection.Manifest.CheckSize(); err != nil {
		r.ws.Notef("Only workers with a copy of the project could serve it: %v", err)
	}
	for _, warning := range selection.Warnings() {
		r.ws.Notef("%s", warning)
	}
	return selection.Groups
}
