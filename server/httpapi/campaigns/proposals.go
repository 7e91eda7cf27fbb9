package campaigns

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// A campaign that needs approval does not open its rounds itself. Each decided round becomes a proposal, which a user
// approves, rejects or amends. That is the proposal's ruling. A campaign's proposals have serial numbers, from 1.
// An amendment adds pins, which give a slice a fixed share of the round, and bans, which deny it extra samples.

// roundRequest is a request with a body about the round that the path names.
type roundRequest[T any] struct {
	CampaignPath
	Number int `path:"number" minimum:"1" doc:"The round, from 1"`
	Body   T
}

func (c *routes) registerProposals(to huma.API) {
	route.Add(to, c, c.listProposals,
		route.Get("/v1/campaigns/{name}/proposals", "list-proposals",
			"List a campaign's proposals and their states", "Rounds", api.RoleViewer))

	route.Add(to, c, c.proposeRound,
		route.Post("/v1/campaigns/{name}/propose", "propose-round",
			"Request a new proposal for the next round", "Rounds", api.RoleTuner),
		"Recomputes the round without earlier amendments, and replaces any waiting proposal.")

	o := route.Get("/v1/campaigns/{name}/rounds/{number}/preview", "preview-round",
		"Preview the next round and its changes", "Rounds", api.RoleViewer)
	o.Errors = append(o.Errors, http.StatusConflict)
	route.Add(to, c, c.previewRound, o,
		"Returns the waiting proposal or, if there is none, a dry run that is not stored.")

	route.Add(to, c, c.ruleProposal(true /* approve */),
		route.Post("/v1/campaigns/{name}/rounds/{number}/approve", "approve-round",
			"Approve and open a proposed round", "Rounds", api.RoleTuner),
		"Opens exactly the round with the given digest. The request is idempotent.")

	route.Add(to, c, c.ruleProposal(false /* approve */),
		route.Post("/v1/campaigns/{name}/rounds/{number}/reject", "reject-round",
			"Reject a proposed round", "Rounds", api.RoleTuner),
		"The campaign then waits for new evidence, another policy, or a request for a new proposal. The request is",
		"idempotent.")

	route.Add(to, c, c.amendRound,
		route.Post("/v1/campaigns/{name}/rounds/{number}/amend", "amend-round",
			"Change the shares of a proposed round, or submit its scenarios", "Rounds", api.RoleTuner),
		"Recomputes the round from the same evidence, adding these pins and bans to those of earlier amendments. They",
		"apply to this round only. The result replaces the proposal and needs approval. A round that gets its",
		"scenarios opens at once, unless the campaign has decide: propose. The request is idempotent.")
}

// proposalResponse converts a proposal to its API form.
func proposalResponse(s *state.State, campaign *state.Campaign, p *state.Proposal) api.Proposal {
	out := api.Proposal{
		Campaign: campaign.Campaign.Name,
		Round:    p.Number,
		Serial:   p.Serial,
		Digest:   p.Digest,
		State:    api.ProposalWaiting,
		At:       route.RFC3339(p.At),
		Author:   p.Author,
		Reason:   p.Reason,

		AwaitedScenarios: p.AwaitedScenarios(),
	}

	if p.Ruling != nil {
		out.State = string(p.Ruling.To)
		out.Ruling = &api.Ruling{At: route.RFC3339(p.Ruling.At), Author: p.Ruling.Author, Reason: p.Ruling.Reason}
	}
	if len(p.Changes) > 0 {
		space, _ := s.Space(campaign.Campaign.Space, campaign.SpaceVersionAt(p.CampaignVersion))
		out.Changes = shareChanges(space.Space, p.Changes, api.CurriculumSignal(roundsAround(s, campaign, p)...))
	}
	return out
}

// roundsAround returns those of these rounds that the state has: the proposed one, the opened one, and the one before.
func roundsAround(s *state.State, campaign *state.Campaign, p *state.Proposal) (rounds []*loop.Round) {
	if p.Open != nil {
		rounds = append(rounds, &p.Open.Round)
	}
	for _, number := range []int{p.Number, p.Number - 1} {
		if r, ok := s.Round(campaign.Campaign.Name, number); ok {
			rounds = append(rounds, &r.Decided.Round)
		}
	}
	return rounds
}

// shareChanges converts the changes in the shares of a round's components to their API form. A component is named by
// its slice, except for the replay of failures, and for the part that follows the curriculum of the named signal.
func shareChanges(space *loop.Space, changes []loopspace.ShareChange, signal string) (out []api.ShareChange) {
	const fixedPointOne = 1 << 32
	for _, change := range changes {
		name := space.Describe(change.Slice)
		if change.Over == loopspace.OverCurriculum {
			name = signal
		}
		if change.Replay {
			name = api.ReplayName
		}

		out = append(out, api.ShareChange{
			Name:  name,
			Slice: space.Names(change.Slice),
			From:  float64(change.From) / fixedPointOne,
			To:    float64(change.To) / fixedPointOne,
		})
	}

	return out
}

// latestProposal returns the latest proposal for a campaign's next round, or nil if there is none.
func latestProposal(s *state.State, name string) *api.Proposal {
	p, _, ok := s.Proposed(name)
	if !ok {
		return nil
	}
	campaign, _ := s.Campaign(name)
	response := proposalResponse(s, &campaign, &p)
	return &response
}

func (c *routes) listProposals(ctx context.Context, in *route.Named) (out api.ProposalList, err error) {
	err = c.viewCampaign(ctx, in.Name, func(s *state.State, campaign *state.Campaign, _ *loop.Space) {
		out.Proposals = lists.Map(s.Proposals(in.Name), func(p state.Proposal) api.Proposal {
			return proposalResponse(s, campaign, &p)
		})
	})
	return out, err
}

// reviewedProposal returns the round's proposal that has the given digest. If none has it, that is a conflict: a user
// may only decide on a proposal that they have reviewed.
func reviewedProposal(s *state.State, name string, number int, digest loop.Digest) (p state.Proposal, err error) {
	if _, ok := s.Campaign(name); !ok {
		return p, route.MissingCampaign(name)
	}

	all := slices.DeleteFunc(s.Proposals(name), func(p state.Proposal) bool { return p.Number != number })
	if len(all) == 0 {
		return p, loop.NotFound("round", "no round %d of campaign %q was proposed", number, name)
	}

	for _, p := range slices.Backward(all) {
		if p.Digest == digest {
			return p, nil
		}
	}
	return p, loop.Conflict("digest", "%s is not the proposal for round %d, which is %s: review that first",
		digest, number, all[len(all)-1].Digest)
}

// ruleProposal returns the handler that records a user's ruling on a proposal: its approval, which opens the round, or
// its rejection.
func (c *routes) ruleProposal(approve bool) func(context.Context, *roundRequest[api.Rule]) (api.Proposal, error) {
	return func(ctx context.Context, in *roundRequest[api.Rule]) (api.Proposal, error) {
		var p state.Proposal
		var err error
		c.View(ctx, func(s *state.State) { p, err = reviewedProposal(s, in.Name, in.Number, in.Body.Digest) })
		if err != nil {
			return api.Proposal{}, err
		}

		_, err = c.Node.Propose(ctx, state.Command{RuleProposal: &state.RuleProposal{
			Campaign: in.Name,
			Serial:   p.Serial,
			Digest:   p.Digest,
			Approve:  approve,
			Author:   in.Body.Author,
			Reason:   in.Body.Reason,
		}})
		return c.proposalAfterChange(ctx, in.Name, p.Serial, err)
	}
}

// proposalAfterChange returns the response to a change whose result was err: that error, or else the proposal as it is
// now. The response is empty if the proposal no longer exists.
func (c *routes) proposalAfterChange(
	ctx context.Context, name string, serial int, err error,
) (out api.Proposal, _ error) {
	if err != nil {
		return out, replica.StaleAsConflict(err)
	}

	_ = c.viewCampaign(ctx, name, func(s *state.State, campaign *state.Campaign, _ *loop.Space) {
		if all := s.Proposals(name); serial >= 1 && serial <= len(all) {
			out = proposalResponse(s, campaign, &all[serial-1])
		}
	})
	return out, nil
}

// pausedError returns the error for an attempt to decide a round of a paused campaign.
func pausedError(name string) error {
	return loop.Conflict("campaign", "campaign %q is paused: resume it first (hone campaign resume %s)", name, name)
}

// checkRoundDue returns the campaign and its latest round, which is nil if there is none. It returns an error unless
// the next round can be decided now.
func checkRoundDue(
	s *state.State, name string, models *leader.Models,
) (campaign state.Campaign, previous *state.Round, err error) {
	campaign, ok := s.Campaign(name)
	if !ok {
		return campaign, nil, route.MissingCampaign(name)
	}
	if campaign.State == state.Paused {
		return campaign, nil, pausedError(name)
	}
	if campaign.State != state.Running {
		return campaign, nil, loop.Conflict("campaign", "campaign %q is %s", name, campaign.State)
	}
	if campaign.Round >= campaign.Campaign.Rounds {
		return campaign, nil, loop.Conflict("round", "all %d rounds of campaign %q are decided", campaign.Round, name)
	}

	// The first round is due at once. A later one needs the previous round to be complete, a new sealed version of each
	// model line, and any sign-off.
	round, ok := s.Round(name, campaign.Round)
	if !ok {
		return campaign, nil, nil
	}
	if !leader.Published(s, name, &round) || !leader.Settled(s, &campaign) {
		return campaign, &round, loop.Conflict("round", "round %d is still being generated", campaign.Round)
	}
	if lines := leader.Unsealed(s, &campaign, &round, models); len(lines) > 0 {
		return campaign, &round, loop.Conflict("round",
			"no version of model line %s has been sealed since round %d was published", lines[0], campaign.Round)
	}
	if datasets := leader.AwaitedPhotographs(s, &campaign, &round); len(datasets) > 0 {
		return campaign, &round, loop.Conflict("round",
			"no photographs have been imported into dataset %s since round %d was decided", datasets[0], campaign.Round)
	}
	if awaited := leader.AwaitedSignOff(s, &campaign); awaited != "" {
		return campaign, &round, loop.Conflict("round", "round %d waits for %s", campaign.Round+1, awaited)
	}
	return campaign, &round, nil
}

// isAmended reports whether a proposal's budget (the sizes and constraints that it was decided with) has pins, bans
// or scenarios from a user. The leader adds bans of its own for sign-off.
func isAmended(b *loopspace.Budget) bool {
	return b != nil && (len(b.Pins)+len(b.Submitted) > 0 || lists.Count(b.Bans, leader.IsSignOffBan) < len(b.Bans))
}

// proposeRound recomputes the next round at a user's request, and proposes it.
func (c *routes) proposeRound(ctx context.Context, in *campaignRequest[*api.Steer]) (api.Proposal, error) {
	next := leader.Proposal{Author: state.SystemAuthor, Reason: "a user requested a new proposal"}
	if in.Body != nil {
		next.Author = cmp.Or(in.Body.Author, next.Author)
		next.Reason = cmp.Or(in.Body.Reason, next.Reason)
	}

	var campaign state.Campaign
	var previous *state.Round
	isRetry := false
	models, err := c.Coordinator.Models(ctx, in.Name)
	if err != nil {
		return api.Proposal{}, err
	}

	c.View(ctx, func(s *state.State) {
		campaign, previous, err = checkRoundDue(s, in.Name, &models)
		if err == nil && !s.ProposesRounds(in.Name) {
			err = loop.Conflict("campaign", "campaign %q opens its rounds without approval", in.Name)
		}

		next.Serial = len(s.Proposals(in.Name)) + 1
		if err == nil {
			// A retry after a lost response must not create another proposal (C10). The request is one if the last
			// proposal is current, still waits, has the same author and reason, and has no pins or bans from a user.
			last, exists, changedInputs := leader.Proposed(s, &campaign, &models)
			waits := exists && changedInputs == "" && last.Ruling == nil
			isRetry = waits && last.Author == next.Author && last.Reason == next.Reason && !isAmended(last.Open.Budget)
		}
	})

	if isRetry {
		return c.proposalAfterChange(ctx, in.Name, next.Serial-1, nil)
	}
	if err == nil {
		err = c.Coordinator.ProposeRound(ctx, &campaign, previous, next)
	}
	return c.proposalAfterChange(ctx, in.Name, next.Serial, err)
}
