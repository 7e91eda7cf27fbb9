package experiment

import (
	"context"
	"strings"

	"hone/loop/aggregate"
	"hone/loop/arms"
	"hone/loop/decide"
	"hone/runner/project"
	"hone/runner/workspace"
)

// This file warns, as early as possible, of a project whose arms cannot differ.

// warnOfDocuments warns, before any training, of a project whose arms cannot differ.
func warnOfDocuments(ws *workspace.Workspace) {
	if cannotSteer(ws.Project) {
		ws.Notef("Warning: nothing can steer Hone's arm, because steering begins with the second round, "+
			"and the campaign has one: raise its key rounds. %s", project.LikeRemedy)
	}
	if ws.Script.Format != "" && !strings.Contains(ws.Train, "{data}") {
		ws.WarnNow("The training command lacks the placeholder {data}, so it does not read the samples.")
	}
}

// cannotSteer reports whether a project's documents leave no way to steer.
func cannotSteer(p *project.Project) bool {
	return p.BaseCampaign.Rounds == 1 && !p.SteersWithoutModels()
}

// warnOfFirstModel warns if a job's first model shows that the job cannot steer, or that its scores are not used. It
// does nothing if the job has sealed no model yet, or once any model has been checked.
func (s *schedule) warnOfFirstModel(ctx context.Context, j project.Job) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	// A program that follows the rounds may spare the control the scores, which its policy would ignore.
	mayScoreInOtherArm := j.Arm == arms.Control && !s.ws.IsScript && s.ws.Sources.Mentions("HONE_ARM") &&
		s.ws.Sources.Mentions("log_scores")
	if s.firstModelChecked || mayScoreInOtherArm || !s.ws.TrainsOnCampaign(j.Arm) {
		return nil
	}

	models, err := s.ws.Trainer.SealedModels(ctx, j.Campaign)
	if err != nil || len(models) == 0 {
		return err
	}
	s.firstModelChecked = true

	hasScores := models[0].Scores > 0
	if hasScores && s.ws.TrainOnce == project.TrainOnceBoth {
		s.ws.Notef(`The model's scores steer nothing, because each arm trains only once. ` +
			`With "train_once: control" in hone.yaml, Hone's arm trains in every round.`)
	}
	if hasScores || s.ws.SteersWithoutModels() || s.ws.Policy.Strategy == decide.StrategySubmitted {
		return nil
	}

	counts, err := workspace.QueryRows[int](ctx, s.ws, models[0].Sequence, func(schema string) string {
		return queries.Text("steering_outcomes", schema, j.Campaign, aggregate.WholeSet)
	})
	if err == nil && counts[0] == 0 {
		s.ws.Notef("Warning: nothing steers Hone's arm so far, so both arms may get the same samples. The first model has "+
			"no sample scores (scores.* or run.log_scores), and no results by class or example on a set in the "+
			"campaign's learn_from. %s",
			project.LikeRemedy)
	}
	return err
}
