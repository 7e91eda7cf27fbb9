package leader

import (
	"math"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// madeKey identifies one making of a unit. A redelivery has the same key, and a regenerated unit has another duration.
type madeKey struct {
	worker string
	unit   loop.Unit
	millis int64
}

// usageMeter is the part of a meter that counts usage (C14).
type usageMeter struct {
	amounts loop.Usage
	// micros is their cost, and toldMicros the part reported to state. told is the reported sum of all amounts.
	micros, toldMicros int64
	told               uint64
}

// sumOf adds all amounts. It rises with any of them, so it shows whether a reading is in state.
func sumOf(u loop.Usage) (sum uint64) {
	for _, amount := range u {
		sum += amount
	}
	return sum
}

// Used meters usage that arose for a session's unit and is reported once: that of the gates, or of a unit that failed.
func (l *Leader) Used(s *state.State, session, campaign string, used loop.Usage) {
	asked, ok := s.Asked(campaign)
	if !ok || len(used) == 0 || s.Version() < state.Usage {
		return
	}
	connection := l.o.Run // the catch-all for ended sessions
	if l.sessions[session] != nil {
		connection = l.connection(session)
	}
	m := &l.meter(meterKey{connection, campaign}).usage
	before := m.micros
	m.amounts = m.amounts.Plus(used)
	m.micros = int64(min(micros(asked.Price.OfUsage(m.amounts)), state.MaxMicros/2))
	if m.micros != before {
		l.meters.unreportedUsage[campaign] += m.micros - before
	}
	l.afford(s, campaign)
}

// chargeUsage meters the generator's usage for a delivery, once however often it is delivered.
func (l *Leader) chargeUsage(s *state.State, d *Delivery) {
	if key := (madeKey{d.Worker, d.Unit, d.Millis}); len(d.Usage) > 0 && !l.meters.used[key] {
		l.meters.used[key] = true
		l.Used(s, d.Session, d.Unit.Campaign, d.Usage)
	}
}

// affordableWithUsage is [Leader.affordable] for a campaign that prices usage. It assumes that a millisecond will need
// as much usage as it has so far. Until that is known, the result pays for one lease at a time.
func (l *Leader) affordableWithUsage(asked *loop.Campaign, spent state.Spent) float64 {
	millis, usage := float64(l.meters.unreported[asked.Name]), float64(l.meters.unreportedUsage[asked.Name])
	left := micros(asked.Money) - float64(spent.Micros) - usage - micros(asked.Price.Of(millis))
	millis, usage = millis+float64(spent.Millis-spent.Loading), usage+float64(spent.UsageMicros)
	switch {
	case left <= 0:
		return 0
	case millis == 0 && usage == 0:
		return 1
	}
	price := asked.Price.Including(usage/1e6, millis)
	return math.Ceil(left / (1e6 * price.Of(1))) // infinite while nothing has cost anything
}

// rateLimit is a generator's latest report that it waits for an outside service.
type rateLimit struct {
	reason string
	until  time.Time
}

// rateLimitLasts is how long a report is shown. Workers repeat theirs more often.
const rateLimitLasts = 30 * time.Second

// RateLimited records that a session's generator waits for an outside service in the middle of a unit. That is no
// failure: the worker's leases are renewed.
func (l *Leader) RateLimited(session string, u loop.Unit, reason string, now time.Time) {
	from, known := l.sessions[session], l.campaignInfos[u.Campaign]
	if from == nil || known == nil {
		return
	}
	l.schedule.Brings(from.worker.Name, now)
	known.rateLimit = rateLimit{summarise(reason), now.Add(rateLimitLasts)}
}
