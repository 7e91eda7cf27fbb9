package leader

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// meters holds the counters of generator time and usage whose values are on their way into the state (C14). A meter
// only grows, and a reading is its value at one moment. The state keeps each meter's highest reading, so a reading
// that is sent twice is not charged twice.
//
// A worker process keeps a meter for each campaign, so a new leader needs no record of the deliveries that were
// charged. The term has a meter of its own, for the usage of gates. Usage is what a generator or gate consumes besides
// time, such as tokens. Micros are millionths of the campaign's currency.
type meters struct {
	byKey map[meterKey]*meter
	// unreported holds each campaign's milliseconds that are not yet in state.
	unreported map[string]int64
	// unreportedUsage likewise holds the cost of its usage, in millionths.
	unreportedUsage map[string]int64
	// exhausted marks the campaigns whose budget is exhausted.
	exhausted map[string]bool
}

// meterKey identifies a meter: source is the ID of a worker process or, for the term's own meter, Options.Run.
type meterKey struct{ source, campaign string }

// meter is the current reading, and the part of it that is in state. Their Micros are not kept up to date: readings
// computes the cost from the time and the usage.
type meter struct{ current, replicated state.Meter }

func newMeters() meters {
	return meters{
		byKey:           map[meterKey]*meter{},
		unreported:      map[string]int64{},
		exhausted:       map[string]bool{},
		unreportedUsage: map[string]int64{},
	}
}

// meter returns a meter, which starts at its reading in state.
func (l *Leader) meter(s *state.State, key meterKey) *meter {
	if l.meters.byKey[key] == nil {
		reading := s.Reading(key.campaign, key.source)
		l.meters.byKey[key] = &meter{current: reading, replicated: reading}
	}
	return l.meters.byKey[key]
}

// RecordMeter raises a worker's meter to a reading, which may be nil, repeated or out of date.
func (l *Leader) RecordMeter(s *state.State, r *loop.Meter) {
	if r == nil {
		return
	}
	key := meterKey{r.Process, r.Campaign}
	if fault.Planted("charge each delivery in every term") {
		key.source += l.options.Run
	}
	current := l.meter(s, key).current
	l.addUsage(s, key, state.Increase(current.Usage, r.Usage))
	l.addTime(s, key, r.Millis-int64(current.Millis), max(0, r.Loading-int64(current.Loading)))
}

// addTime advances a meter by millis, of which loading were spent loading.
func (l *Leader) addTime(s *state.State, key meterKey, millis, loading int64) {
	if _, ok := s.CampaignSpec(key.campaign); ok && millis > 0 {
		m := &l.meter(s, key).current
		millis = min(millis, state.MaxMillis-int64(m.Millis))
		m.Millis += uint64(millis)
		m.Loading += uint64(min(loading, millis))
		l.meters.unreported[key.campaign] += millis
	}
	l.updateAllowance(s, key.campaign)
}

// chargeUndelivered charges a unit that ends without a delivery for the time since it was leased, up to its
// reservation. An expired lease has no reservation any more and is charged in full: it hung all that time. The estimate
// advances the worker's own meter, so if the worker reports the unit after all, it pays only the difference: after an
// estimate of 60 s, a reading of 70 s adds 10 s.
func (l *Leader) chargeUndelivered(s *state.State, sess *session, u loop.Unit, now time.Time) {
	since, ok := sess.leased[u]
	if !ok {
		return // the worker announced it, so its start time is unknown
	}

	elapsed := now.Sub(since).Milliseconds() * int64(max(sess.worker.GPUsPerSlot, 1))
	if reserved := l.schedule.ReservedBy(u, sess.worker.Name); reserved > 0 {
		elapsed = min(elapsed, reserved)
	}

	l.addTime(s, meterKey{sess.worker.Process, u.Campaign}, elapsed, 0)
}

// maxReadings bounds the readings of one command. The others stay pending.
const maxReadings = 4096

// PendingMeters returns the readings that no commit has carried: those of failed units and wasted work. The caller
// calls it every few seconds, replicates the readings, and then calls Accounted.
//
// It also does the periodic work that no event triggers: it updates each campaign's backpressure, idle timer and rate
// limit, half-opens circuit breakers, and logs endangered deadlines.
func (l *Leader) PendingMeters(s *state.State, now time.Time) []state.Meter {
	readings := l.takeReadings(s, maps.Keys(l.meters.byKey))

	for _, info := range l.campaignInfos {
		l.throttle(s, info) // the gates' throughput may have become known
		l.resetIdleTimer(s, info, now)
		if now.After(info.rateLimit.until) {
			info.rateLimit = rateLimit{}
		}
	}

	l.expireStagingWaits(now)
	l.halfOpenBreakers(s, now)
	l.logDeadlines(s, now)
	return readings
}

// takeReadings returns the readings of the given meters that are not yet in state. It deletes
// the meters that have nothing new.
func (l *Leader) takeReadings(s *state.State, keys iter.Seq[meterKey]) (out []state.Meter) {
	for key := range keys {
		m := l.meters.byKey[key]
		if m == nil {
			continue
		}

		spec, ok := s.CampaignSpec(key.campaign)
		if !ok || !m.current.Exceeds(m.replicated) {
			delete(l.meters.byKey, key) // state has it
			continue
		}

		reading := m.current
		reading.Connection = key.source
		reading.Campaign = key.campaign
		timeCost := toMicros(spec.Price.Of(float64(reading.Millis)))
		reading.Micros = min(uint64(timeCost)+reading.UsageMicros, state.MaxMicros)
		out = append(out, reading)
	}

	slices.SortFunc(out, func(a, b state.Meter) int {
		return cmp.Or(cmp.Compare(a.Connection, b.Connection), cmp.Compare(a.Campaign, b.Campaign))
	})
	return lists.Head(out, maxReadings)
}

// Accounted records that these readings are in state.
func (l *Leader) Accounted(s *state.State, readings []state.Meter) {
	for _, r := range readings {
		m := l.meters.byKey[meterKey{r.Connection, r.Campaign}]
		if m == nil {
			continue
		}

		millis := max(m.replicated.Millis, r.Millis)
		cost := max(m.replicated.UsageMicros, r.UsageMicros)
		l.meters.unreported[r.Campaign] -= int64(millis - m.replicated.Millis)
		l.meters.unreportedUsage[r.Campaign] -= int64(cost - m.replicated.UsageMicros)
		m.replicated.Millis = millis
		m.replicated.UsageMicros = cost
		m.replicated.Usage = m.replicated.Usage.Plus(state.Increase(m.replicated.Usage, r.Usage))
		l.updateAllowance(s, r.Campaign)
	}
}

// updateAllowance passes a campaign's remaining budget to the schedule: its money less both the replicated and the
// unreported spending.
func (l *Leader) updateAllowance(s *state.State, name string) {
	spec, ok := s.CampaignSpec(name)
	if !ok || spec.Money == 0 || !spec.Price.Known() || fault.Planted("lease on credit") {
		return
	}
	spent, _ := s.Spent(name)
	remaining := l.affordableMillis(spec, spent)
	// remaining may be infinite. Any negative budget stops leasing, so -1 stands for all of them.
	clamped := int64(max(-1, min(remaining, math.MaxInt64/2)))
	l.wakeIfResumed(name, func() { l.schedule.SetBudget(name, clamped) })
	l.meters.exhausted[name] = remaining < 1
}

// OutOfMoney reports whether a campaign has reached its spending limit.
func (l *Leader) OutOfMoney(campaign string) bool { return l.meters.exhausted[campaign] }

// affordableMillis is how many milliseconds a campaign that has a price can still pay for.
func (l *Leader) affordableMillis(spec *loop.Campaign, spent state.Spent) float64 {
	if spec.Price.PerMillion != nil {
		return l.affordableWithUsage(spec, spent)
	}
	unspentMicros := toMicros(spec.Money) - float64(spent.Micros)
	microsPerMilli := 1e6 * spec.Price.Of(1) // Of takes milliseconds
	return math.Floor(unspentMicros/microsPerMilli) - float64(l.meters.unreported[spec.Name])
}

// toMicros converts an amount of money to millionths.
func toMicros(money float64) float64 { return math.Round(money * 1e6) }
