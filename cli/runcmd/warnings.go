package runcmd

import (
	"context"
	"strings"

	"hone/cli/runcmd/project"
	"hone/loop/arms"
)

// This file warns, as early as possible, of a project whose arms cannot differ.

// warnOfDocuments warns, before any training, of a project whose arms cannot differ.
func (r *run) warnOfDocuments() {
	if r.BaseCampaign.Rounds == 1 && !r.SteersWithoutModels() {
		r.notef("Warning: nothing can steer Hone's arm, because steering begins with the second round, "+
			"and the campaign has one. %s", project.LikeRemedy)
		r.firstModelChecked = true
	}
	if r.Script.Format != "" && !strings.Contains(r.Train, "{data}") {
		r.warnNow("The training command lacks the placeholder {data}, so it does not read the samples.")
	}
}

// warnOfFirstModel warns if a job's first model shows that the job cannot steer, or that its scores are not used. It
// does nothing if the job has sealed no model yet, or once any model has been checked.
func (r *run) warnOfFirstModel(ctx context.Context, j project.Job) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	// A program that follows the rounds may spare the control the scores, which its policy would ignore.
	mayScoreInOtherArm := j.Arm == arms.Control && !r.IsScript && r.sources.Mentions("HONE_ARM") &&
		r.sources.Mentions("log_scores")
	if r.firstModelChecked || mayScoreInOtherArm {
		return nil
	}

	models, err := r.trainer.SealedModels(ctx, j.Campaign)
	if err != nil || len(models) == 0 {
		return err
	}
	r.firstModelChecked = true

	hasScores := models[0].Scores > 0
	if hasScores && r.TrainOnce == project.TrainOnceBoth {
		r.notef(`The model's scores steer nothing, because each arm trains only once. ` +
			`With "train_once: control" in hone.yaml, Hone's arm trains in every round.`)
	}
	if hasScores || r.SteersWithoutModels() {
		return nil
	}

	counts, err := queryRows[int](ctx, r, models[0].Sequence, func(schema string) string {
		return queries.Text("steering_outcomes", schema, j.Campaign)
	})
	if err == nil && counts[0] == 0 {
		r.notef("Warning: nothing steers Hone's arm, so both arms will train on the same samples. The first model has "+
			"no sample scores (scores.* or run.log_scores), and no outcomes that the campaign learns from. %s",
			project.LikeRemedy)
	}
	return err
}

func (r *run) printWarning(warning string) {
	if warning != "" {
		r.notef("Warning: %s", warning)
	}
}
