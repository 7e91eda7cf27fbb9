package leader

import (
	"fmt"
	"slices"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop"
)

// Obstacles are the known reasons why a campaign is not progressing.
type Obstacles struct {
	// InFlight counts its leased or staged samples, by domain.
	InFlight [3]uint64
	// Incompatible says why no worker can serve it, and BreakerOpen why its circuit breaker is open. Each is empty if
	// it does not apply.
	Incompatible, BreakerOpen string
	// MissingGate says which gate neither the server nor a gate machine has.
	MissingGate string
	// StepError says why its last step failed, and is empty once one has succeeded.
	StepError string
	// RateLimit says why its generator waits for an outside service.
	RateLimit string
	// FullDisk names a full disk, if all workers with its generator wait for one.
	FullDisk string
	// Staging is its use of staging space.
	Staging Staging
	// BudgetExhausted: its budget is exhausted.
	BudgetExhausted bool
	// Failed is its last failed unit, and Problem the cause.
	Failed  loop.Unit
	Problem string
	// Retrying: that unit is still open, or a worker is connected and no unit has succeeded since. A rejected poison
	// sample closes its unit.
	Retrying bool
	// HasWorker: an eligible worker with its generator is connected.
	HasWorker bool
}

// Obstacles returns a campaign's obstacles.
func (l *Leader) Obstacles(s *state.State, campaign *loop.Campaign) Obstacles {
	name := campaign.Name
	lastFailure := l.failures[name]
	o := Obstacles{
		InFlight:        l.InFlight(s, name),
		Incompatible:    l.unfitReasons[name],
		StepError:       l.steps[name].lastError,
		BudgetExhausted: l.meters.exhausted[name],
		Failed:          lastFailure.unit,
		Problem:         lastFailure.problem,
		HasWorker:       l.hasWorkerFor(campaign.Generator),
		MissingGate:     l.missingGate(s, name),
		FullDisk:        l.fullDiskOf(campaign.Generator),
		Staging:         l.Staging(name),
		// Waiting for a gate to load is no failure. Fresh counts the unit's indices that are still open.
		Retrying: !lastFailure.loading && s.ClassifyUnit(lastFailure.unit).Fresh > 0,
	}
	if info := l.campaignInfos[name]; info != nil {
		o.RateLimit = info.rateLimit.reason
		o.Retrying = o.Retrying || (info.failureStreak != nil && o.HasWorker)
	}

	if l.breakerOpen(name) {
		o.BreakerOpen = lastFailure.problem
	}
	if others := l.otherVersions(campaign); o.Incompatible == "" && len(others) > 0 {
		o.Incompatible = fmt.Sprintf("it pins generator %s, and the connected workers have version %s",
			campaign.PinnedGenerator(), humanize.List(others))
	}
	return o
}

// otherVersions lists the workers' versions of a pinned generator, if none of them is the pinned one.
func (l *Leader) otherVersions(campaign *loop.Campaign) (versions []string) {
	if campaign.GeneratorVersion == "" || len(l.sessionsByOutputs[campaign.Generator]) == 0 {
		return nil
	}

	for _, s := range l.sessions {
		for _, g := range s.worker.Generators {
			if g.Name != campaign.Generator || slices.Contains(versions, g.Version) {
				continue
			}
			if g.Version == campaign.GeneratorVersion {
				return nil
			}
			versions = append(versions, g.Version)
		}
	}

	slices.Sort(versions)
	return versions
}

// openPlaces returns the components of the campaign's open rounds.
func (l *Leader) openPlaces(s *state.State, campaign string) (all []schedule.Place) {
	info := l.campaignInfos[campaign]
	if info == nil {
		return nil
	}

	for _, number := range info.open {
		round, _ := s.Round(campaign, number)
		for _, c := range round.Components {
			all = append(all, schedule.Place{
				Campaign:  campaign,
				Round:     number,
				Domain:    c.Domain,
				Component: c.Component,
			})
		}
	}
	return all
}

// InFlight counts a campaign's leased or staged samples, by domain.
func (l *Leader) InFlight(s *state.State, name string) (counts [3]uint64) {
	for _, at := range l.openPlaces(s, name) {
		n, _ := l.schedule.InFlight(at)
		counts[at.Domain] += n
	}
	return counts
}

// Supply describes the indices available for leasing in one component of a round.
type Supply struct {
	// Reserved is the end of the indices reserved in state, and Offered the end of those offered to the schedule.
	Reserved, Offered uint64
	// Inherited is the end of the indices that are withheld while the previous leader's workers reconnect (C2).
	Inherited uint64
	// InFlight counts the indices that are leased or staged, Waiting those to be leased.
	InFlight, Waiting uint64
}

// Supply returns a component's supply; the zero value if it has no open indices.
func (l *Leader) Supply(at schedule.Place) (out Supply) {
	if p := l.places[at]; p != nil {
		out = Supply{Reserved: p.reserved, Offered: p.offered, Inherited: p.inherited}
	}
	out.InFlight, out.Waiting = l.schedule.InFlight(at)
	return out
}

// Supplies calls visit for each open component, in no particular order.
func (l *Leader) Supplies(visit func(schedule.Place, Supply)) {
	for at := range l.places {
		visit(at, l.Supply(at))
	}
}

// RetainedEntries counts the entries kept for departed workers and possible redeliveries. The count must not grow over
// time.
func (l *Leader) RetainedEntries() (n int) {
	n = len(l.meters.byKey)
	for _, s := range l.sessions {
		n += len(s.kept)
	}
	return n
}
