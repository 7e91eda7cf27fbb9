package campaigns

import (
	"cmp"
	"context"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/dataset/media/mediafile"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

func (c *routes) registerGates(to huma.API) {
	route.Add(to, c, c.changeGates,
		route.Post("/v1/campaigns/{name}/gates", "change-gates",
			"Replace a campaign's gates", "Campaigns", api.RoleTuner),
		"The new gates apply to all uncommitted samples, including those being checked. Samples that earlier gates",
		"rejected keep their judgement.")

	route.Add(to, c, c.listGates,
		route.Get("/v1/gates", "list-gates",
			"List gates, their requirements and the gate machines", "Campaigns", api.RoleViewer),
		"A gate rejects every sample that lacks one of its required members. A campaign is rejected if its generator",
		"declares that it does not produce such a member. An autoscaler of gate machines polls pool.wanted_slots.")
}

// listGates lists the gates and the sample members (files) that each requires. Only a pool has gate machines.
func (c *routes) listGates(context.Context, *struct{}) (api.GateList, error) {
	if pool, ok := c.Gates.(route.GatePool); ok {
		return pool.Describe(c.Coordinator.GateQueues()), nil
	}

	members := c.Gates.Members()
	out := api.GateList{Gates: make([]api.Gate, 0, len(members)), Pool: api.GatePool{Machines: []api.GateMachine{}}}
	var parameters map[string][]loop.GateParameter
	if gates, ok := c.Gates.(route.ConfigurableGates); ok {
		parameters = gates.Parameters()
	}
	for _, name := range lists.SortedKeys(members) {
		out.Gates = append(out.Gates, api.Gate{Name: name, Members: members[name], Parameters: parameters[name]})
	}
	return out, nil
}

// changeGates replaces a campaign's gates. A gate's setup is its parameters, with the versions of the datasets that
// they name; pinGates fixes those versions.
func (c *routes) changeGates(ctx context.Context, in *campaignRequest[api.ChangeGates]) (api.Campaign, error) {
	command := state.ChangeGates{
		Campaign:        in.Name,
		Version:         in.Body.Version,
		Gates:           in.Body.Gates,
		FalseRejections: in.Body.FalseRejections,
		Author:          in.Body.Author,
		Reason:          in.Body.Reason,
	}

	var current *loop.Campaign
	var space state.SpaceVersion
	c.View(ctx, func(s *state.State) {
		if campaign, ok := s.Campaign(in.Name); ok {
			current = campaign.Campaign
			space, _ = s.Space(current.Space, campaign.SpaceVersion)
		}
	})

	// Check the new gates on a copy of the campaign: their parameters, and that the generator produces what they need.
	if current != nil { // otherwise the state machine reports the unknown campaign
		if slices.Contains(current.Gates, mediafile.Gate) {
			command.Gates = mediafile.WithGate(command.Gates)
		}

		next := *current
		next.Gates = command.Gates
		next.GateSetups = loop.GateSetups{}
		next.FalseRejections = cmp.Or(in.Body.FalseRejections, current.FalseRejections)

		for name, values := range in.Body.Parameters {
			parameters, err := loop.CanonicalParameters(values)
			if err != nil {
				return api.Campaign{}, err
			}
			if parameters != nil {
				next.GateSetups[name] = loop.GateSetup{Parameters: parameters}
			}
		}

		if err := c.pinGates(ctx, space.Space, &next, nil); err != nil {
			return api.Campaign{}, err
		}
		command.Setups = next.GateSetups
		if err := c.Coordinator.Incompatibility(&next); err != nil {
			return api.Campaign{}, err
		}
	}

	return c.amend(ctx, in.Name, command.Version,
		func(_ *state.State, _ *state.Campaign, version int) (state.Command, func() error, error) {
			command.Version = version
			return state.Command{ChangeGates: &command}, nil, nil
		})
}
