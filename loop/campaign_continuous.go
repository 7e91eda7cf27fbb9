package loop

import (
	"hone/internal/invalid"
	"hone/loop/sample"
	"hone/loop/space"
)

// The values of Campaign.Weights and Campaign.RetiredSamples. A campaign stores their defaults as "".
const (
	WeightsPresent = "present"
	RetiredDrop    = "drop"
)

// hasSeveralRounds reports whether a second round is planned, or will be.
func (c *Campaign) hasSeveralRounds() bool { return c.Rounds > 1 || c.SamplesPerRound > 0 }

// validateContinuous checks the keys of a campaign that runs while deployment changes.
func (c *Campaign) validateContinuous() error {
	hasList := len(c.Make) > 0
	mayAwaitPhotographs := c.FollowDeployment && c.TiltBy == LikenessGate
	switch {
	case c.Weights != "" && c.Weights != WeightsPresent:
		return invalid.Errorf("weights", "%q is not a way of weighting", c.Weights).WithRemedy("round or present")
	case c.RetiredSamples != "" && c.RetiredSamples != RetiredDrop:
		return invalid.Errorf("retired_samples", "%q is not a choice", c.RetiredSamples).WithRemedy("keep or drop")
	case c.KeepRounds < 0 || c.KeepRounds > space.MaxRounds:
		return invalid.Errorf("keep_rounds", "%d rounds; 1 to %d are allowed", c.KeepRounds, space.MaxRounds)
	case c.FollowDeployment && hasList:
		return invalid.Errorf("follow_deployment", "a campaign with a make list follows only that list").
			WithRemedy("remove follow_deployment, or make")
	case c.SamplesPerRound == 0:
		return nil
	case c.SamplesPerRound >= sample.MaxQuota:
		return invalid.TooMany("samples_per_round", c.SamplesPerRound, "samples", sample.MaxQuota-1)
	case len(c.LearnFrom) == 0 && !mayAwaitPhotographs:
		return invalid.Errorf("learn_from", "with samples_per_round, the rounds would wait for no model, and never pause").
			WithRemedy("name the model line that is trained on them: learn_from: [{model_line: NAME}]; " +
				"or let new photographs begin each round, with tilt_by: likeness and follow_deployment")
	case c.Advance == AdvancePublished:
		return invalid.Errorf("advance", "the rounds would wait for no model, and never pause").
			WithRemedy("remove advance, or replace samples_per_round with samples and rounds")
	case c.Deadline != Deadline{}:
		return invalid.Errorf("deadline", "a campaign without a last round cannot finish by a deadline").
			WithRemedy("remove it; until: [{date: ...}] ends the campaign on a day")
	}
	return nil
}
