package workspace

import (
	"context"
	"errors"
	"os"

	"hone/api"
	"hone/dataset/files/export"
	"hone/internal/activity"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
)

// ChooseEntry finds or adds the run's entry in the history. photographs names the dataset of the key like.
func (w *Workspace) ChooseEntry(ctx context.Context, photographs string, anyPhotographs bool) error {
	defer activity.Begin("Comparing the project with earlier runs")()

	if err := w.IdentifyCluster(ctx); err != nil {
		return err
	}
	w.hasSubmitted = false // another entry has other policies

	replaces, err := w.History.Choose(history.Request{
		Sources:        w.Sources,
		Fresh:          w.Options.Fresh,
		Resume:         w.Options.Resume,
		Photographs:    photographs,
		AnyPhotographs: anyPhotographs,
		IsTaken:        func(name string) (bool, error) { return w.Campaigns.IsTaken(ctx, name) },
		FindShared:     func() (string, api.ExperimentTerms, error) { return w.findShared(ctx, photographs) },
	})
	if err == nil {
		err = w.updateEntry(ctx)
	}
	if err != nil {
		return err
	}

	// Retire the previous run's work: an edited generator must not continue its campaigns.
	if replaces {
		if err := w.pausePrevious(ctx); err != nil {
			return err
		}
		if err := os.RemoveAll(embedded.WorkerDir); err != nil { // the folder may hold undelivered samples of the other sources
			return err
		}

		// The setup's files must be those of this version, also after an edit was undone.
		if err := w.SetUpAndSubmit(ctx); err != nil {
			return err
		}
	}
	return w.History.Save()
}

// RecordFiles notes the state in which the run leaves the project's files, so that the next can tell the user's changes
// from the run's own. Later calls do nothing.
func (w *Workspace) RecordFiles() error {
	var err error
	isInHistory := w.Entry.Name != "" && w.isResumable
	if isInHistory && w.Entry.Data == nil && project.Exists(history.File) { // a failed first run discards the history
		w.Entry.SetData(w.Sources.UsedDataDigests())

		// Only a training accounts for a change of its data, so a run without one keeps the earlier inputs.
		if w.Trainer.HasUnread() && (w.Entry.Unread == nil || w.Trainer.Elapsed() > 0) {
			w.Entry.Unread = w.Sources.TrainingInputs()
		}
		err = w.History.Save()
	}
	return errors.Join(err, w.Sources.Close())
}

// ValidationNumbering returns the format and the classes of the validation data.
func (w *Workspace) ValidationNumbering() export.Numbering {
	defer activity.Begin("Reading the classes of the validation data")()

	return export.ValidationNumbering(w.Script.Validation, w.Reading(""))
}

// CheckUnedited returns a conflict if the project's code was edited while the operation ran: the next training job would
// differ from the last. With --resume, it records the edit instead.
func (w *Workspace) CheckUnedited() error {
	name := w.Sources.EditedCode()
	switch {
	case name == "":
		return nil
	case w.Options.Resume:
		w.Entry.EditedMidway = true
		return w.History.Save()
	default:
		return loop.Conflict("",
			"%s was edited during the run, so the arms would not be comparable. Undo the edit and repeat the command to continue, "+
				"or only repeat it to start new campaigns; --resume continues despite the edit", w.Path(name))
	}
}
