package simulation

import (
	"time"

	"hone/coordinator/health"
	"hone/loop"
)

// watch checks that the leader detects two failures by itself: a campaign whose gates keep failing, and a worker that
// produces only bad samples.
type watch struct {
	// unsaid holds, per campaign, the deliveries that the gates failed to judge. row counts the distinct failures since
	// the last success.
	unsaid map[string]map[deliveryKey]bool
	row    map[string]int
	// paused is the time until which a campaign must get no leases.
	paused map[string]time.Duration
	// blank counts a session's consecutive rejected first attempts.
	blank map[string]int
}

// deliveryKey identifies a delivery by session and unit.
type deliveryKey struct {
	session string
	unit    loop.Unit
}

func newWatch() watch {
	return watch{
		unsaid: make(map[string]map[deliveryKey]bool),
		row:    make(map[string]int),
		paused: make(map[string]time.Duration),
		blank:  make(map[string]int),
	}
}

// enough is the number of consecutive gate failures that pauses a campaign.
const enough = 8

// enoughBlank is the number of consecutive rejected samples that must make a worker suspect, even if the only other
// worker has little history.
const enoughBlank = 24

// unjudged records a gate failure. A worker's retry of the same delivery is not counted again.
func (f *leaseModel) unjudged(d *delivery) {
	c := d.Unit.Campaign
	this := deliveryKey{d.Session, d.Unit}
	known := f.unsaid[c]
	if known == nil {
		known = make(map[deliveryKey]bool)
		f.unsaid[c] = known
	}
	if known[this] && f.there(d.Session) {
		return
	}

	known[this] = true
	f.row[c]++
	if f.row[c] == enough {
		f.paused[c] = f.t.w.now + options.Timeouts.MinBackoff
		f.t.w.meet("a campaign pauses because its gates fail", true)
	}
}

// spared records a delivery that skipped the gates, so that a later failure on it is not counted.
func (f *leaseModel) spared(d *delivery) {
	if f.unsaid[d.Unit.Campaign] == nil {
		f.unsaid[d.Unit.Campaign] = make(map[deliveryKey]bool)
	}
	f.unsaid[d.Unit.Campaign][deliveryKey{d.Session, d.Unit}] = true
}

// forgotten forgets a delivery, so that its next failure counts.
func (f *leaseModel) forgotten(d *delivery) {
	delete(f.unsaid[d.Unit.Campaign], deliveryKey{d.Session, d.Unit})
}

func (f *leaseModel) there(session string) bool {
	for _, s := range f.t.sessions {
		if s.id == session {
			return true
		}
	}
	return false
}

// judged records a delivery's result, and checks that a consistently failing worker is suspected.
func (f *leaseModel) judged(d *delivery, standing loop.Standing) {
	c := d.Unit.Campaign
	f.forgotten(d)
	delete(f.row, c)
	delete(f.paused, c)

	switch {
	case standing.Rejected < standing.Fresh:
		f.blank[d.Session] = 0
		return
	case d.Unit.Attempt > 0 || standing.Rejected == 0:
		return
	}

	f.blank[d.Session] += standing.Rejected
	row := f.blank[d.Session]
	if !f.there(d.Session) {
		return
	}

	for _, k := range f.t.leader.Workers() {
		if k.Name != d.Worker {
			continue
		}
		f.t.w.meet("a faulty worker is held", k.Health == health.Held.String())
		if row >= enoughBlank && k.Health == "" && f.others(d.Unit, uint64(row)) {
			violation("%s is not suspected, although its last %d samples were rejected and other workers' samples pass",
				k.Name, row)
		}
	}
}

// others reports whether most of the other workers' samples in a unit's component pass.
func (f *leaseModel) others(u loop.Unit, own uint64) bool {
	round, _ := f.t.n.state.Round(u.Campaign, u.Round)
	for _, p := range round.Components {
		if p.Domain == u.Domain && p.Component == u.Component {
			return p.Committed >= 10 && p.Committed+2*own >= 2*p.Rejected
		}
	}
	return false
}
