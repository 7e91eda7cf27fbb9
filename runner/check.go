package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/rescue"
	"hone/loop/arms"
	"hone/media/mediafile"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
)

// This file implements --check. It takes the steps of a run with one small campaign, on a temporary server. So it needs
// to undo nothing: it writes neither to the history, nor to the stored samples, nor to another server.

// The temporary data of a check.
const (
	checkDir        = project.StateDir + "/check"
	checkServerDir  = checkDir + "/server"
	checkSpoolDir   = checkDir + "/worker"
	checkResultsDir = checkDir + "/results"
)

// checkRun is one execution of hone run --check.
type checkRun struct {
	realData

	preview *console.Preview
}

// Check tries a project on a few samples and a temporary server, and calls show.
func Check(ctx context.Context, options Options, show func(*CheckResult) error) error {
	r := &checkRun{realData: realData{session: newSession(options)}}
	r.isResumable = false
	if err := r.openForTraining(); err != nil {
		return err
	}
	r.tests = checks.NewTests(r.Project, r.WarnOnce)
	r.preview = r.newPreview()
	return r.supervise(ctx, func(ctx context.Context) error { return r.runCheck(ctx, show) })
}

// runCheck tries the project on a few samples, and shows the result.
func (r *checkRun) runCheck(ctx context.Context, show func(*CheckResult) error) (err error) {
	defer func() { err = errors.Join(err, r.removeCheck()) }()

	stopServer, err := r.startServer(ctx, checkServerDir, cmp.Or(r.options.Listen, embedded.AnyFreePort))
	if err != nil {
		return err
	}
	defer stopServer()

	if err := r.prepareCheck(ctx); err != nil {
		return err
	}

	// What the commands write into the project must not outdate the stored samples.
	inputs, err := project.OpenInputs(r.sources)
	if err != nil {
		return err
	}
	defer inputs.Close()

	result := &CheckResult{RealSets: append([]string{}, r.descriptions...), Results: []SetResult{}}
	result.Files = r.listSentFiles(ctx, inputs)
	r.PrintWarning(r.campaigns.BlockWarning())
	result.Generated, err = r.tryGenerator(ctx)
	if err == nil && r.before != nil {
		result.Before, err = r.before.Check(ctx, r.entry.Name)
	}
	if result.Before != "" {
		r.Notef("before: %s.", result.Before)
	}
	if err == nil && r.Train != "" {
		result.Results, err = r.tryTrainer(ctx)
	}
	if err != nil {
		return err
	}

	result.Samples = append([]console.Sample{}, r.preview.Samples()...)
	result.Warnings = append([]string{}, r.Warnings()...)
	return show(result)
}

// removeCheck deletes the data of a check, including one that was killed.
func (s *session) removeCheck() error {
	if err := s.rescueFiles(checkDir); err != nil {
		return err
	}
	return os.RemoveAll(checkDir)
}

// prepareCheck runs the setup if necessary, and reads the real data.
func (r *checkRun) prepareCheck(ctx context.Context) error {
	// The name is new, so that a trainer does not resume from the checkpoints of an earlier check.
	r.entry.Suffix = strings.ToLower(rand.Text()[:6])
	r.entry.Name = "check-" + r.entry.Suffix
	if err := r.useServer(ctx); err != nil {
		return err
	}

	r.trainer.CheckData = r.checkTrainingData
	r.trainer.TemporaryDir = checkResultsDir
	if _, err := rescue.Mark(checkResultsDir); err != nil { // the trainer may move the user's files into {results}
		return err
	}

	// Another setup could change the data of a begun experiment, so it runs only if the temporary server may need it.
	r.setupRan = history.HasBegun(r.Project, r.sources) && !r.sources.SetupUsesHone()
	if err := r.runSetup(ctx); err != nil {
		return err
	}
	if err := r.campaigns.SubmitSpace(ctx); err != nil {
		return onTemporaryServer(err)
	}
	if err := r.findPhotographs(ctx); err != nil {
		if project.Exists(r.Like) {
			return err
		}
		r.Warnf("like: %s is no folder, and the check cannot see your server's datasets.", r.Like)
	}
	r.entry.Photographs = r.photographs.Dataset

	if r.awaitsLabels() {
		r.Notef("labels: a run will ask for them. The check trains without them.")
		r.Script.Labels = nil
	}
	return r.readRealSets(ctx)
}

func onTemporaryServer(err error) error {
	return fmt.Errorf("%w\nThe check uses a temporary server, which has only the assets and datasets that the "+
		"project's setup imports", err)
}

// tryGenerator completes the check's campaign, and returns its number of samples.
func (r *checkRun) tryGenerator(ctx context.Context) (int64, error) {
	defer activity.Begin("Trying the generator")()

	if !r.hasLocalGenerator() {
		return 0, fmt.Errorf("--check does not use a server's workers, because their campaign would remain: "+
			"give the command of %s as generator in hone.yaml", r.BaseCampaign.Generator)
	}
	stopWorker, err := r.startWorker(ctx, workerOptions{spoolDir: checkSpoolDir, preview: r.preview})
	if err != nil {
		return 0, err
	}
	defer stopWorker()

	name := r.entry.Name
	r.BaseCampaign = campaigns.CheckCampaign(r.Project)
	document, err := r.campaigns.CheckDocument()
	if err != nil {
		return 0, err
	}
	if err := r.campaigns.Create(ctx, name, document); err != nil {
		return 0, onTemporaryServer(err)
	}

	stopWatching := r.watchFirstSamples(ctx, r.preview, name)
	defer stopWatching()
	if err := r.follower.AwaitSamples(ctx, name); err != nil {
		return 0, err
	}

	if err := r.noteRejections(ctx, name); err != nil {
		return 0, err
	}

	dataset, err := r.client.Dataset(ctx, name, 0 /* the latest version */)
	if err == nil {
		r.warnOfSamples(ctx, dataset, r.IsScript)
	}
	return dataset.Samples, err
}

func (r *checkRun) noteRejections(ctx context.Context, campaign string) error {
	status, err := r.client.Status(ctx)
	if err != nil {
		return err
	}
	rates, err := r.client.PassRates(ctx, campaign, api.Selection{AtLeast: status.Sequence})
	for _, gate := range rates.Gates {
		if gate.Rejected > 0 && slices.Contains(mediafile.WithGate(r.BaseCampaign.Gates), gate.Name) {
			r.Warnf("The gate %s rejected %d of %s. The last reason: %s.", gate.Name, gate.Rejected,
				humanize.Count(gate.Attempts, "sample"), humanize.Printable(gate.Reason))
		}
	}
	return err
}

// tryTrainer trains on the check's campaign, and returns the results.
func (r *checkRun) tryTrainer(ctx context.Context) ([]SetResult, error) {
	r.warnOfDocuments()
	r.readKnownExamples(ctx, r.options.Seeds)

	trainings := newSchedule(&r.realData, r.options.Seeds, nil /* record */)
	r.trainer.AfterRound = trainings.warnOfFirstModel
	job := trainings.newJob(r.entry.Name, arms.Hone, 0)
	job.Slot = "0"

	// Watching also announces a job's requests for labels.
	stopWatching := embedded.Background(ctx, "campaign", r.fail, func(ctx context.Context) error {
		return r.follower.Watch(ctx, job.Campaign, func(*api.Campaign) (bool, error) { return false, nil })
	})
	defer stopWatching()

	var err error
	if r.IsScript {
		err = r.trainer.RunScript(ctx, ctx, job)
	} else {
		err = r.trainer.RunProgram(ctx, job)
	}
	if err != nil {
		return nil, err
	}

	model, err := trainings.lastModel(ctx, job.Campaign)
	if err != nil {
		return nil, err
	}
	overlapping, overlapErr := trainings.overlappingSets(ctx, model)
	results, err := r.resultsOf(ctx, model, overlapping)
	return results, cmp.Or(overlapErr, err)
}

// listSentFiles prints which files a run would send to a fleet, and which would stay.
func (r *checkRun) listSentFiles(ctx context.Context, inputs *project.GeneratorInputs) []project.FileGroup {
	if r.Generator == "" {
		return nil
	}
	selection, err := inputs.Select(ctx)
	if err != nil {
		r.Notef("The files could not be sent to a fleet: %v", err)
		return nil
	}

	r.Notef("%s", selection.Describe())
	if err := selection.Manifest.CheckSize(); err != nil {
		r.Notef("Only workers with a copy of the project could serve it: %v", err)
	}
	for _, warning := range selection.Warnings() {
		r.Notef("%s", warning)
	}
	return selection.Groups
}
