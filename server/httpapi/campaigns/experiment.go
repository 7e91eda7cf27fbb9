package campaigns

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/comparison"
	"hone/server/httpapi/route"
)

// controlArm is the arm that runs the experiment's document unchanged. Each arm is a campaign named EXPERIMENT.ARM.
const controlArm = "control"

type experimentRequest struct {
	Name    string `path:"name" doc:"The experiment. Its arms are the campaigns NAME.ARM, which include NAME.control" example:"shapes-first"`
	EvalSet string `query:"eval_set" example:"test" doc:"The evaluation set, NAME or NAME@VERSION. Default: one that all arms were evaluated on, held out if possible"`
}

func (c *routes) registerExperiments(to huma.API) {
	route.Add(to, c, c.showExperiment,
		route.Get("/v1/experiments/{name}", "show-experiment",
			"Compare the accuracy and cost of an experiment's arms", "Campaigns", api.RoleViewer))
}

// showExperiment describes each arm of an experiment, and compares its settings and its models with the control's.
func (c *routes) showExperiment(ctx context.Context, in *experimentRequest) (api.Experiment, error) {
	out := api.Experiment{Experiment: in.Name, Arms: []api.ExperimentArm{}}
	var names []string
	c.View(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			if arm, ok := strings.CutPrefix(campaign.Campaign.Name, in.Name+"."); ok && !strings.Contains(arm, ".") {
				names = append(names, arm)
			}
		}
	})

	i := slices.Index(names, controlArm)
	if i < 0 {
		return out, loop.NotFound("experiment",
			"there is no experiment %q: no campaign is called %s.%s (hone campaign list)", in.Name, in.Name, controlArm)
	}

	// Describe the arms, the control first.
	for _, name := range append([]string{controlArm}, slices.Delete(names, i, i+1)...) {
		arm, err := c.arm(ctx, in.Name, name)
		if err != nil {
			return out, fmt.Errorf("arm %s: %w", name, err)
		}
		out.Arms = append(out.Arms, arm)
	}

	source := comparison.Source{Query: c.Queries.Query}
	entries := 0
	c.View(ctx, func(s *state.State) {
		describeArms(s, &out)
		if control, ok := s.CampaignSpec(out.Arms[0].Campaign); ok {
			space, _ := s.Space(control.Space, 0)
			source.Space = space.Space
			source.Sequence = s.Sequence()
			entries = len(control.LearnFrom)
		}
	})

	compareArms(&out)

	// Compare the arms' models, for each learn_from entry of the control.
	var err error
	for entry := 0; entry < entries && err == nil; entry++ {
		source.Schema, err = api.Schema(ctx, source.Query, source.Space.Name, source.Sequence)
		if err == nil {
			err = addModels(ctx, &out, source, entry, in.EvalSet)
		}
	}
	return out, err
}

// compareArms lists the differences between each arm and the control, which is the first, that confound a comparison.
func compareArms(e *api.Experiment) {
	control := &e.Arms[0]
	for i := range e.Arms[1:] {
		a := &e.Arms[i+1]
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
func (c *routes) arm(ctx context.Context, experiment, name string) (api.ExperimentArm, error) {
	campaign, err := c.showCampaign(ctx, &route.Named{Name: experiment + "." + name})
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
			if component.Domain == loop.Train.String() && len(component.Slice) > 0 {
				out.Boosted += component.Share
			}
		}
	})

	if err == nil {
		out.Cost, out.Training, err = c.armCost(ctx, campaign.Name)
	}
	return out, err
}
