package state

import (
	"bytes"
	"slices"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// round is a decided round and the progress of its components.
//
// A campaign's next round may open before the previous one is complete. The previous round's quotas are then cut to the
// indices that are reserved for workers, and the rest of its samples go to later rounds (C3). The leader decides a
// round outside the state machine, so opening it first checks that the inputs of the decision are still current (C15).
type round struct {
	// generation is for copy-on-write: see [campaign.mutableRound].
	generation uint64
	decided    *loop.DecidedRound
	openedAt   int64
	// sequence identifies the round's change in the catalogue.
	sequence uint64
	// components are in the order of decided.Round.Components.
	components []*component
}

// mutableRound returns round n for modification (copy-on-write), or nil; c must come from mutableCampaign.
func (c *campaign) mutableRound(n int) *round {
	r := c.round(n)
	if r == nil || r.generation == c.generation {
		return r
	}
	clone := *r
	clone.generation = c.generation
	clone.components = slices.Clone(r.components)
	c.rounds[n-1] = &clone
	return &clone
}

// find returns the position of a component, or -1.
func (r *round) find(domain sample.Domain, number int) int {
	for i, comp := range r.components {
		if comp.domain == domain && comp.number == number {
			return i
		}
	}
	return -1
}

// mutableComponent returns component i for modification (copy-on-write); r must come from mutableRound.
func (r *round) mutableComponent(i int) *component {
	comp := r.components[i]
	if comp.generation != r.generation {
		comp = comp.cowCopy(r.generation)
		r.components[i] = comp
	}
	return comp
}

// component returns a read-only component of round n, or nil. number is its position among those of its domain.
func (s *State) component(campaign string, n int, domain sample.Domain, number int) *component {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}

	r := c.round(n)
	if r == nil {
		return nil
	}
	if i := r.find(domain, number); i >= 0 {
		return r.components[i]
	}
	return nil
}

// componentOf returns the read-only component that a sample belongs to, or nil.
func (s *State) componentOf(campaign string, sample loop.Name) *component {
	return s.component(campaign, sample.Round, sample.Domain, sample.Component)
}

// mutableComponent returns a component for modification (copy-on-write), or nil.
func (s *State) mutableComponent(campaign string, n int, domain sample.Domain, number int) *component {
	if s.component(campaign, n, domain, number) == nil {
		return nil
	}
	r := s.mutableCampaign(campaign).mutableRound(n)
	return r.mutableComponent(r.find(domain, number))
}

// openRound opens a campaign's next round and cuts the previous round's quotas to their reserved indices (C3, C15).
func (s *State) openRound(o *OpenRound) Event {
	c := s.campaigns[o.Round.Campaign]
	if c == nil {
		return *notFound("campaign", o.Round.Campaign)
	}

	// If the round exists, the command is a retry or has lost against another decision.
	if existing := c.round(o.Round.Number); existing != nil {
		content, err := encoding.Marshal(&o.Round)
		if err == nil && bytes.Equal(content, must(encoding.Marshal(&existing.decided.Round))) {
			return RoundOpened{
				Campaign:  c.spec.Name,
				Number:    o.Round.Number,
				Sequence:  existing.sequence,
				Duplicate: true,
			}
		}
		return *refused(Stale, "round.number", "round %d of %q is open already", o.Round.Number, c.spec.Name)
	}

	// Such a campaign's rounds are opened only by approving a proposal.
	if s.ProposesRounds(c.spec.Name) {
		return *refused(Conflict, "campaign", "the rounds of campaign %q are proposed first", c.spec.Name)
	}
	if r := s.checkOpening(c, o); r != nil {
		return *r
	}
	if c.pendingProposal() != nil { // it waited for scenarios under an earlier policy
		s.mutableCampaign(c.spec.Name).resolveProposal(ProposalReplaced, s.logTime, SystemAuthor, "the policy changed")
	}
	return RoundOpened{Campaign: c.spec.Name, Number: o.Round.Number, Sequence: s.open(c.spec.Name, o)}
}

// checkOpening rejects a round that cannot be opened in the current state.
func (s *State) checkOpening(c *campaign, o *OpenRound) *Refused {
	if r := s.checkExpected(c, o); r != nil {
		return r
	}
	if n := len(o.FirstReserve); n != 0 && n != len(o.Round.Components) {
		return refused(Invalid, "first_reserve", "%d reserves for %d components", n, len(o.Round.Components))
	}
	if r := checkComponents(o.Round.Components); r != nil {
		return r
	}
	if r := c.checkBudget(o); r != nil {
		return r
	}

	if r := s.checkEvidence(o); r != nil {
		return r
	}
	if o.EvidenceKey != "" {
		return s.admitKey("evidence_key", o.EvidenceKey)
	}
	return nil
}

// open opens a round that passed checkOpening, and returns the sequence of its change.
func (s *State) open(name string, o *OpenRound) uint64 {
	c := s.mutableCampaign(name)

	// Cut the previous round's quotas.
	previous := c.mutableRound(len(c.rounds))
	if previous != nil {
		for i, cut := range o.Cuts {
			previous.components[i].check() // panics on a broken invariant
			if previous.components[i].quota != cut {
				previous.mutableComponent(i).cut(cut)
			}
		}
	}

	opened := &round{
		generation: s.generation,
		decided: &loop.DecidedRound{
			Round:        o.Round,
			Space:        c.spec.Space,
			Policy:       c.spec.Policy,
			Settings:     c.spec.Settings,
			SettingsFor:  c.spec.SettingsFor,
			Sequence:     o.Sequence,
			EvidenceKey:  o.EvidenceKey,
			Models:       o.Models,
			Budget:       o.Budget,
			Build:        o.Build,
			Architecture: o.Architecture,
		},
		openedAt: s.logTime,
	}

	for i := range o.Round.Components {
		var reserve uint64
		if len(o.FirstReserve) > 0 {
			reserve = o.FirstReserve[i]
		}
		opened.components = append(opened.components, newComponent(s.generation, &o.Round.Components[i], reserve))
	}

	opened.sequence = s.addChange(loop.Change{Round: opened.decided})
	c.addRound(opened)
	return opened.sequence
}

// checkExpected rejects a round whose inputs have changed since it was decided (C15).
func (s *State) checkExpected(c *campaign, o *OpenRound) *Refused {
	// The round must be the campaign's next, and decided with the campaign's current versions.
	last := len(c.rounds)
	switch {
	case o.Round.Number != o.Previous+1:
		return refused(Invalid, "round.number", "round %d does not follow round %d", o.Round.Number, o.Previous)
	case o.Previous != last:
		return refused(Stale, "previous", "round %d is not the last one, %d is", o.Previous, last)
	case c.steered.To == Paused:
		return refused(Stale, "campaign", "campaign %q is paused", c.spec.Name).
			remedy("resume it first: hone campaign resume " + c.spec.Name)
	case c.steered.To == Closed:
		return refused(Stale, "campaign", "campaign %q is closed, and opens no round any more", c.spec.Name)
	case !c.acceptsVersion(o.CampaignVersion):
		return staleCampaignVersion("campaign_version", o.CampaignVersion, c.version())
	case o.Round.Number > c.spec.Rounds:
		return refused(Conflict, "round.number", "the campaign has only %d rounds", c.spec.Rounds)
	case o.SpaceVersion != c.spaceVersion || o.Round.SpaceVersion != c.spaceVersion:
		return staleCampaignVersion("space_version", o.SpaceVersion, c.spaceVersion)
	case o.PolicyVersion != c.policyVersion || o.Round.PolicyVersion != c.policyVersion:
		return staleCampaignVersion("policy_version", o.PolicyVersion, c.policyVersion)
		// A canary is a newer policy version on trial, which decides a share of the round: its arm.
	case o.Canary != s.canary(c):
		return refused(Stale, "canary",
			"decided beside version %d of policy %q, but version %d is its canary (0 is none)",
			o.Canary, c.spec.Policy, s.canary(c))
	case o.Round.Canary != nil && o.Round.Canary.PolicyVersion != o.Canary:
		return refused(Invalid, "round.canary", "the canary's arm is of version %d, not of %d",
			o.Round.Canary.PolicyVersion, o.Canary)
	case o.Round.Seed != c.spec.Seed:
		return refused(Invalid, "round.seed", "%d is not the campaign's seed", o.Round.Seed)
	case o.Sequence > s.Sequence():
		return refused(Invalid, "sequence", "%d is beyond the catalogue, which ends at %d", o.Sequence, s.Sequence())
	}

	if last == 0 {
		if len(o.Cuts) != 0 {
			return refused(Invalid, "cuts", "the first round supersedes none")
		}
		return nil
	}

	// Evidence must not go back in time, and no index may have been reserved since the cuts were computed (C3).
	previous := c.rounds[last-1]
	if o.Sequence < previous.decided.Sequence && !fault.Planted("let evidence go backwards") {
		return refused(Stale, "sequence", "%d is below the last round's, %d", o.Sequence, previous.decided.Sequence)
	}
	if len(o.Cuts) != len(previous.components) {
		return refused(Invalid, "cuts", "%d cuts for the %d components of round %d",
			len(o.Cuts), len(previous.components), last)
	}

	for i, comp := range previous.components {
		if o.Cuts[i] != comp.reserved && !fault.Planted("let an extension slip in") {
			return refused(Stale, element("cuts", i), "computed with %d reserved, but %d are", o.Cuts[i], comp.reserved)
		}
	}
	return nil
}

// checkComponents rejects components that are misnumbered, or whose domain or quota is out of range.
func checkComponents(components []space.Component) *Refused {
	if len(components) == 0 {
		return refused(Invalid, "round.components", "a round has at least one component")
	}

	// The components are ordered by domain, and numbered from 0 within each.
	domain := sample.Train
	number := 0
	for i := range components {
		comp := &components[i]
		if comp.Domain > domain {
			domain = comp.Domain
			number = 0
		}

		field := element("round.components", i)
		switch {
		case comp.Domain != domain || comp.Number != number:
			return refused(Invalid, field, "%s component %d is out of order", comp.Domain, comp.Number)
		case comp.Domain > sample.Evaluation:
			return refused(Invalid, field+".domain", "%d is not a domain", comp.Domain)
		case comp.Quota >= sample.MaxQuota:
			return refused(Invalid, field+".quota", "%d; at most %d are allowed", comp.Quota, sample.MaxQuota-1)
		}
		number++
	}

	return nil
}

// checkBudget rejects a round that would exceed the requested samples, and a last round that would fall short of the
// requested training samples (I3, C3). The round must have passed checkExpected.
func (c *campaign) checkBudget(o *OpenRound) *Refused {
	// Sum the training quotas. Those of the latest existing round count as this command will cut them.
	var train uint64
	for n, r := range c.rounds {
		for i, comp := range r.components {
			switch {
			case comp.domain != sample.Train: // not counted
			case n == len(c.rounds)-1:
				train += o.Cuts[i]
			default:
				train += comp.quota
			}
		}
	}

	train += o.Round.Quota(sample.Train)
	if train > c.spec.Samples || (o.Round.Number == c.spec.Rounds && train != c.spec.Samples) {
		return refused(Invalid, "round", "with this round the quotas sum to %d training samples of %d requested",
			train, c.spec.Samples)
	}
	if n := o.Round.Quota(sample.Evaluation); n > c.evaluationQuota() {
		return refused(Invalid, "round", "%d evaluation samples of %d requested", n, c.evaluationQuota())
	}
	return nil
}

// Round returns the current state of a round.
func (s *State) Round(campaign string, n int) (Round, bool) {
	c := s.campaigns[campaign]
	if c == nil || c.round(n) == nil {
		return Round{}, false
	}
	return c.round(n).view(), true
}

// Rounds returns all rounds of a campaign, in order.
func (s *State) Rounds(campaign string) []Round {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}
	return lists.Map(c.rounds, (*round).view)
}

func (r *round) view() Round {
	view := Round{Decided: r.decided, At: r.openedAt, Sequence: r.sequence, Terminal: true}
	for _, comp := range r.components {
		p := Progress{Domain: comp.domain, Component: comp.number, Reserved: comp.reserved, Counts: comp.counts()}
		view.Components = append(view.Components, p)
		view.Total.add(p.Counts)
		view.Terminal = view.Terminal && comp.terminal()
	}
	return view
}

// Definition returns the data that a worker needs to generate a round's samples.
func (s *State) Definition(campaign string, n int) (loop.Definition, bool) {
	c := s.campaigns[campaign]
	if c == nil || c.round(n) == nil {
		return loop.Definition{}, false
	}

	// Use the round's version of the space: the campaign may have adopted another since.
	space, ok := s.Space(c.spec.Space, c.round(n).decided.Round.SpaceVersion)
	invariant(ok, "campaign %q is of a space that is not there", campaign)
	return loop.Definition{
		Campaign:    campaign,
		Seed:        c.spec.Seed,
		Generator:   c.spec.Generator,
		Settings:    c.spec.Settings,
		SettingsFor: c.round(n).decided.SettingsFor,
		Space:       *space.Space,
		Round:       c.round(n).decided.Round,
	}, true
}

// EarlierSamples returns [loop.Definition.Earlier] for a round that exists. It adds the quotas as they were decided, so
// it does not depend on where the rounds were cut.
func (s *State) EarlierSamples(campaign string, n int) (count uint64) {
	for _, r := range s.campaigns[campaign].rounds[:n-1] {
		for _, component := range r.decided.Round.Components {
			if component.Domain == sample.Train {
				count += component.Quota
			}
		}
	}
	return count
}

// OpenRuns returns up to limit leasable units of a component: runs of open indices, starting at from and below
// reserved. Each run has a single attempt and at most the campaign's unit size. The cost is proportional to the result,
// not to the number of committed indices.
func (s *State) OpenRuns(campaign string, n int, domain sample.Domain, number int, from uint64, limit int) []loop.Unit {
	comp := s.component(campaign, n, domain, number)
	if comp == nil || from >= comp.reserved || limit <= 0 {
		return nil
	}

	size := s.campaigns[campaign].spec.UnitSize
	var units []loop.Unit
	for index, ok := comp.open.next(from); ok; index, ok = comp.open.next(index + 1) {
		attempt := comp.attempt(index)

		// Extend the last unit if the index continues it.
		if last := len(units) - 1; last >= 0 {
			u := &units[last]
			if u.Count < size && u.Attempt == attempt && u.First+uint64(u.Count) == index {
				u.Count++
				continue
			}
			if len(units) == limit {
				break
			}
		}

		units = append(units, loop.Unit{
			Campaign:  campaign,
			Domain:    domain,
			Round:     n,
			Component: number,
			Attempt:   attempt,
			First:     index,
			Count:     1,
		})
	}

	return units
}
