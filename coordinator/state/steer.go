package state

import (
	"cmp"
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// To steer a campaign is to pause, resume or close it. Steering has a version of its own ([Steered.Version]), so that a
// delayed command cannot undo a newer one. This file also derives a campaign's lifecycle state, and extends and ends
// campaigns.
//
// A command that names the current version advances it, even if it changes nothing else. Suppose that a pause with
// version 1 is delayed, and the user then resumes with version 1. The campaign is running already, but the version
// becomes 2, so the pause is stale when it arrives. A command with version 0 is unconditional, and does not advance it.

// Limits on the author and reason that a user supplies, in bytes.
const (
	maxAuthorLength     = 128
	maxUserReasonLength = 1024
)

// closedReason is the reason recorded when a closed campaign's open indices are abandoned.
const closedReason = "the campaign was closed before it was made"

// steer pauses, resumes or closes a campaign. Closing cuts the quotas to the reserved indices, as a new round would
// (C3). Indices above the cut are never generated. Those below it can still be committed until they are abandoned.
func (s *State) steer(c *SteerCampaign) Event {
	campaign := s.campaigns[c.Campaign]
	if campaign == nil {
		return *notFound("campaign", c.Campaign)
	}
	if !steerable(c.To) {
		return *refused(Invalid, "to", "%q is no state to steer to", c.To)
	}
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}
	if c.Withhold {
		return s.withhold(c)
	}

	lifecycle := campaign.state()
	switch {
	case lifecycle == Closed && c.To != Closed:
		return *refused(Conflict, "campaign", "campaign %q is closed, and stays so", c.Campaign).
			remedy("create another campaign")
	case (lifecycle == Done || lifecycle == DoneShort) && c.To == Paused:
		return *refused(Conflict, "campaign", "campaign %q is %s: there is nothing to pause", c.Campaign, lifecycle)
	}

	versionMatches := c.Version == campaign.steered.Version()
	// A user's pause replaces that of a budget, so that the campaign does not resume by itself.
	replacesBudgetPause := c.To == Paused && campaign.steered.OverBudget && !c.OverBudget
	if campaign.alreadyIn(c.To) && !replacesBudgetPause {
		if versionMatches {
			s.mutableCampaign(c.Campaign).steered.Advances++
		}
		return CampaignSteered{Name: c.Campaign, To: lifecycle, Duplicate: true}
	}

	if c.Version != 0 && !versionMatches {
		return *refused(Stale, "version", "version %d is not that of the campaign's steering, %d is",
			c.Version, campaign.steered.Version())
	}

	campaign = s.mutableCampaign(c.Campaign)
	campaign.steered = Steered{
		To:       c.To,
		At:       s.logTime,
		Author:   c.Author,
		Reason:   c.Reason,
		Advances: campaign.steered.Advances,

		OverBudget: c.OverBudget && c.To == Paused,
	}
	if versionMatches {
		campaign.steered.Advances++
	}

	if c.To == Closed {
		campaign.cutAll()
		if campaign.pendingProposal() != nil {
			campaign.resolveProposal(ProposalVoid, s.logTime, c.Author, c.Reason)
		}
	}
	return CampaignSteered{Name: c.Campaign, To: campaign.state()}
}

// withhold stops a campaign from publishing, because a version has failed its privacy audit. The next change of its
// steering lets it try again (C31).
func (s *State) withhold(c *SteerCampaign) Event {
	switch steered := s.campaigns[c.Campaign].steered; {
	case c.To != Paused:
		return *refused(Invalid, "to", "a campaign that withholds a version is paused, not %s", c.To)
	case c.Version != steered.Version():
		return *refused(Stale, "version", "version %d is not that of the campaign's steering, %d is",
			c.Version, steered.Version())
	}

	campaign := s.mutableCampaign(c.Campaign)
	steered := Steered{
		To:       Paused,
		At:       s.logTime,
		Author:   c.Author,
		Reason:   c.Reason,
		Advances: campaign.steered.Advances + 1,
		Halt:     true, // as in a halt, rejections of samples in flight use up no attempt: see [State.reject]
		Withheld: true,
	}
	if campaign.steered.To == Closed { // a closed campaign stays closed, and only withholds
		steered.To = Closed
		steered.Halt = false
	}

	campaign.steered = steered
	return CampaignSteered{Name: c.Campaign, To: steered.To}
}

// alreadyIn reports whether steering the campaign to a state would be a no-op.
//
//	to       no-op if
//	Running  it was not left paused; one that finished while paused must be resumed, or an extension would be paused
//	Closed   it is closed or has finished
//	Paused   it is paused
func (c *campaign) alreadyIn(to CampaignState) bool {
	lifecycle := c.state()
	switch to {
	case Running:
		return c.steered.To != Paused
	case Closed:
		return lifecycle != Running && lifecycle != Paused
	default:
		return lifecycle == to
	}
}

func steerable(to CampaignState) bool { return to == Running || to == Paused || to == Closed }

func checkAuthorAndReason(author, reason string) *Refused {
	switch {
	case len(author) > maxAuthorLength:
		return refuseTooLong("author", author, maxAuthorLength)
	case len(reason) > maxUserReasonLength:
		return refuseTooLong("reason", reason, maxUserReasonLength)
	}
	return nil
}

// cutAll cuts every quota to the reserved indices; c must come from mutableCampaign.
func (c *campaign) cutAll() {
	for n, r := range c.rounds {
		for i, comp := range r.components {
			comp.check()
			if comp.quota != comp.reserved {
				c.mutableRound(n + 1).mutableComponent(i).cut(comp.reserved)
			}
		}
	}
}

// state returns the campaign's lifecycle state.
func (c *campaign) state() CampaignState {
	if c.steered.To == Closed || c.steered.Withheld {
		return c.steered.To
	}

	// Check all rounds, not only the last: a revoke may have reopened an index of an earlier round (C8, C13).
	// The check for duplicates may reopen some, too (C28).
	terminal := len(c.rounds) == c.spec.Rounds && !c.deduplication.Due()
	abandoned := false
	for _, r := range c.rounds {
		for _, comp := range r.components {
			terminal = terminal && comp.terminal()
			abandoned = abandoned || comp.abandoned.count > 0
		}
	}

	switch {
	case terminal && abandoned:
		return DoneShort
	case terminal:
		return Done
	case c.steered.To == Paused:
		return Paused
	}
	return Running
}

// giveUp abandons the open indices of a closed campaign, or ends a campaign at its cost limit.
func (s *State) giveUp(g *GiveUp) Event {
	c := s.campaigns[g.Campaign]
	if c == nil {
		return *notFound("campaign", g.Campaign)
	}

	switch {
	case c.steered.To == Closed:
		return GivenUp{
			Name:    g.Campaign,
			Indices: s.mutableCampaign(g.Campaign).abandonOpen(closedReason, false /* includeUnreserved */),
		}
	case g.atCostLimit():
		return s.endAtCostLimit(g)
	}
	return *refused(Conflict, "campaign", "campaign %q is not closed", g.Campaign)
}

// endAtCostLimit ends a campaign that has reached its cost limit, and abandons all its outstanding indices (C14).
func (s *State) endAtCostLimit(g *GiveUp) Event {
	c := s.campaigns[g.Campaign]
	switch {
	case g.Version != c.version():
		return *staleCampaignVersion("version", g.Version, c.version())
	case len(c.rounds) == 0:
		return *refused(Conflict, "campaign", "campaign %q has decided nothing that could be given up", g.Campaign)
	}

	if r := checkAuthorAndReason("", g.Reason); r != nil {
		return *r
	}

	c = s.mutableCampaign(g.Campaign)
	event := GivenUp{Name: g.Campaign, Indices: c.abandonOpen(g.Reason, true /* includeUnreserved */)}
	if c.pendingProposal() != nil {
		c.resolveProposal(ProposalVoid, s.logTime, SystemAuthor, g.Reason)
	}

	// Reduce the request to what the rounds have decided, so that no further round opens.
	if decided := c.decidedSamples(); c.spec.Samples != decided || c.spec.Rounds != len(c.rounds) {
		c.amend(Amendment{
			Samples: decided,
			Rounds:  len(c.rounds),
			At:      s.logTime,
			Author:  SystemAuthor,
			Reason:  g.Reason,
		})
	}
	return event
}

// SystemAuthor is the author of automatic changes: the rounds that Hone proposes, and the amendments that end a
// campaign at its cost limit or goal.
const SystemAuthor = "hone"

// decidedSamples returns the sum of the training quotas of the campaign's rounds.
func (c *campaign) decidedSamples() (samples uint64) {
	for _, r := range c.rounds {
		for _, comp := range r.components {
			if comp.domain == sample.Train {
				samples += comp.quota
			}
		}
	}
	return samples
}

// abandonOpen abandons the open indices and, if includeUnreserved is set, the rest of each quota too. It returns their
// number. c must come from mutableCampaign.
func (c *campaign) abandonOpen(reason string, includeUnreserved bool) (indices uint64) {
	for n, r := range c.rounds {
		for i, comp := range r.components {
			if comp.open.count == 0 && (!includeUnreserved || comp.reserved == comp.quota) {
				continue
			}
			component := c.mutableRound(n + 1).mutableComponent(i)
			if includeUnreserved {
				component.reserve(component.quota) // opens the remaining indices
			}
			indices += component.open.count
			component.abandonOpen(reason)
		}
	}
	return indices
}

// extend changes a campaign's total samples, rounds or cost limit.
func (s *State) extend(cmd *ExtendCampaign) Event {
	c, r := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if r != nil {
		return *r
	}

	if cmd.SamplesPerRound > 0 {
		cmd = cmd.UpToNextRound(c.spec, len(c.rounds), c.decidedSamples())
	}

	sameMoney := cmd.Money == 0 || cmd.Money == c.spec.Money
	sameTotals := cmd.Samples == c.spec.Samples && cmd.Rounds == c.spec.Rounds
	if sameTotals && sameMoney && cmd.SamplesPerRound == c.spec.SamplesPerRound {
		return CampaignExtended{Name: cmd.Campaign, Version: c.version(), Duplicate: true}
	}
	if cmd.Version != 0 && cmd.Version != c.version() {
		return *staleCampaignVersion("version", cmd.Version, c.version())
	}
	if r := s.checkExtension(c, cmd); r != nil {
		return *r
	}

	c = s.mutableCampaign(cmd.Campaign)
	if p := c.pendingProposal(); p != nil && p.Number > cmd.Rounds {
		c.resolveProposal(ProposalVoid, s.logTime, cmd.Author, cmd.Reason)
	}

	c.amend(Amendment{
		Samples: cmd.Samples,
		Rounds:  cmd.Rounds,
		At:      s.logTime,
		Author:  cmd.Author,
		Reason:  cmd.Reason,
		Money:   cmd.Money,

		SamplesPerRound: cmd.SamplesPerRound,
	})
	if cmd.PolicyVersion > 0 {
		s.switchVersion(c, cmd.PolicyVersion)
	}
	return CampaignExtended{Name: cmd.Campaign, Version: c.version()}
}

// MaxAmendments bounds the versions of a campaign, which are all kept.
const MaxAmendments = 1000

// checkExtension rejects totals that are below what is already decided, or that the remaining rounds cannot meet.
func (s *State) checkExtension(c *campaign, e *ExtendCampaign) *Refused {
	opened := len(c.rounds)
	decided := c.decidedSamples()
	next := *c.spec
	next.Samples = e.Samples
	next.Rounds = e.Rounds
	if r := checkCampaign(&next); r != nil {
		return r
	}

	switch {
	case s.hasNoAmendmentLeft(c):
		return refused(Conflict, "campaign", "campaign %q was extended or given a policy %d times already",
			c.spec.Name, len(c.amendments)).
			remedy("create another campaign")
	case !(e.Money >= 0 && e.Money <= loop.MaxMoney): // also rejects NaN
		return refused(Invalid, "money", "%v is not an amount", e.Money).remedy("above 0")
	case e.Samples >= sample.MaxQuota:
		return refused(Invalid, "samples", "%d samples; at most %d are allowed", e.Samples, sample.MaxQuota-1)
	case e.Rounds < opened:
		return refused(Conflict, "rounds", "%d rounds, but %d are decided already", e.Rounds, opened).
			remedy("ask for more")
	case e.Samples < decided:
		return refused(Conflict, "samples", "%d samples, but the rounds so far have decided on %d", e.Samples, decided).
			remedy("ask for more")
	case e.Rounds == opened && e.Samples > decided:
		return refused(Conflict, "rounds", "all %d rounds are decided, so none is left to generate %d more samples",
			opened, e.Samples-decided).
			remedy("ask for more rounds, too")
	case e.Samples > 0 && e.Samples-decided < uint64(e.Rounds-opened):
		// Each round to come needs a sample, unless the campaign has no training samples at all.
		return refused(Invalid, "samples", "%d samples cannot be spread over %d rounds to come",
			e.Samples-decided, e.Rounds-opened).
			remedy("ask for more samples or fewer rounds")
	}

	return nil
}

// amend applies an amendment, which creates the campaign's next version; c must come from mutableCampaign.
func (c *campaign) amend(a Amendment) {
	next := *c.spec
	next.Samples = a.Samples
	next.Rounds = a.Rounds
	if a.Resizes() {
		next.SamplesPerRound = a.SamplesPerRound
		next.ByMoney = next.ByMoney && a.SamplesPerRound == 0
	}
	if a.Money > 0 {
		next.Money = a.Money
	}
	if a.Policy != "" {
		next.Policy = a.Policy
		c.policyVersion = a.PolicyVersion
	}
	if a.SpaceVersion > 0 {
		c.spaceVersion = a.SpaceVersion
	}
	if a.Restated != nil {
		a.Restated.ApplyTo(&next)
	}

	if a.Gated {
		next.Gates = a.Gates
		next.GateSetups = a.Setups
		next.FalseRejections = cmp.Or(a.FalseRejections, next.FalseRejections)
		c.gateChanges++
	}

	if a.Keys != nil {
		a.Keys.ApplyTo(&next)
		c.keyChanges = append(slices.Clip(c.keyChanges), *a.Keys)
	}

	if a.Priority != nil {
		next.Priority = *a.Priority
	}
	if a.Deadline != nil {
		next.Deadline = loop.Deadline{At: *a.Deadline}
	}
	c.spec = &next
	c.amendments = append(c.amendments, a)
}

// Steered returns the last pause, resume or close of a campaign; ok is false if the campaign does not exist.
func (s *State) Steered(name string) (steered Steered, ok bool) {
	c := s.campaigns[name]
	if c == nil {
		return Steered{}, false
	}
	return c.steered, true
}
