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

// chooseEntry finds or adds the run's entry in the history. photographs names the dataset of the key like.
func (s *session) chooseEntry(ctx context.Context, photographs string, anyPhotographs bool) error {
	defer activity.Begin("Comparing the project with earlier runs")()

	if err := s.identifyCluster(ctx); err != nil {
		return err
	}
	s.setupDone = false // another entry has other policies

	replaces, err := s.history.Choose(history.Request{
		Sources:        s.sources,
		Fresh:          s.options.Fresh,
		Resume:         s.options.Resume,
		Photographs:    photographs,
		AnyPhotographs: anyPhotographs,
		IsTaken:        func(name string) (bool, error) { return s.campaigns.IsTaken(ctx, name) },
		FindShared:     func() (string, api.ExperimentTerms, error) { return s.findShared(ctx, photographs) },
	})
	if err == nil {
		err = s.updateEntry(ctx)
	}
	if err != nil {
		return err
	}

	// Retire the previous run's work: an edited generator must not continue its campaigns.
	if replaces {
		if err := s.pausePrevious(ctx); err != nil {
			return err
		}
		if err := os.RemoveAll(embedded.WorkerDir); err != nil { // it may hold undelivered samples of the other sources
			return err
		}
		if err := s.setUp(ctx); err != nil { // also after an edit was undone: the setup's files must be this version's
			return err
		}
	}
	return s.history.Save()
}

// settleName confirms or replaces the name that chooseEntry gave. It takes over the previous entry's name if that run
// failed before its first sample, and otherwise tells the user why the project has another name. It needs the
// generator's version, so the worker must have started.
func (r *experimentRun) settleName(ctx context.Context) error {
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
func (s *session) recordFiles() error {
	var err error
	isInHistory := s.entry.Name != "" && s.isResumable
	if isInHistory && s.entry.Data == nil && project.Exists(history.File) { // a failed first run discards the history
		s.entry.SetData(s.sources.UsedDataDigests())

		// Only a training accounts for a change of its data, so a run without one keeps the earlier inputs.
		if s.trainer.HasUnread() && (s.entry.Unread == nil || s.trainer.Elapsed() > 0) {
			s.entry.Unread = s.sources.TrainingInputs()
		}
		err = s.history.Save()
	}
	return errors.Join(err, s.sources.Close())
}
