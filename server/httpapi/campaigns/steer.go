package campaigns

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/budget"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/experiments"
	"hone/server/httpapi/route"
)

// This file has the changes that a user makes to a campaign as a whole. To steer a campaign means here to pause, resume
// or close it (state.SteerCampaign), not to change what its rounds generate.

type extendRequest struct {
	CampaignPath
	Body api.Extend
}

// registerSteering adds the routes that control a campaign. Each is idempotent and returns the updated campaign.
func (c *routes) registerSteering(to huma.API) {
	route.Add(to, c, c.steerTo(state.Paused),
		route.Post("/v1/campaigns/{name}/pause", "pause-campaign",
			"Pause a campaign", "Campaigns", api.RoleTuner),
		"No round is decided and no unit is leased until the campaign is resumed. Units in flight finish and are",
		"committed, and a round that they complete is published.")

	route.Add(to, c, c.steerTo(state.Running),
		route.Post("/v1/campaigns/{name}/resume", "resume-campaign",
			"Resume a paused campaign", "Campaigns", api.RoleTuner),
		"Has no effect on a campaign that is not paused.")

	route.Add(to, c, c.steerTo(state.Closed),
		route.Post("/v1/campaigns/{name}/close", "close-campaign",
			"Close a campaign permanently", "Campaigns", api.RoleTuner),
		"No further round is decided and no unit is leased. Units in flight may still be committed; the remaining",
		"samples are cancelled. The last round is published with its committed samples, and published versions are",
		"kept.")

	route.Add(to, c, c.extendCampaign,
		route.Post("/v1/campaigns/{name}/extend", "extend-campaign",
			"Change a campaign's total samples, rounds or spending limit", "Campaigns", api.RoleTuner),
		"The values are totals: later rounds share the remaining samples. A finished campaign starts running again.")

	c.registerGates(to)
	c.registerTerms(to)
	c.registerKeys(to)

	watch := route.Get("/v1/campaigns/{name}/watch", "watch-campaign",
		"Watch a campaign until it ends", "Campaigns", api.RoleViewer)
	watch.Description = "Sends the current status as a line of JSON, and another line on every change; at most one per second if " +
		"only counts change. The stream ends when the campaign is done, done_short, or closed with nothing in flight. " +
		"It also ends when the server stops, and the client should then reconnect."
	watch.Responses = map[string]*huma.Response{"200": {
		Description: "One campaign status per line",
		Content: map[string]*huma.MediaType{
			api.NDJSON: {
				Schema: to.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[api.Campaign](), true, "Campaign"),
			}},
	}}
	huma.Register(to, watch, c.watchCampaign)
}

// steerTo returns the handler that pauses, resumes or closes a campaign.
func (c *routes) steerTo(
	target state.CampaignState,
) func(context.Context, *campaignRequest[*api.Steer]) (api.Campaign, error) {
	return func(ctx context.Context, in *campaignRequest[*api.Steer]) (api.Campaign, error) {
		command := state.SteerCampaign{Campaign: in.Name, To: target}
		if in.Body != nil {
			command.Author = in.Body.Author
			command.Reason = in.Body.Reason
		}

		steer := func() error {
			_, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
				current, _ := s.Steered(in.Name)
				next := command
				next.Version = current.Version()
				return state.Command{SteerCampaign: &next}, nil
			})
			return err
		}

		if target != state.Running {
			return c.respondAfterChange(ctx, in.Name, steer())
		}

		// A campaign that resumes spends money again, so the budgets must admit it.
		err := c.withinBudgets(ctx, func(b *budget.Ledger) error { return b.CheckResume(in.Name) }, steer)
		return c.respondAfterChange(ctx, in.Name, err)
	}
}

// respondAfterChange returns the response to a change whose result was err: that error, or else the changed
// campaign. It notifies the leader first, so that every lease granted after the response reflects the change.
func (c *routes) respondAfterChange(ctx context.Context, name string, err error) (api.Campaign, error) {
	if err != nil {
		return api.Campaign{}, replica.StaleAsConflict(err)
	}
	c.Coordinator.CampaignSteered(name)
	return c.showCampaign(ctx, &route.Named{Name: name})
}

// extendCampaign changes a campaign's totals. A command is valid for one version of the campaign only, so concurrent
// extensions never overwrite each other. After a concurrent change, a request that expects a version fails, and any
// other request computes its totals again, and must be admitted again with them (C36).
func (c *routes) extendCampaign(ctx context.Context, in *extendRequest) (api.Campaign, error) {
	var command state.Command
	var checkPolicy func() error
	var err error
	c.View(ctx, func(s *state.State) {
		command, err = in.command(s)
		if err == nil {
			err = experiments.CheckExtension(s, command.ExtendCampaign)
		}
		if campaign, _ := s.Campaign(in.Name); err == nil && command.ExtendCampaign.Rounds > campaign.Round {
			command.ExtendCampaign.PolicyVersion, checkPolicy = missedRollout(ctx, s, &campaign)
		}
	})
	if err != nil {
		return api.Campaign{}, err
	}
	if checkPolicy != nil && checkPolicy() != nil { // as at the rollout, a campaign that cannot use a version keeps its own
		command.ExtendCampaign.PolicyVersion = 0
	}

	err = c.withinBudgets(ctx, func(b *budget.Ledger) error { return b.CheckExtend(command.ExtendCampaign) },
		func() error {
			_, err := c.Node.Propose(ctx, command)
			return err
		})

	expectsVersion := in.Body.Version != 0
	if errors.Is(err, replica.ErrStale) && !expectsVersion && ctx.Err() == nil {
		return c.extendCampaign(ctx, in)
	}
	return c.respondAfterChange(ctx, in.Name, err)
}

// command returns the extension for the current state.
func (in *extendRequest) command(s *state.State) (state.Command, error) {
	campaign, ok := s.Campaign(in.Name)
	if !ok {
		return state.Command{}, route.MissingCampaign(in.Name)
	}

	hasTotals := in.Body.Samples != nil || in.Body.Rounds != nil
	if in.Body.SamplesPerRound > 0 && hasTotals {
		return state.Command{}, invalid.Errorf("samples_per_round", "a campaign without a last round has no totals").
			WithRemedy("omit samples and rounds")
	}

	next := in.newTotals(&campaign)
	allDecided := next.Rounds == campaign.Round && next.Samples == campaign.Domains[sample.Train].Quota
	if allDecided && in.Body.Money != nil && next.Money != campaign.Campaign.Money {
		return state.Command{}, loop.Conflict("rounds",
			"all %d rounds are decided, so more money would buy nothing: add rounds as well", next.Rounds)
	}

	toValidate := next
	if campaign.Round > 0 {
		toValidate.FirstSamples = 0 // the first round is decided, so its size no longer constrains the others
	}
	if err := toValidate.Validate(s.CampaignSpace(&campaign).Space); err != nil {
		return state.Command{}, err
	}

	newLimit := 0.0 // in the command, 0 leaves the spending limit unchanged
	if in.Body.Money != nil {
		newLimit = next.Money
	}
	return state.Command{ExtendCampaign: &state.ExtendCampaign{
		Campaign: in.Name,
		Version:  cmp.Or(in.Body.Version, campaign.Version),
		Samples:  next.Samples,
		Rounds:   next.Rounds,
		Money:    newLimit,
		Author:   in.Body.Author,
		Reason:   in.Body.Reason,

		SamplesPerRound: next.SamplesPerRound,
	}}, nil
}

// newTotals returns the campaign's definition with the requested samples, rounds and spending limit.
//
// For example, a user asked for 1,000 samples in 5 rounds, and the limit cut that to 600 in 3. A request in round 2
// that gives only more money yields 1,000 in 5 again. Once the last round is decided, omitted totals stay as they are.
func (in *extendRequest) newTotals(campaign *state.Campaign) loop.Campaign {
	next := *campaign.Campaign
	if campaign.Round < next.Rounds {
		// Restore the samples and rounds that the spending limit cut: Wanted is what a user last requested. The leader
		// cuts them again if the money is still insufficient.
		next.Samples = max(next.Samples, campaign.Wanted.Samples)
		next.Rounds = max(next.Rounds, campaign.Wanted.Rounds)
	}

	// Totals give a campaign a last round. The rounds up to it keep their size.
	next.SamplesPerRound = 0
	if perRound := cmp.Or(in.Body.SamplesPerRound, campaign.WantedPerRound); perRound > 0 {
		extension := state.ExtendCampaign{SamplesPerRound: perRound}
		totals := extension.UpToNextRound(&next, campaign.Round, campaign.Domains[sample.Train].Quota)
		next.Samples = totals.Samples
		next.Rounds = totals.Rounds

		// Without other totals it has no last round, even if its spending limit had ended it.
		keepsRounds := in.Body.Rounds == nil || *in.Body.Rounds == campaign.LastRound()
		if in.Body.Samples == nil && keepsRounds {
			next.SamplesPerRound = perRound
			next.ByMoney = false
			next.Money = *cmp.Or(in.Body.Money, &next.Money)
			return next
		}
		if in.Body.Rounds != nil {
			roundsLeft := uint64(max(0, *in.Body.Rounds-next.Rounds+1))
			next.Samples = next.Samples - perRound + perRound*roundsLeft
		}
	}

	if in.Body.Samples != nil {
		next.Samples = *in.Body.Samples
	}
	if in.Body.Rounds != nil {
		next.Rounds = *in.Body.Rounds
	}

	if in.Body.Money != nil {
		next.Money = *in.Body.Money
		if next.ByMoney && in.Body.Samples == nil {
			// Only money limits this campaign, so Samples is just a plan: at least PilotSamples per remaining round.
			// The leader works out what the money buys when the next round is due.
			decided := campaign.Domains[sample.Train].Quota
			remainingRounds := uint64(max(0, next.Rounds-campaign.Round))
			next.Samples = max(next.Samples, decided+remainingRounds*loop.PilotSamples)
		}
	}

	return next
}

// commandBuilder builds a command that changes a campaign at one of its versions. check, which may be nil, must succeed
// first; it runs without the state's lock.
type commandBuilder func(s *state.State, campaign *state.Campaign, version int) (command state.Command, check func() error, err error)

// amend changes a campaign at the version that the request expects. If that is 0, it takes the current version, and
// tries again after a concurrent change.
func (c *routes) amend(ctx context.Context, name string, expected int, build commandBuilder) (api.Campaign, error) {
	for {
		var command state.Command
		var check func() error
		err := route.MissingCampaign(name)
		c.View(ctx, func(s *state.State) {
			if campaign, ok := s.Campaign(name); ok {
				command, check, err = build(s, &campaign, cmp.Or(expected, campaign.Version))
			}
		})

		if err == nil && check != nil {
			err = check()
		}
		if err == nil {
			_, err = c.Node.Propose(ctx, command)
		}
		if !errors.Is(err, replica.ErrStale) || ctx.Err() != nil || expected != 0 {
			return c.respondAfterChange(ctx, name, err)
		}
	}
}
