package experiment

import (
	"context"
	"fmt"
	"slices"

	"hone/dataset/files/export"
	"hone/internal/lists"
	"hone/runner/userdata/labelrequest"
	"hone/runner/userdata/realimages"
	"hone/runner/userdata/testimages"
)

// askForLabels waits until people have labelled the photographs that Hone chooses, unless the project has labels.
func (r *experimentRun) askForLabels(ctx context.Context) error {
	if !r.data.AwaitsLabels() {
		return nil
	}

	// The policies are submitted later, because their names depend on the run's entry in the history.
	if err := r.ws.RunSetup(ctx); err != nil {
		return err
	}
	if err := r.ws.Campaigns.SubmitSpace(ctx); err != nil {
		return err
	}
	asker := labelrequest.Asker{
		Project:       r.ws.Project,
		Session:       r.data.PhotoSession(),
		TrainingPaths: r.ws.Sources.TrainingPaths(),
	}
	if err := asker.Ask(ctx); err != nil {
		return fmt.Errorf("labels: %w", err)
	}

	// The folder's new files are a part of the project, and not an edit during the run.
	return r.ws.ReopenSources()
}

// recordAnswers gives the label request the answers that people have put into the folder.
func (r *experimentRun) recordAnswers(ctx context.Context) {
	if r.ws.Trainer.Labelled == nil || r.ws.Script.Labels.Ask == 0 {
		return
	}
	asker := labelrequest.Asker{Project: r.ws.Project, Session: r.data.PhotoSession()}
	if err := asker.RecordAnswers(ctx, r.ws.Trainer.Labelled); err != nil {
		r.ws.Notef("Warning: the label request stays open, which does not affect the run: %v.", err)
	}
}

// saveRealImages records the labelled real images that the experiment's page shows.
func (r *experimentRun) saveRealImages() error {
	sets := slices.Clone(r.data.RealImages)
	if labels := r.ws.Trainer.Labelled; labels != nil {
		set := realimages.OfLabels(labels)
		steering := r.data.Objects.Files()
		if r.ws.Like == "" || (len(steering) > 0 && slices.Contains(labels.Paths(), steering[0])) {
			set.Dataset = r.ws.Entry.Terms.Objects.Dataset
		}
		sets = append(sets, set)
	}
	return realimages.Save(r.ws.Entry.Name, r.ws.Entry.Suffix, sets)
}

// sendTestImages gives the server the images that the experiment's outcomes name.
func (r *experimentRun) sendTestImages(ctx context.Context) {
	if !r.ws.IsScript || !testimages.MaySend(ctx, r.ws) {
		return
	}
	for _, set := range lists.SortedKeys(r.ws.Script.Sets()) {
		sender := testimages.Sender{Workspace: r.ws, Subject: r.ws.Entry.Name, Set: set, EvalSet: set}
		err := sender.SendNamed(ctx, r.ws.Campaigns.Names(r.seeds))
		if err != nil && ctx.Err() == nil {
			r.ws.Warnf("The web UI lacks the images of %s: %v.", set, err)
		}
	}
}

// checkAndRecordData is like checkTrainingData, and also records the classes of the data.
func (r *experimentRun) checkAndRecordData(
	ctx context.Context, campaign string, round int, folder *export.Folder,
) error {
	if err := r.data.CheckTrainingData(ctx, campaign, round, folder); err != nil {
		return err
	}
	r.record.noteClasses(campaign, folder.Numbering())
	return nil
}
