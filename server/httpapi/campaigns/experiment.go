package campaigns

import (
	"cmp"
	"context"
	"fmt"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/experiments"
	"hone/server/httpapi/route"
)

type experimentRequest struct {
	Name    string `path:"name" doc:"The experiment" example:"shapes-first"`
	EvalSet string `query:"eval_set" example:"test" doc:"The evaluation set, NAME or NAME@VERSION. Default: one that all arms were evaluated on, held out if possible"`
}

// showExperiment describes each arm of an experiment, and compares its settings and its models with the control's.
func (c *routes) showExperiment(ctx context.Context, in *experimentRequest) (out api.Experiment, err error) {
	var e state.ExperimentView
	source := verdicts.Source{Query: c.Queries.Query}
	entries := 0
	c.View(ctx, func(s *state.State) {
		e, err = experiments.Find(s, in.Name)
		if err == nil {
			out = api.Experiment{Experiment: e.Name, Summary: new(experiments.Summary(s, &e))}
			source.Space = experiments.SpaceOf(s, &e)
			source.Sequence = s.Sequence()
			entries = len(s.LearnFrom(e.Members[0].Campaign))
		}
	})
	if err != nil {
		return out, err
	}

	// Describe the campaigns of the seed that the request names, or else of the first.
	control := arms.Campaign(in.Name, e.Arms[0].Name, 0)
	shown := cmp.Or(lists.Find(e.Members, func(m *state.Member) bool { return m.Campaign == control }), &e.Members[0])
	for _, member := range lists.Filter(e.Members, func(m state.Member) bool { return m.Seed == shown.Seed }) {
		arm, err := c.arm(ctx, member.Campaign, e.Arms[member.Arm].Name)
		if err != nil {
			return out, fmt.Errorf("campaign %s: %w", member.Campaign, err)
		}
		out.Arms = append(out.Arms, arm)
	}
	c.View(ctx, func(s *state.State) { describeArms(s, &out) })
	if !e.HasBefore() { // its campaign does not make its data
		compareArms(&out)
	}

	// Compare the arms' models, for each learn_from entry of the control.
	for entry := 0; entry < entries && err == nil; entry++ {
		source.Schema, err = api.Schema(ctx, source.Query, source.Space.Name, source.Sequence)
		if err == nil {
			err = addModels(ctx, &out, source, entry, in.EvalSet)
		}
	}
	if err != nil {
		return out, err
	}
	return out, c.addVerdicts(ctx, &out, &e, in.EvalSet)
}

// addVerdicts adds the verdict on each arm. If a program trains an experiment of one seed, it replaces what
// [addModels] has said about the same models.
func (c *routes) addVerdicts(ctx context.Context, out *api.Experiment, e *state.ExperimentView, evalSet string) error {
	var notes []string
	sentences := map[string]string{} // by arm
	for _, arm := range e.Arms[1:] {
		verdict, err := c.Judge.Verdict(ctx, e.Name, api.VerdictOptions{Arm: arm.Name, EvalSet: evalSet})
		obstacle, err := verdicts.Obstacle(err)
		if err != nil {
			return err
		}
		if obstacle != "" {
			notes = append(notes, obstacle)
			out.Obstacles = append(out.Obstacles, obstacle)
			continue
		}

		out.Verdicts = append(out.Verdicts, verdict)
		sentences[arm.Name] = verdict.Sentence
		for _, note := range append([]string{verdict.Scope}, verdict.Warnings...) {
			notes = lists.AppendUnique(notes, note)
		}
	}

	if e.Reported == "" || len(e.Arms[0].Campaigns) > 1 {
		return nil
	}
	out.Notes = notes
	task := space.VerdictTask(&loop.Space{Tasks: e.Tasks})
	for _, arm := range out.Arms {
		for i := range arm.Models {
			model := &arm.Models[i]
			model.Verdict = ""
			if len(arm.Models) == 1 || (task != nil && task.Name == model.Task) {
				model.Verdict = sentences[arm.Arm]
			}
		}
	}
	return nil
}

// compareArms lists the differences between each arm and the control, which is the first, that confound a comparison.
func compareArms(e *api.Experiment) {
	control := &e.Arms[0]
	for i := range e.Arms[1:] {
		a := &e.Arms[i+1]
		if a.Arm == arms.LabelsAlone { // it is meant to have no samples
			continue
		}
		if a.Requested != control.Requested {
			e.Uneven = append(e.Uneven, fmt.Sprintf("%s requests %s samples, and the control %s",
				a.Arm, humanize.Thousands(a.Requested), humanize.Thousands(control.Requested)))
		}
		if a.Round != control.Round {
			e.Uneven = append(e.Uneven,
				fmt.Sprintf("%s is in round %d, and the control in round %d", a.Arm, a.Round, control.Round))
		}
	}
}

// arm describes one arm of an experiment, with its cost, but without its models.
func (c *routes) arm(ctx context.Context, campaignName, name string) (api.ExperimentArm, error) {
	campaign, err := c.showCampaign(ctx, &route.Named{Name: campaignName})
	if err != nil {
		return api.ExperimentArm{}, err
	}

	out := api.ExperimentArm{
		Arm:       name,
		Campaign:  campaign.Name,
		Policy:    campaign.Policy,
		State:     campaign.State,
		Round:     campaign.Round,
		Requested: campaign.Requested,
		Committed: campaign.Committed,
		Rejected:  campaign.Rejected,
		Models:    []api.ExperimentModel{},
	}

	c.View(ctx, func(s *state.State) {
		if campaign.Round == 0 {
			return
		}

		var round api.Round
		round, err = decidedRound(s, &RoundPath{Name: campaign.Name, Number: campaign.Round})
		if err != nil || round.Decision == nil {
			return
		}

		// Boosted is the share of the latest round's training samples that goes to specific slices.
		for _, component := range round.Decision.Components {
			if component.Domain == sample.Train.String() && len(component.Slice) > 0 {
				out.Boosted += component.Share
			}
		}
	})

	if err == nil {
		out.Cost, out.Training, err = c.armCost(ctx, campaign.Name)
	}
	return out, err
}
