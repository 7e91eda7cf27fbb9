package leader

import (
	"maps"
	"slices"
	"time"

	"hone/api/spec"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file supplies the schedule with work. The state says which indices of each component are reserved and still
// open. After every log entry that touches a campaign, Rescan offers the newly reserved ones to the schedule, so that
// for each place
//
//	0 ≤ inherited ≤ offered ≤ reserved ≤ quota

// campaignInfo is the leader's soft state for a campaign.
type campaignInfo struct {
	campaign *loop.Campaign
	// hasAdaptiveUnits is set if the campaign leaves the size of its units to the schedule.
	hasAdaptiveUnits bool
	// rounds is the number of rounds seen so far.
	rounds int
	// open are those with an index that is neither committed nor abandoned, ascending.
	open []int
	// decided counts the training samples that the rounds ask for.
	decided uint64
	// terms are the priority, deadline and remaining work that were last passed to the schedule.
	terms schedule.Terms
	// queued counts its samples in the gate queue; see throttle for queueSlow and queueFull. unitTime is the generation
	// time of its last unit.
	queued               int
	queueSlow, queueFull bool
	unitTime             time.Duration
	staging              staging
	throughput           throughput
	// failureStreak is nil unless its last unit failed.
	failureStreak *failureStreak
	// rateLimit is zero unless its generator has recently waited for an outside service.
	rateLimit rateLimit
	// pauseReason is the reason to pause it because of an error that no retry fixes, or "".
	pauseReason string
	progress    progress
	// unreadableUnits counts the units with a file that a gate cannot read, before any sample was accepted.
	unreadableUnits int
	// sticky caches the sticky factors, whose levels many consecutive samples share, of the space of round stickyRound.
	sticky      []int
	stickyRound int
}

func newCampaignInfo(c *state.Campaign) *campaignInfo {
	isDefault := c.Campaign.UnitSize == loop.DefaultUnitSize && !spec.LimitsUnitSize([]byte(c.Document))
	return &campaignInfo{campaign: c.Campaign, hasAdaptiveUnits: isDefault}
}

// place is the leader's soft state for a component whose indices it leases.
type place struct {
	// run is the template for its offers: what a worker needs for the component, but no indices.
	run   schedule.Run
	quota uint64
	// reserved is the end of the indices that are reserved in state.
	reserved uint64
	// offered is the index up to which open runs have been offered to the schedule.
	offered uint64
	// inherited is the reservation at the start of the term. Open indices below it may be held by the previous
	// leader's workers, and are withheld until the reconnect window ends (C2).
	inherited uint64
}

// Begin loads all campaigns from state at the start of the term.
func (l *Leader) Begin(s *state.State, now time.Time) {
	l.inheritUntil = now.Add(l.options.ReconnectWindow)
	for _, c := range s.Campaigns() {
		l.campaignInfos[c.Campaign.Name] = newCampaignInfo(&c)
		const inherit = true
		l.scan(s, c.Campaign.Name, inherit, now)
	}
	l.restoreHolds(s, now)
	l.OverBudget(s, now) // refreshes l.overBudget
}

// Rescan rescans a campaign that a log entry has changed, and offers its newly reserved indices to the schedule.
// reopened means that settled indices have become open again.
func (l *Leader) Rescan(s *state.State, name string, reopened bool, now time.Time) {
	info := l.campaignInfos[name]
	if info == nil {
		c, ok := s.Campaign(name)
		if !ok {
			return
		}
		info = newCampaignInfo(&c)
		l.campaignInfos[name] = info
	}

	// Replacing withdrawn samples costs budget (C36), and the entry may have let a waiting campaign fit its budget.
	if (reopened && !fault.Planted("lease replacements without admission")) || slices.Contains(l.overBudget, name) {
		l.OverBudget(s, now)
	}

	if reopened {
		// Offers are idempotent, so offer everything again.
		info.open = info.open[:0]
		for n := range info.rounds {
			info.open = append(info.open, n+1)
		}
		for at, p := range l.places {
			if at.Campaign == name {
				p.offered = p.inherited
			}
		}
	}

	if l.scan(s, name, false /* inherit */, now) {
		l.wants.Dispatch = true
	}
}

// scan reads a campaign's new and open rounds, and reports whether anything was offered. inherit is set at the start of
// the term, when the indices that are reserved already may be with the previous leader's workers.
func (l *Leader) scan(s *state.State, name string, inherit bool, now time.Time) (offered bool) {
	info := l.campaignInfos[name]
	l.updateLeasing(s, name)

	// Register the rounds that were opened since the last scan.
	for {
		round, exists := s.Round(name, info.rounds+1)
		if !exists {
			break
		}

		info.rounds++
		info.open = append(info.open, info.rounds)
		for i := range round.Components {
			if p := &round.Components[i]; p.Domain == sample.Train {
				info.decided += p.Quota
			}
		}
	}

	// Offer the indices of the open rounds, and drop the rounds that have become terminal.
	remaining := uint64(0)
	var stillOpen []int
	for _, number := range info.open {
		round, _ := s.Round(name, number)
		for i := range round.Components {
			p := &round.Components[i]
			remaining += p.Pending

			at := schedule.Place{Campaign: name, Round: number, Domain: p.Domain, Component: p.Component}
			if round.Terminal {
				delete(l.places, at)
				// Drop the indices that were given up, by reporting a unit that spans the whole quota as done.
				l.schedule.Done(loop.Unit{
					Campaign:  name,
					Round:     number,
					Domain:    p.Domain,
					Component: p.Component,
					Attempt:   sample.MaxAttempt,
					Count:     int(p.Quota),
				}, now)
			} else if l.scanPlace(s, at, info.campaign, &round.Decided.Round, p, inherit, now) {
				offered = true
			}
		}
		if !round.Terminal {
			stillOpen = append(stillOpen, number)
		}
	}
	info.open = stillOpen

	l.updateTerms(s, info, remaining, now)
	if len(info.open) == 0 {
		l.health.Forget(name)
		if steered, _ := s.Steered(name); steered.To == state.Closed {
			l.schedule.Drop(name) // its remaining work is not needed
		}
	}
	return offered
}

// updateTerms passes a campaign's terms and remaining work to the schedule.
func (l *Leader) updateTerms(s *state.State, info *campaignInfo, remaining uint64, now time.Time) {
	priority, deadline := s.Terms(info.campaign.Name)
	terms := schedule.Terms{Priority: int(priority), Remaining: remaining}
	if deadline > 0 {
		terms.Deadline = time.UnixMicro(deadline)
	}

	if current, ok := s.CampaignSpec(info.campaign.Name); ok {
		// Future work is the evaluation samples of the rounds to come, and the training samples not yet in a round.
		terms.Future = uint64(max(0, current.Rounds-info.rounds)) * current.Evaluation.Samples()
		if current.Samples > info.decided {
			terms.Future += current.Samples - info.decided
		}
	}

	if terms != info.terms {
		if terms.Priority != info.terms.Priority || !terms.Deadline.Equal(info.terms.Deadline) {
			l.outlook = nil // the cached forecasts depend on both
		}
		info.terms = terms
		l.schedule.SetTerms(info.campaign.Name, terms, now)
	}
}

// scanPlace updates a place from its component's progress, and offers the indices that were reserved since the last
// scan.
func (l *Leader) scanPlace(
	s *state.State, at schedule.Place, campaign *loop.Campaign, decided *loop.Round,
	progress *state.Progress, inherit bool, now time.Time,
) (offered bool) {
	p := l.places[at]
	if p == nil {
		component := decided.Find(at.Domain, at.Component)
		block := space.BlockOf(decided, component)
		definition, _ := s.Definition(campaign.Name, decided.Number)

		// Rules change the settings for some samples, and Own summarises them for this component.
		p = &place{run: schedule.Run{
			Place:     at,
			Generator: campaign.Generator,
			Version:   campaign.GeneratorVersion,
			Settings:  campaign.Settings,
			Rules:     definition.SettingsFor,
			Own:       definition.SettingsFor.Within(campaign.Settings, component),
			UnitSize:  wholeBlocks(campaign.UnitSize, block),
			Adaptive:  l.campaignInfos[campaign.Name].hasAdaptiveUnits,
			Block:     block,
		}}

		if inherit && !fault.Planted("lease below reserved too early") {
			p.offered = progress.Reserved
			p.inherited = progress.Reserved
		}
		l.places[at] = p
	}

	p.quota = progress.Quota
	p.reserved = progress.Reserved
	if p.offered >= p.reserved {
		return false
	}
	l.offer(s, at, p, p.offered, p.reserved, noWorker, now)
	p.offered = p.reserved
	return true
}

// updateLeasing suspends or resumes leasing for a campaign, and updates its budget. Leasing is suspended if the
// campaign is paused, closed or over budget, its breaker is open, it is under backpressure, neither the server nor a
// gate machine has its gates, or its generator cannot serve it.
func (l *Leader) updateLeasing(s *state.State, name string) {
	if fault.Planted("lease of a paused campaign") {
		return
	}

	suspend := isStopped(s, name) ||
		slices.Contains(l.overBudget, name) ||
		l.breakerOpen(name) ||
		l.throttled(name) ||
		l.missingGate(s, name) != "" ||
		l.checkFit(s, name) != nil
	if suspend {
		l.schedule.Suspend(name)
	} else {
		l.wakeIfResumed(name, func() { l.schedule.Resume(name) })
	}
	l.updateAllowance(s, name)
}

// wakeIfResumed calls do, and requests a call of Dispatch if that resumes leasing for the campaign.
func (l *Leader) wakeIfResumed(campaign string, do func()) {
	wasSuspended := l.schedule.Suspended(campaign)
	do()
	if wasSuspended && !l.schedule.Suspended(campaign) {
		l.wants.Dispatch = true
	}
}

// offerLimit is how many runs are read from state at a time.
const offerLimit = 64

// offer passes the open runs in [first, end) of a place to the schedule. avoid, if set, is the worker whose attempts
// were rejected.
func (l *Leader) offer(s *state.State, at schedule.Place, p *place, first, end uint64, avoid string, now time.Time) {
	for first < end {
		units := s.OpenRuns(at.Campaign, at.Round, at.Domain, at.Component, first, offerLimit)
		for _, u := range units {
			if u.First >= end {
				return
			}

			run := p.run
			run.Attempt = u.Attempt
			run.First = u.First
			run.Count = min(uint64(u.Count), end-u.First)
			run.Avoid = avoid
			l.schedule.Offer(run, now)
			first = run.First + run.Count
		}

		if len(units) < offerLimit {
			return
		}
	}
}

// offerUnit offers the open indices of a returned unit. A stale index is one that has moved on to a later attempt,
// which a worker of the previous leader may hold (C2). status only counts them, so if there are any, all inherited
// indices wait for the reconnect window: of a unit with indices 10 to 19 and inherited = 16, only 16 to 19 are offered
// now.
func (l *Leader) offerUnit(s *state.State, u loop.Unit, status loop.Standing, avoid string, now time.Time) {
	at := schedule.PlaceOf(u)
	if p := l.places[at]; p != nil {
		first := u.First
		if status.Stale > 0 {
			first = max(first, p.inherited)
		}
		l.offer(s, at, p, first, min(p.reserved, u.First+uint64(u.Count)), avoid, now)
	}
}

// offerInherited offers the inherited indices that no worker has announced (C2).
func (l *Leader) offerInherited(s *state.State, now time.Time) {
	for _, at := range l.sortedPlaces() { // the round that is offered first is leased first
		if p := l.places[at]; p.inherited > 0 {
			l.offer(s, at, p, 0, p.inherited, noWorker, now)
			p.inherited = 0
		}
	}
}

// sortedPlaces returns the places in order.
func (l *Leader) sortedPlaces() []schedule.Place {
	return slices.SortedFunc(maps.Keys(l.places), schedule.Place.Compare)
}
