package leader

import (
	"math"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// RecordUsage meters usage that is reported once: that of the gates, or of a returned unit that no meter has.
func (l *Leader) RecordUsage(s *state.State, campaign string, used loop.Usage) {
	l.addUsage(s, meterKey{l.options.Run, campaign}, used)
	l.updateAllowance(s, campaign)
}

// addUsage advances a meter's usage.
func (l *Leader) addUsage(s *state.State, key meterKey, used loop.Usage) {
	spec, ok := s.CampaignSpec(key.campaign)
	if !ok || len(used) == 0 {
		return
	}
	m := &l.meter(s, key).current
	before := m.UsageMicros
	m.Usage = m.Usage.Plus(used)
	m.UsageMicros = uint64(min(toMicros(spec.Price.OfUsage(m.Usage)), state.MaxMicros/2))
	l.meters.unreportedUsage[key.campaign] += int64(m.UsageMicros - before)
}

// affordableWithUsage is [Leader.affordableMillis] for a campaign that prices usage. It assumes that a millisecond will
// need as much usage as it has so far. Until that is known, the result pays for one lease at a time.
func (l *Leader) affordableWithUsage(spec *loop.Campaign, spent state.Spent) float64 {
	millis := float64(l.meters.unreported[spec.Name])
	usage := float64(l.meters.unreportedUsage[spec.Name])
	remaining := toMicros(spec.Money) - float64(spent.Micros) - usage - toMicros(spec.Price.Of(millis))

	// millis and usage were the unreported amounts. From here on they are the totals, which give the usage per
	// millisecond.
	millis += float64(spent.Millis - spent.Loading)
	usage += float64(spent.UsageMicros)
	switch {
	case remaining <= 0:
		return 0
	case millis == 0 && usage == 0:
		return 1
	}

	price := spec.Price.Including(usage/1e6, millis)
	return math.Ceil(remaining / (1e6 * price.Of(1))) // infinite while nothing has cost anything
}

// rateLimit is a generator's latest report that it waits for an outside service.
type rateLimit struct {
	reason string
	until  time.Time
}

// rateLimitTTL is how long a report is shown. Workers repeat theirs more often.
const rateLimitTTL = 30 * time.Second

// RateLimited records that a session's generator waits for an outside service in the middle of a unit. That is no
// failure: the worker's leases are renewed. Without a reason, the generator is only slow.
func (l *Leader) RateLimited(session string, u loop.Unit, reason string, now time.Time) {
	sess := l.sessions[session]
	info := l.campaignInfos[u.Campaign]
	if sess == nil || info == nil {
		return
	}
	if reason == "" {
		l.schedule.Renew(sess.worker.Name, now)
		return
	}
	l.schedule.Uploading(sess.worker.Name, now)
	info.rateLimit = rateLimit{summarise(reason), now.Add(rateLimitTTL)}
}
