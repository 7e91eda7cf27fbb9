package simulation

import (
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// leaseModel is a reference model of the samples in flight. It is built from the leader's inputs and outputs alone, by
// sample name.
//
// The log reserves a component's indices from 0 upwards before they are leased. A term is one leader's time in office,
// and leases do not outlive it: a worker that reconnects announces the units that it still has. A sample is in flight
// from its lease until its verdict, and staged once it is delivered. A straggler is a worker that is late with a unit.
type leaseModel struct {
	t *term
	failureModel
	// assignments maps each sample to its assignment.
	assignments map[sample]assignment
	// seen are the samples that a worker has announced or delivered in this term.
	seen map[sample]bool
	// inherited is the reservation at the start of the term. Its unannounced samples may be leased again only after
	// reconnectUntil, because a worker of the previous leader may still have them.
	inherited      map[schedule.Place]uint64
	reconnectUntil time.Duration
}

// assignment is the worker that has a sample.
type assignment struct {
	worker string
	// staged is the unit in which the sample was delivered, or zero while it is being generated.
	staged loop.Unit
	// graceUntil is the end of the grace period of a disconnected worker, or 0 while it is connected.
	graceUntil time.Duration
	// speculative marks speculative execution: a straggler also has the sample.
	speculative bool
}

func newLeaseModel(t *term) *leaseModel {
	m := &leaseModel{
		t:              t,
		failureModel:   newFailureModel(),
		assignments:    make(map[sample]assignment),
		seen:           make(map[sample]bool),
		inherited:      make(map[schedule.Place]uint64),
		reconnectUntil: t.w.now + reconnectWindow,
	}

	for _, c := range t.n.state.Campaigns() {
		for _, r := range t.n.state.Rounds(c.Campaign.Name) {
			for i := range r.Components {
				p := &r.Components[i]
				m.inherited[schedule.Place{
					Campaign:  c.Campaign.Name,
					Round:     r.Decided.Round.Number,
					Domain:    p.Domain,
					Component: p.Component,
				}] = p.Reserved
			}
		}
	}
	return m
}

// leased checks that a lease's samples are reserved (C2), are not in flight elsewhere, and cannot belong to a worker
// that may still reconnect.
func (m *leaseModel) leased(u loop.Unit, worker string) {
	at := schedule.PlaceOf(u)
	reserved := m.t.leader.Supply(at).Reserved
	if steered, _ := m.t.n.state.Steered(u.Campaign); steered.To == state.Paused || steered.To == state.Closed {
		violation("%s is leased, and its campaign is %s", u.ID(), steered.To)
	}
	if m.t.w.now < m.pausedUntil[u.Campaign] {
		violation("%s is leased, although its campaign's gates are failing", u.ID())
	}

	m.checkFunds(u)
	straggler := m.t.leader.Straggler(u, worker)
	for i := range u.Count {
		s := sample{u.Campaign, u.Name(i)}
		other, inFlight := m.assignments[s]

		// A sample in flight may be leased again if a straggler is still generating it, or if its worker's grace period
		// is over.
		withStraggler := straggler != "" && other.worker == straggler && other.staged == (loop.Unit{}) &&
			!other.speculative
		overtaken := inFlight && withStraggler && straggler != worker
		graceExpired := other.graceUntil != 0 && m.t.w.now >= other.graceUntil
		if inFlight && !overtaken && !graceExpired {
			violation("%s is leased to %s and in flight with %+v", s, worker, other)
		}
		if s.name.Index >= reserved {
			violation("C2: %s is leased, but only %d are reserved", s, reserved)
		}
		if m.t.w.now < m.reconnectUntil && s.name.Index < m.inherited[at] && !m.seen[s] {
			violation("C2: %s is leased to %s before the reconnect window is over, and may be with another", s, worker)
		}
		m.assignments[s] = assignment{worker: worker, speculative: overtaken}
	}
}

// checkFunds checks that a campaign whose money is spent leases nothing (C14).
func (m *leaseModel) checkFunds(u loop.Unit) {
	asked, _ := m.t.n.state.CampaignSpec(u.Campaign)
	if spent, _ := m.t.n.state.Spent(u.Campaign); asked.Money > 0 && float64(spent.Micros) >= 1e6*asked.Money {
		violation("C14: %s is leased, and %d of %v are spent", u.ID(), spent.Micros, asked.Money)
	}
}

func (m *leaseModel) eachSample(u loop.Unit, do func(sample)) {
	for i := range u.Count {
		do(sample{u.Campaign, u.Name(i)})
	}
}

// joined releases a reconnecting worker's unfinished samples, except those that it announces.
func (m *leaseModel) joined(k *loop.Worker) {
	for s, a := range m.assignments {
		if a.worker == k.Name && a.staged == (loop.Unit{}) {
			delete(m.assignments, s)
		}
	}

	for _, u := range k.Holds {
		if m.t.n.state.ClassifyUnit(u).Fresh == 0 {
			continue // the worker will learn that the unit is settled
		}
		m.eachSample(u, func(s sample) {
			m.seen[s] = true
			if _, ok := m.assignments[s]; !ok {
				m.assignments[s] = assignment{worker: k.Name}
			}
		})
	}
}

// left starts the grace period for a disconnected worker's unfinished samples.
func (m *leaseModel) left(worker string) {
	for s, a := range m.assignments {
		if a.worker == worker && a.staged == (loop.Unit{}) {
			a.graceUntil = m.t.w.now + reconnectWindow
			m.assignments[s] = a
		}
	}
}

// staged records that a worker has delivered a unit, which now awaits its verdicts.
func (m *leaseModel) staged(u loop.Unit, worker string) {
	m.eachSample(u, func(s sample) {
		m.seen[s] = true
		m.assignments[s] = assignment{worker: worker, staged: u}
	})
}

// keepOrRelease handles a delivery with an unknown result. A connected worker keeps the unit if all of it is open and
// the campaign is not closed; otherwise the unit is released.
func (m *leaseModel) keepOrRelease(u loop.Unit, worker string) {
	s := m.t.n.state
	steered, _ := s.Steered(u.Campaign)
	if m.t.sessionOfWorker(worker) == nil || steered.To == state.Closed || s.ClassifyUnit(u).Fresh < u.Count {
		m.remove(u)
		return
	}

	m.eachSample(u, func(s sample) {
		switch m.assignments[s] {
		case assignment{worker: worker, staged: u}:
			m.assignments[s] = assignment{worker: worker}
		default: // it was delivered some other way meanwhile, or its lease expired
			delete(m.assignments, s)
		}
	})
}

// failed releases a unit that a worker could not generate.
func (m *leaseModel) failed(u loop.Unit, worker string) {
	m.eachSample(u, func(s sample) {
		a := m.assignments[s]
		if a.worker == worker && a.staged == (loop.Unit{}) && a.graceUntil == 0 {
			delete(m.assignments, s)
		}
	})
}

// expired releases an expired lease. Speculative copies stay with their workers.
func (m *leaseModel) expired(u loop.Unit, worker string) {
	m.eachSample(u, func(s sample) {
		if m.assignments[s].worker == worker {
			delete(m.assignments, s)
		}
	})
}

// remove removes a unit from the model, at this attempt and all earlier ones, which may have been judged since.
func (m *leaseModel) remove(u loop.Unit) {
	m.eachSample(u, func(s sample) {
		for ; s.name.Attempt >= 0; s.name.Attempt-- {
			m.seen[s] = true
			delete(m.assignments, s)
		}
		// The next attempt, which this one may cause, counts as seen too.
		s.name.Attempt = u.Attempt + 1
		m.seen[s] = true
	})
}

// reopened marks the next attempt of a sample revoked in this term as seen: no earlier leader can have leased it.
func (m *leaseModel) reopened(campaign string, n loop.Name) {
	n.Attempt++
	m.seen[sample{campaign, n}] = true
}

// closed removes all samples of a closed campaign.
func (m *leaseModel) closed(campaign string) {
	for s := range m.assignments {
		if s.campaign == campaign {
			delete(m.assignments, s)
		}
	}
}

// checkOpenIndices checks at every fourth step that the leader has not lost track of any open index (I3): each one that
// it has offered to its schedule must be in flight or waiting.
func (w *world) checkOpenIndices() {
	n := w.leader
	if w.steps%4 != 0 || n == nil || n.down || !n.leads() {
		return
	}

	n.term.leader.Supplies(func(at schedule.Place, supply leader.Supply) {
		if supply.Inherited > 0 { // indices are withheld while the previous leader's workers reconnect
			return
		}

		open := uint64(0)
		for _, u := range n.state.OpenRuns(at.Campaign, at.Round, at.Domain, at.Component, 0, noLimit) {
			if u.First < supply.Offered {
				open += min(uint64(u.Count), supply.Offered-u.First)
			}
		}
		if supply.InFlight+supply.Waiting < open {
			violation("I3: in %+v %d are open, but only %d in flight and %d waiting",
				at, open, supply.InFlight, supply.Waiting)
		}
	})
}

// sample is one attempt at one sample of a campaign.
type sample struct {
	campaign string
	name     loop.Name
}

func (s sample) String() string { return s.campaign + "/" + s.name.Key() }
