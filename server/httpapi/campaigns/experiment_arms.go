package campaigns

import (
	"context"
	"reflect"
	"slices"

	"hone/api"
	"hone/coordinator/budget"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/experiments"
	"hone/server/httpapi/route"
)

// describeArms lists the settings and held factors in which each arm differs from the control, and notes an arm whose
// evaluation samples have other settings.
func describeArms(s *state.State, e *api.Experiment) {
	var controlTraits []string
	var controlEvaluationRules loop.SettingsRules
	for i := range e.Arms {
		arm := &e.Arms[i]
		campaign, ok := s.Campaign(arm.Campaign)
		if !ok {
			continue
		}

		if i == 0 && e.Summary.Training.Before != "" { // its campaign does not make its data
			data, _ := s.TrainingData(arm.Campaign)
			arm.Requested = data.Samples
			arm.Committed = data.Samples
		}

		traits := experiments.SettingTraits(s, &campaign)

		// Keep the rules that apply to evaluation samples. The first arm is the control.
		rules := append(loop.SettingsRules{{Settings: campaign.Campaign.Settings}}, campaign.Campaign.SettingsFor...)
		rules = slices.DeleteFunc(rules, func(r loop.SettingsRule) bool { return r.Split == sample.Train.String() })
		if i == 0 {
			controlTraits = traits
			controlEvaluationRules = rules
			continue
		}

		arm.Differs = slices.DeleteFunc(traits, func(trait string) bool {
			return slices.Contains(controlTraits, trait)
		})
		if campaign.Requested[sample.Evaluation] > 0 && !reflect.DeepEqual(rules, controlEvaluationRules) {
			e.Uneven = append(e.Uneven, arm.Arm+" generates its evaluation samples with other settings than the control")
		}
	}
}

// armCost returns what a campaign has spent in all, and on its training samples. It divides cost as the cost report
// does.
func (c *routes) armCost(ctx context.Context, name string) (total, training api.Cost, err error) {
	var campaign state.Campaign
	var sequence uint64
	c.View(ctx, func(s *state.State) {
		campaign, _ = s.Campaign(name)
		sequence = s.Sequence()
	})
	if campaign.Spent.Millis == 0 {
		return total, training, nil
	}
	schema, err := api.Schema(ctx, c.Queries.Query, campaign.Campaign.Space, sequence)
	if err != nil {
		return total, training, err
	}
	splits, err := route.Select[budget.Work](ctx, c.Queries, queries.Text("workBySplit", schema, name), sequence)
	if err != nil {
		return total, training, err
	}

	var trainingSpent state.Spent
	for _, row := range budget.Apportion(campaign.Spent, splits, api.CauseLost) {
		if row.Slice == sample.Train.String() {
			trainingSpent = trainingSpent.Plus(state.Spent{Millis: row.Millis, Micros: uint64(row.Cost)})
		}
	}
	return metered(campaign.Campaign, campaign.Spent), metered(campaign.Campaign, trainingSpent), nil
}
