package runner

import (
	"context"
	"errors"
	"os"
	"slices"

	"hone/api"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/trainer"
	"hone/runner/userdata/realimages"
)

// chooseEntry finds or adds the run's entry in the history.
func (r *run) chooseEntry(ctx context.Context) error {
	defer activity.Begin("Comparing the project with earlier runs")()

	if err := r.identifyCluster(ctx); err != nil {
		return err
	}
	r.setupDone = false // another entry has other policies

	replaces, err := r.history.Choose(history.Request{
		Sources:        r.sources,
		Fresh:          r.fresh,
		Resume:         r.resume,
		Photographs:    r.photographs.Dataset,
		AnyPhotographs: r.hosting, // hone make neither reads nor records the key like
		IsTaken:        func(name string) (bool, error) { return r.campaigns.IsTaken(ctx, name) },
		FindShared:     func() (string, api.ExperimentTerms, error) { return r.findShared(ctx) },
	})
	if err == nil {
		err = r.updateEntry(ctx)
	}
	if err != nil {
		return err
	}

	// Retire the previous run's work: an edited generator must not continue its campaigns.
	if replaces {
		if err := r.pausePrevious(ctx); err != nil {
			return err
		}
		if err := os.RemoveAll(embedded.WorkerDir); err != nil { // it may hold undelivered samples of the other sources
			return err
		}
		if err := r.setUp(ctx); err != nil { // also after an edit was undone: the setup's files must be this version's
			return err
		}
	}
	return r.history.Save()
}

// settleName confirms or replaces the name that chooseEntry gave. It takes over the previous entry's name if that run
// failed before its first sample, and otherwise tells the user why the project has another name. It needs the
// generator's version, so the worker must have started.
func (r *run) settleName(ctx context.Context) error {
	previous := &r.history.Previous
	if previous.Name == "" {
		return nil
	}
	canTakeOver, err := r.campaigns.CanTakeOver(ctx, previous)
	if err != nil {
		return err
	}
	_, started, err := r.campaigns.Find(ctx, r.CampaignsOf(r.entry.Name)[0])
	if err != nil {
		return err
	}
	if canTakeOver && !started {
		err := r.history.TakePreviousName()
		r.noteArms()
		return err
	}

	if changed := r.history.Change(r.sources); changed != "" {
		r.Notef("The project has changed: %s.", humanize.Printable(r.Path(changed)))
	}
	r.Notef("It runs as %s. The data of %s are kept.", r.entry.Name, previous.Name)
	return nil
}

// serverHasNoWork reports whether it is certain that no campaign has generated a sample, and nobody was asked for a label.
func serverHasNoWork(ctx context.Context, client *api.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, trainer.StopGrace)
	defer cancel()
	if requests, err := client.LabelRequests(ctx, "", false /* open */); err != nil || len(requests) > 0 {
		return false
	}
	all, err := client.Campaigns(ctx)
	return err == nil && !slices.ContainsFunc(all, func(c api.CampaignSummary) bool { return c.Committed > 0 })
}

// discardState undoes a project's first run, so that the next is free to change any document under the same names.
func discardState() error {
	return errors.Join(os.RemoveAll(embedded.ServerDir), os.RemoveAll(embedded.WorkerDir), os.RemoveAll(history.File),
		os.RemoveAll(reuse.Dir), os.RemoveAll(realimages.Dir))
}

// recordFiles notes the state in which the run leaves the project's files, so that the next can tell the user's changes
// from the run's own. Later calls do nothing.
func (r *run) recordFiles() error {
	var err error
	isInHistory := r.entry.Name != "" && !r.checking
	if isInHistory && r.entry.Data == nil && project.Exists(history.File) { // a failed first run discards the history
		r.entry.SetData(r.sources.UsedDataDigests())

		// Only a training accounts for a change of its data, so a run without one keeps the earlier inputs.
		if r.trainer.HasUnread() && (r.entry.Unread == nil || r.trainer.Elapsed() > 0) {
			r.entry.Unread = r.sources.TrainingInputs()
		}
		err = r.history.Save()
	}
	return errors.Join(err, r.sources.Close())
}
