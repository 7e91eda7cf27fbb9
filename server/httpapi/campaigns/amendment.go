package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// amendRound recomputes a proposed round from the same evidence with a user's pins, bans or scenarios, and proposes the
// result in its place. A pin fixes a slice's share of the round and a ban excludes a slice; both are overrides, which a
// round's budget carries. A proposal's Open is the command that would open its round, and its Ruling says how it was
// resolved, or is nil while it waits.
func (c *routes) amendRound(ctx context.Context, in *roundRequest[api.Amend]) (api.Proposal, error) {
	pins := withDefaultAuthor(&in.Body, in.Body.Pins)
	bans := withDefaultAuthor(&in.Body, in.Body.Bans)
	if len(pins)+len(bans)+len(in.Body.Scenarios) == 0 {
		return api.Proposal{}, invalid.Errorf("pins", "the amendment is empty").
			WithRemedy("name a slice and its share under pins, or a slice under bans, or list scenarios")
	}

	submitted, err := c.readSubmission(ctx, in)
	if err != nil {
		return api.Proposal{}, err
	}

	// Find the proposal that the user has reviewed, and the inputs from which it was decided.
	var proposal state.Proposal
	var inputs decisionInputs
	var unitSize int
	var retriedSerial int // for a retry, the serial number of the proposal that the first attempt made
	c.View(ctx, func(s *state.State) {
		proposal, err = reviewedProposal(s, in.Name, in.Number, in.Body.Digest)
		if err != nil {
			return
		}

		if proposal.Ruling != nil {
			err = fmt.Errorf("%w: %w", loop.ErrConflict, proposal.ResolvedError(in.Name))

			// Recognise a retry of the same amendment after a lost response (C10).
			result := amendedBudget(s, in, &proposal)
			sameScenarios := submitted == nil || (result != nil && reflect.DeepEqual(result.Submitted, submitted))
			if startsWithOverrides(result, pins, bans) && sameScenarios {
				retriedSerial = proposal.Serial + 1
				err = nil
			}
			return
		}

		campaign, _ := s.Campaign(in.Name)
		if campaign.State == state.Paused {
			err = pausedError(in.Name)
			return
		}

		if _, void, _ := s.Proposed(in.Name); void != nil {
			err = loop.Conflict("round", "the proposal can no longer be opened and is being recomputed: %s",
				void.Problem)
			return
		}

		unitSize = campaign.Campaign.UnitSize
		o := proposal.Open
		inputs, err = decisionInputsOf(s, &loop.DecidedRound{
			Round:       o.Round,
			Space:       campaign.Campaign.Space,
			Policy:      campaign.Campaign.Policy,
			EvidenceKey: o.EvidenceKey,
			Budget:      o.Budget,
		})
	})

	// c.proposal responds with err if there is one, and otherwise with the proposal of that serial number.
	if err != nil || retriedSerial > 0 {
		return c.proposalAfterChange(ctx, in.Name, retriedSerial, err)
	}

	if submitted != nil && !decide.TakesSubmissions(inputs.arms.Stable) {
		return api.Proposal{}, invalid.Errorf("scenarios", "the policy of campaign %q chooses its scenarios", in.Name).
			WithRemedy("give the campaign a policy with strategy: submitted")
	}

	// Decide the round again with the new overrides, and propose the result.
	evidence, err := c.evidence(ctx, inputs.decided)
	if err != nil {
		return api.Proposal{}, fmt.Errorf("amend round %d of %s: %w", in.Number, in.Name, err)
	}

	inputs.budget.Pins = mergeOverrides(pins, bans, inputs.budget.Pins)
	inputs.budget.Bans = mergeOverrides(bans, pins, inputs.budget.Bans)
	if submitted != nil {
		inputs.budget.Submitted = submitted
	}
	round, err := inputs.decide(evidence)
	if err != nil {
		return api.Proposal{}, err
	}

	open := *proposal.Open
	open.Round = round
	open.Budget = &inputs.budget
	open.FirstReserve = leader.FirstReserve(&round, unitSize) // the indices that the round reserves as it opens (C2)
	_, err = c.Node.Propose(ctx, state.Command{ProposeRound: &state.ProposeRound{
		Open:   open,
		Serial: proposal.Serial + 1,
		Author: in.Body.Author,
		Reason: in.Body.Reason,
		Amends: true,
	}})
	return c.proposalAfterChange(ctx, in.Name, proposal.Serial+1, err)
}

// amendedBudget returns the budget that an amendment with the request's author and reason has made of a resolved
// proposal. It returns nil unless the result still waits, or the request has scenarios and the result has opened.
func amendedBudget(s *state.State, in *roundRequest[api.Amend], p *state.Proposal) *space.Budget {
	ruling := p.Ruling
	if ruling.To != state.ProposalAmended || ruling.Author != in.Body.Author || ruling.Reason != in.Body.Reason {
		return nil
	}

	next := s.Proposals(in.Name)[p.Serial] // serials count from 1
	if next.Open != nil {
		return next.Open.Budget
	}
	if round, ok := s.Round(in.Name, in.Number); ok && len(in.Body.Scenarios) > 0 {
		return round.Decided.Budget
	}
	return nil
}

// withDefaultAuthor defaults the author and reason of each pin or ban to those of the amendment.
func withDefaultAuthor(amendment *api.Amend, all []space.Override) (out []space.Override) {
	for _, o := range all {
		o.Author = cmp.Or(o.Author, amendment.Author)
		o.Reason = cmp.Or(o.Reason, amendment.Reason)
		out = append(out, o)
	}
	return out
}

// mergeOverrides returns the added overrides, followed by the earlier ones whose slice is in neither added nor
// opposite. It is called for pins with the new bans as opposite, and vice versa.
func mergeOverrides(added, opposite, earlier []space.Override) []space.Override {
	out := slices.Clone(added)
	for _, o := range earlier {
		sameSlice := func(other space.Override) bool { return reflect.DeepEqual(other.Slice, o.Slice) }
		if !slices.ContainsFunc(slices.Concat(added, opposite), sameSlice) {
			out = append(out, o)
		}
	}
	return out
}

// startsWithOverrides reports whether a budget begins with these pins and bans.
func startsWithOverrides(b *space.Budget, pins, bans []space.Override) bool {
	hasPrefix := func(all, prefix []space.Override) bool {
		return len(prefix) == 0 || reflect.DeepEqual(lists.Head(all, len(prefix)), prefix)
	}
	return b != nil && hasPrefix(b.Pins, pins) && hasPrefix(b.Bans, bans)
}
