package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// meter is the agent's reading for one campaign, and when it last rose.
type meter struct {
	loop.Meter
	at time.Time
}

// meterKey names a campaign.
type meterKey struct{ cluster, campaign string }

const (
	// maxUnitTime caps the time of a unit, and that of loading: a generator may report any time.
	maxUnitTime = 7 * 24 * time.Hour
	// resendWindow is how long a reading is repeated after it has risen: longer than a cluster is expected to lack a
	// leader.
	resendWindow = time.Hour
)

// addToMeter adds a unit that has ended, finished or not, to its campaign's meter (C14). It returns the reading, or nil
// if the hub that leased the unit charges it. The caller holds the lock.
func (a *Agent) addToMeter(t task) *loop.Meter {
	j, key := a.busy[t.unit], meterKey{t.cluster, t.unit.Campaign}
	if j == nil || j.timer == nil || !t.link.metered {
		return nil
	}
	m := a.meters[key]
	if j.phase != waiting { // otherwise no program has taken the unit
		elapsed, loading := j.timer.end()
		m.Millis += min(elapsed, maxUnitTime).Milliseconds() + min(loading, maxUnitTime).Milliseconds()
		m.Loading += min(loading, maxUnitTime).Milliseconds()
	}
	m.Process, m.Campaign, m.at = a.process, key.campaign, time.Now()
	m.Usage, j.usage = m.Usage.Plus(j.usage), nil // so that a Failed frame does not report it again
	a.meters[key] = m
	return &m.Meter
}

// sendMeters sends the recent readings: after a failure, and on a new connection, because the last leader may have died
// before it replicated them. The caller holds the lock.
func (a *Agent) sendMeters() {
	var recent []loop.Meter
	for key, m := range a.meters {
		if l := a.link; l != nil && l.metered && l.cluster == key.cluster && time.Since(m.at) < resendWindow && len(recent) < wire.MaxAnnounced {
			recent = append(recent, m.Meter)
		}
	}
	if recent != nil {
		a.link.socket.post(wire.Frame{Meters: recent})
	}
}

// meterReader is a [Receiver] that charges by workers' meters. Its method does not block.
type meterReader interface{ Metered(reading *loop.Meter) }

// handleMeters passes the readings of the connected process to the receiver.
func (s *session) handleMeters(readings []loop.Meter) error {
	reader, ok := s.hub.o.Receiver.(meterReader)
	for _, r := range readings {
		r.Process = s.worker.Process
		if err := r.Validate(); err != nil || !ok {
			return err
		}
		reader.Metered(&r)
	}
	return nil
}
