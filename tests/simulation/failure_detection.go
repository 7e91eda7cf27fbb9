package simulation

import (
	"time"

	"hone/coordinator/health"
	"hone/loop"
)

// failureModel checks that the leader detects two failures by itself: a campaign whose gates keep failing, and a worker
// that produces only bad samples. leaseModel embeds it, and has the methods that use it; m.t is the leader's term.
type failureModel struct {
	// failedDeliveries holds, per campaign, the deliveries that the gates failed to judge. failureStreak counts the
	// distinct failures since the last success.
	failedDeliveries map[string]map[deliveryKey]bool
	failureStreak    map[string]int
	// pausedUntil is the time until which a campaign must get no leases.
	pausedUntil map[string]time.Duration
	// rejectionStreak counts a session's consecutive rejected first attempts.
	rejectionStreak map[string]int
}

// deliveryKey identifies a delivery by session and unit.
type deliveryKey struct {
	session string
	unit    loop.Unit
}

func newFailureModel() failureModel {
	return failureModel{
		failedDeliveries: make(map[string]map[deliveryKey]bool),
		failureStreak:    make(map[string]int),
		pausedUntil:      make(map[string]time.Duration),
		rejectionStreak:  make(map[string]int),
	}
}

// gateFailureLimit is the number of consecutive gate failures that pauses a campaign.
const gateFailureLimit = 8

// rejectionLimit is the number of consecutive rejected samples that must make a worker suspect, even if the only other
// worker has little history.
const rejectionLimit = 24

// gatesFailed records a gate failure. A worker's retry of the same delivery is not counted again.
func (m *leaseModel) gatesFailed(d *delivery) {
	campaign := d.Unit.Campaign
	key := deliveryKey{d.Session, d.Unit}
	failed := m.failedDeliveries[campaign]
	if failed == nil {
		failed = make(map[deliveryKey]bool)
		m.failedDeliveries[campaign] = failed
	}
	if failed[key] && m.hasSession(d.Session) {
		return
	}

	failed[key] = true
	m.failureStreak[campaign]++
	if m.failureStreak[campaign] == gateFailureLimit {
		m.pausedUntil[campaign] = m.t.w.now + leaderOptions.Timeouts.MinBackoff
		m.t.w.cover("a campaign pauses because its gates fail", true)
	}
}

// gatesSkipped records a delivery that skipped the gates, so that a later failure on it is not counted.
func (m *leaseModel) gatesSkipped(d *delivery) {
	if m.failedDeliveries[d.Unit.Campaign] == nil {
		m.failedDeliveries[d.Unit.Campaign] = make(map[deliveryKey]bool)
	}
	m.failedDeliveries[d.Unit.Campaign][deliveryKey{d.Session, d.Unit}] = true
}

// forgetFailure forgets a delivery, so that its next failure counts.
func (m *leaseModel) forgetFailure(d *delivery) {
	delete(m.failedDeliveries[d.Unit.Campaign], deliveryKey{d.Session, d.Unit})
}

// hasSession reports whether a session is open.
func (m *leaseModel) hasSession(session string) bool {
	for _, s := range m.t.sessions {
		if s.id == session {
			return true
		}
	}
	return false
}

// judged records a delivery's result, and checks that a consistently failing worker is suspected.
func (m *leaseModel) judged(d *delivery, standing loop.Standing) {
	campaign := d.Unit.Campaign
	m.forgetFailure(d)
	delete(m.failureStreak, campaign)
	delete(m.pausedUntil, campaign)

	switch {
	case standing.Rejected < standing.Fresh: // some sample was accepted
		m.rejectionStreak[d.Session] = 0
		return
	case d.Unit.Attempt > 0 || standing.Rejected == 0: // only rejected first attempts count
		return
	}

	m.rejectionStreak[d.Session] += standing.Rejected
	streak := m.rejectionStreak[d.Session]
	if !m.hasSession(d.Session) {
		return
	}

	for _, k := range m.t.leader.Workers() {
		if k.Name != d.Worker {
			continue
		}
		m.t.w.cover("a faulty worker is held", k.Health == health.Held.String())
		if streak >= rejectionLimit && k.Health == "" && m.othersPass(d.Unit, uint64(streak)) {
			violation("%s is not suspected, although its last %d samples were rejected and other workers' samples pass",
				k.Name, streak)
		}
	}
}

// othersPass reports whether most of the other workers' samples in a unit's component pass: at least ten, and at least
// twice as many as were rejected apart from the worker's own.
func (m *leaseModel) othersPass(u loop.Unit, ownRejections uint64) bool {
	round, _ := m.t.n.state.Round(u.Campaign, u.Round)
	for _, p := range round.Components {
		if p.Domain == u.Domain && p.Component == u.Component {
			return p.Committed >= 10 && p.Committed+2*ownRejections >= 2*p.Rejected
		}
	}
	return false
}
