package httpapi

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// Gates is the registry of gates. The stage in package gate implements it.
type Gates interface {
	// CheckGates returns an error if a name is not a known gate.
	CheckGates(names []string) error
	// Members returns the known gates, each with the members that it requires in every sample.
	Members() map[string][]string
}

type changeGatesRequest struct {
	Name string `path:"name" doc:"The campaign" example:"loop"`
	Body api.ChangeGates
}

func (c *control) gates(to huma.API) {
	o := operation(http.MethodPost, "/v1/campaigns/{name}/gates", "change-gates", "Replace a campaign's gates", "Campaigns")
	o.Description = "The new gates apply to all uncommitted samples, including those being checked. Samples that earlier gates " +
		"rejected keep their verdict."
	huma.Register(to, o, handler(c, c.changeGates))
	o = operation(http.MethodGet, "/v1/gates", "list-gates", "List gates and their requirements", "Campaigns")
	o.Description = "A gate rejects every sample that lacks one of its required members. A campaign is rejected if its generator " +
		"declares that it does not produce such a member."
	huma.Register(to, o, handler(c, c.listGates))
}

func (c *control) listGates(context.Context, *struct{}) (api.GateList, error) {
	members := c.o.Gates.Members()
	out := api.GateList{Gates: make([]api.Gate, 0, len(members))}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		out.Gates = append(out.Gates, api.Gate{Name: name, Members: members[name]})
	}
	return out, nil
}

func (c *control) changeGates(ctx context.Context, in *changeGatesRequest) (api.Campaign, error) {
	if err := c.o.Gates.CheckGates(in.Body.Gates); err != nil {
		return api.Campaign{}, err
	}
	command := state.ChangeGates{Campaign: in.Name, Version: in.Body.Version, Gates: in.Body.Gates, Author: in.Body.Author, Reason: in.Body.Reason}
	var asked *loop.Campaign
	c.node.View(func(s *state.State) { asked, _ = s.Asked(in.Name) })
	if asked != nil { // otherwise the state machine reports the unknown campaign
		next := *asked
		next.Gates = in.Body.Gates
		if err := c.coordinator.Misfit(&next); err != nil {
			return api.Campaign{}, err
		}
	}
	var err error
	if command.Version != 0 {
		_, err = c.node.Propose(ctx, state.Command{ChangeGates: &command})
	} else {
		_, err = c.node.ProposeAnew(ctx, func(s *state.State) (state.Command, error) {
			next := command
			if campaign, ok := s.Campaign(in.Name); ok {
				next.Version = campaign.Version
			}
			return state.Command{ChangeGates: &next}, nil
		})
	}
	return c.steered(ctx, in.Name, err)
}

// fits rejects a campaign whose generator cannot produce what it requests. If the campaign exists, the request is a
// retry and is accepted.
func (c *control) fits(campaign *loop.Campaign) error {
	if c.campaignExists(campaign.Name) {
		return nil
	}
	return c.coordinator.Misfit(campaign)
}
