package experiments

import (
	"encoding/json"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// GrowthReason marks an extension by hone run. Its author cannot, because a token's name replaces that.
const GrowthReason = "the project asks for more samples"

// CheckExtension keeps the size and the compared round of a project's arms (C41). Only hone run extends them, all alike
// and before they are trained.
func CheckExtension(s *state.State, extension *state.ExtendCampaign) error {
	c, _ := s.Campaign(extension.Campaign)
	e, isArm := s.Experiment(s.MembershipOf(extension.Campaign).Experiment)
	if !isArm || e.Reported == "" || e.Project == "" || extension.Reason == GrowthReason {
		return nil
	}
	keepsSize := extension.Samples == c.Campaign.Samples && extension.Rounds == c.Campaign.Rounds
	if extension.SamplesPerRound == 0 && keepsSize {
		return nil
	}
	return loop.Conflict("", "%s is an arm of experiment %s, whose verdict another size would change. "+
		"For more of its samples: hone make --from %[1]s -n N", extension.Campaign, e.Name)
}

// EncodeTerms returns terms as the state stores them.
func EncodeTerms(t *api.ExperimentTerms) *state.ExperimentTerms {
	document, _ := json.Marshal(t) // it has only strings and integers
	return &state.ExperimentTerms{
		ID:           t.ID,
		Runner:       t.Runner,
		Run:          t.Run,
		SpaceVersion: t.SpaceVersion,
		Document:     string(document),
	}
}

// Terms returns the terms of an experiment, which are zero if it has none.
func Terms(s *state.State, name string) (terms api.ExperimentTerms, _ error) {
	e, err := Find(s, name)
	if err == nil && e.Terms != nil {
		err = json.Unmarshal([]byte(e.Terms.Document), &terms)
	}
	return terms, err
}
