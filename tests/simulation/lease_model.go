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
type leaseModel struct {
	t *term
	watch
	// by maps each sample to its assignment.
	by map[sample]assignment
	// seen are the samples that a worker has announced or delivered in this term.
	seen map[sample]bool
	// inherited is the reservation at the start of the term. Its unannounced samples may be leased again only after
	// until.
	inherited map[schedule.Place]uint64
	until     time.Duration
}

// assignment is the worker that has a sample.
type assignment struct {
	worker string
	// staged is the unit in which the sample was delivered, or zero while it is being generated.
	staged loop.Unit
	// left is the end of the grace period of a disconnected worker, or 0 while it is connected.
	left time.Duration
	// overtakes marks speculative execution: a straggler also has the sample.
	overtakes bool
}

func newLeaseModel(t *term) *leaseModel {
	f := &leaseModel{
		t:         t,
		watch:     newWatch(),
		by:        make(map[sample]assignment),
		seen:      make(map[sample]bool),
		inherited: make(map[schedule.Place]uint64),
		until:     t.w.now + window,
	}

	for _, c := range t.n.state.Campaigns() {
		for _, r := range t.n.state.Rounds(c.Campaign.Name) {
			for i := range r.Components {
				p := &r.Components[i]
				f.inherited[schedule.Place{
					Campaign:  c.Campaign.Name,
					Round:     r.Decided.Round.Number,
					Domain:    p.Domain,
					Component: p.Component,
				}] = p.Reserved
			}
		}
	}
	return f
}

// leased checks that a lease's samples are reserved (C2), are not in flight elsewhere, and cannot belong to a worker
// that may still reconnect.
func (f *leaseModel) leased(u loop.Unit, worker string) {
	at := schedule.PlaceOf(u)
	reserved := f.t.leader.Supply(at).Reserved
	if steered, _ := f.t.n.state.Steered(u.Campaign); steered.To == state.Paused || steered.To == state.Closed {
		violation("%s is leased, and its campaign is %s", u.ID(), steered.To)
	}
	if f.t.w.now < f.paused[u.Campaign] {
		violation("%s is leased, although its campaign's gates are failing", u.ID())
	}

	f.paid(u)
	late := f.t.leader.Straggler(u, worker)
	for i := range u.Count {
		s := sample{u.Campaign, u.Name(i)}
		other, ok := f.by[s]
		overtaken := ok && late != "" && late != worker && other == assignment{worker: late, left: other.left}
		if ok && !overtaken && (other.left == 0 || f.t.w.now < other.left) {
			violation("%s is leased to %s and in flight with %+v", s, worker, other)
		}
		if s.name.Index >= reserved {
			violation("C2: %s is leased, but only %d are reserved", s, reserved)
		}
		if f.t.w.now < f.until && s.name.Index < f.inherited[at] && !f.seen[s] {
			violation("C2: %s is leased to %s before the reconnect window is over, and may be with another", s, worker)
		}
		f.by[s] = assignment{worker: worker, overtakes: overtaken}
	}
}

// paid checks that a campaign whose money is spent leases nothing (C14).
func (f *leaseModel) paid(u loop.Unit) {
	asked, _ := f.t.n.state.CampaignSpec(u.Campaign)
	if spent, _ := f.t.n.state.Spent(u.Campaign); asked.Money > 0 && float64(spent.Micros) >= 1e6*asked.Money {
		violation("C14: %s is leased, and %d of %v are spent", u.ID(), spent.Micros, asked.Money)
	}
}

func (f *leaseModel) each(u loop.Unit, do func(sample)) {
	for i := range u.Count {
		do(sample{u.Campaign, u.Name(i)})
	}
}

// joined releases a reconnecting worker's unfinished samples, except those that it announces.
func (f *leaseModel) joined(k *loop.Worker) {
	for s, with := range f.by {
		if with.worker == k.Name && with.staged == (loop.Unit{}) {
			delete(f.by, s)
		}
	}

	for _, u := range k.Holds {
		if f.t.n.state.ClassifyUnit(u).Fresh == 0 {
			continue // the worker will learn that the unit is settled
		}
		f.each(u, func(s sample) {
			f.seen[s] = true
			if _, ok := f.by[s]; !ok {
				f.by[s] = assignment{worker: k.Name}
			}
		})
	}
}

// left starts the grace period for a disconnected worker's unfinished samples.
func (f *leaseModel) left(worker string) {
	for s, with := range f.by {
		if with.worker == worker && with.staged == (loop.Unit{}) {
			with.left = f.t.w.now + window
			f.by[s] = with
		}
	}
}

func (f *leaseModel) staged(u loop.Unit, worker string) {
	f.each(u, func(s sample) {
		f.seen[s] = true
		f.by[s] = assignment{worker: worker, staged: u}
	})
}

// kept handles a delivery with an unknown result. A connected worker keeps the unit if all of it is open and the
// campaign is not closed; otherwise the unit is released.
func (f *leaseModel) kept(u loop.Unit, worker string) {
	s := f.t.n.state
	steered, _ := s.Steered(u.Campaign)
	if f.t.of(worker) == nil || steered.To == state.Closed || s.ClassifyUnit(u).Fresh < u.Count {
		f.over(u)
		return
	}

	f.each(u, func(s sample) {
		switch f.by[s] {
		case assignment{worker: worker, staged: u}:
			f.by[s] = assignment{worker: worker}
		default: // it was delivered some other way meanwhile, or its lease expired
			delete(f.by, s)
		}
	})
}

// failed releases a unit that a worker could not generate.
func (f *leaseModel) failed(u loop.Unit, worker string) {
	f.each(u, func(s sample) {
		if is := f.by[s]; is == (assignment{worker: worker, overtakes: is.overtakes}) {
			delete(f.by, s)
		}
	})
}

// expired releases an expired lease. Speculative copies stay with their workers.
func (f *leaseModel) expired(u loop.Unit, worker string) {
	f.each(u, func(s sample) {
		if f.by[s].worker == worker {
			delete(f.by, s)
		}
	})
}

// over removes a unit from the model, at this attempt and all earlier ones, which may have been judged since.
func (f *leaseModel) over(u loop.Unit) {
	f.each(u, func(s sample) {
		for ; s.name.Attempt >= 0; s.name.Attempt-- {
			f.seen[s] = true
			delete(f.by, s)
		}
		// The next attempt, which this one may cause, counts as seen too.
		s.name.Attempt = u.Attempt + 1
		f.seen[s] = true
	})
}

// opened marks the next attempt of a sample revoked in this term as seen: no earlier leader can have leased it.
func (f *leaseModel) opened(campaign string, n loop.Name) {
	n.Attempt++
	f.seen[sample{campaign, n}] = true
}

// closed removes all samples of a closed campaign.
func (f *leaseModel) closed(campaign string) {
	for s := range f.by {
		if s.campaign == campaign {
			delete(f.by, s)
		}
	}
}

// look checks between steps that the leader has not lost track of any open index (I3).
func (w *world) look() {
	n := w.leader
	if w.steps%4 != 0 || n == nil || n.down || !n.leads() {
		return
	}

	n.term.leader.Supplies(func(at schedule.Place, has leader.Supply) {
		if has.Inherited > 0 {
			return
		}

		open := uint64(0)
		for _, u := range n.state.OpenRuns(at.Campaign, at.Round, at.Domain, at.Component, 0, everything) {
			if u.First < has.Offered {
				open += min(uint64(u.Count), has.Offered-u.First)
			}
		}
		if has.InFlight+has.Waiting < open {
			violation("I3: in %+v %d are open, but only %d in flight and %d waiting",
				at, open, has.InFlight, has.Waiting)
		}
	})
}

// sample is one attempt at one sample of a campaign.
type sample struct {
	campaign string
	name     loop.Name
}

func (s sample) String() string { return s.campaign + "/" + s.name.Key() }
