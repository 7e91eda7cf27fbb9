package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// meter counts what this worker process has spent on one campaign since it started: generator time, including loading,
// and usage of outside services. The leader charges the campaign's budget by it (C14). A reading is the meter's current
// totals. They only rise and the leader keeps the highest, so a reading may be sent any number of times, and a later
// one makes up for a lost one.
type meter struct {
	loop.Meter
	updatedAt time.Time
}

// meterKey names a campaign.
type meterKey struct{ cluster, campaign string }

const (
	// maxUnitTime caps the time of a unit, and that of loading: a generator may report any time.
	maxUnitTime = 7 * 24 * time.Hour
	// resendWindow is how long after a meter's last update its reading is still sent again: longer than a cluster is
	// expected to lack a leader.
	resendWindow = time.Hour
)

// addToMeter adds the cost of a unit that has ended, finished or not, to its campaign's meter, and returns the new
// reading. The caller holds the lock.
func (a *Agent) addToMeter(t task) *loop.Meter {
	j := a.busy[t.unit]
	key := meterKey{t.cluster, t.unit.Campaign}

	if j == nil || j.timer == nil { // the unit never reached its generator
		return nil
	}

	m := a.meters[key]
	if j.phase != waiting { // a unit that is still waiting has cost no time: no program has taken it
		elapsed, loading := j.timer.end()
		gpus := int64(a.o.GPUsPerSlot)
		m.Millis += gpus * (min(elapsed, maxUnitTime).Milliseconds() + min(loading, maxUnitTime).Milliseconds())
		m.Loading += gpus * min(loading, maxUnitTime).Milliseconds()
	}

	m.Process = a.process
	m.Campaign = key.campaign
	m.updatedAt = time.Now()

	// Move the usage from the job to the meter, so that a Failed frame does not report it again.
	m.Usage = m.Usage.Plus(j.usage)
	j.usage = nil
	a.meters[key] = m
	return &m.Meter
}

// sendMeters sends the readings of the recently updated meters. Normally a reading travels with a delivery. sendMeters
// is called after a unit has failed, when there is no delivery, and on a new connection, because the last leader may
// have died before it replicated the readings. The caller holds the lock.
func (a *Agent) sendMeters() {
	l := a.link
	if l == nil || !l.welcomed {
		return
	}

	var recent []loop.Meter
	for key, m := range a.meters {
		// The hub must belong to the meter's cluster, and a frame holds at most MaxAnnounced readings.
		if l.cluster == key.cluster && time.Since(m.updatedAt) < resendWindow && len(recent) < wire.MaxAnnounced {
			recent = append(recent, m.Meter)
		}
	}

	if recent != nil {
		a.post(wire.Frame{Meters: recent})
	}
}

// meterReader is a [Receiver] that charges by workers' meters. Its method does not block.
type meterReader interface{ Metered(reading *loop.Meter) }

// handleMeters is the hub's end: it passes the readings of the connected process to the receiver. An invalid reading is
// an error. If the receiver does not charge by meters, the readings are ignored.
func (s *session) handleMeters(readings []loop.Meter) error {
	reader, chargesByMeters := s.hub.o.Receiver.(meterReader)
	for _, r := range readings {
		r.Process = s.worker.Process
		if err := r.Validate(); err != nil {
			return err
		}
		if !chargesByMeters {
			return nil
		}
		reader.Metered(&r)
	}
	return nil
}
