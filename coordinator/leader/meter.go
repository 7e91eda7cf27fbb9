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
	"hone/loop"
)

// meters holds the readings that are on their way into state, which keeps each meter's maximum (C14). A worker process
// keeps a meter for each campaign, so a new leader needs no record of the deliveries that were charged. The term has a
// meter of its own, for the usage of gates and for workers of older builds.
type meters struct {
	of map[meterKey]*meter
	// unreported holds each campaign's milliseconds that are not yet in state.
	unreported map[string]int64
	// unreportedUsage likewise holds the cost of its usage, in millionths.
	unreportedUsage map[string]int64
	// used holds the deliveries without a reading whose usage has been charged, and which may be delivered again. The
	// value is the unit's duration, which tells a regenerated unit from a redelivery.
	used map[workerUnit]int64
	// spent marks the campaigns whose budget is exhausted.
	spent map[string]bool
	// charged holds the milliseconds charged for the units that a worker without meters may deliver again.
	charged map[workerUnit]int64
}

// workerUnit is a unit at a worker.
type workerUnit struct {
	worker string
	unit   loop.Unit
}

// meterKey identifies a meter: connection is a worker process, or Options.Run.
type meterKey struct{ connection, campaign string }

// meter is the current reading, and the part of it that is in state. Their Micros are not kept up to date.
type meter struct{ now, told state.Meter }

func newMeters() meters {
	return meters{of: map[meterKey]*meter{}, unreported: map[string]int64{}, spent: map[string]bool{}, charged: map[workerUnit]int64{},
		unreportedUsage: map[string]int64{}, used: map[workerUnit]int64{}}
}

// meter returns a meter, which starts at its reading in state.
func (l *Leader) meter(s *state.State, at meterKey) *meter {
	if l.meters.of[at] == nil {
		r := s.Reading(at.campaign, at.connection)
		l.meters.of[at] = &meter{r, r}
	}
	return l.meters.of[at]
}

// Metered raises a worker's meter to a reading, which may be nil, repeated or out of date.
func (l *Leader) Metered(s *state.State, r *loop.Meter) {
	if r == nil || fault.Planted("charge each delivery in every term") {
		return
	}
	at := meterKey{r.Process, r.Campaign}
	known := l.meter(s, at).now
	l.addUsage(s, at, state.Increase(known.Usage, r.Usage))
	l.addTime(s, at, r.Millis-int64(known.Millis), max(0, r.Loading-int64(known.Loading)))
}

// addTime advances a meter by millis, of which loading were spent loading.
func (l *Leader) addTime(s *state.State, at meterKey, millis, loading int64) {
	if _, ok := s.Asked(at.campaign); ok && millis > 0 {
		m := &l.meter(s, at).now
		millis = min(millis, state.MaxMillis-int64(m.Millis))
		m.Millis += uint64(millis)
		m.Loading += uint64(min(loading, millis))
		l.meters.unreported[at.campaign] += millis
	}
	l.afford(s, at.campaign)
}

// chargeDelivery meters a delivery. One without a reading is charged once in each term that receives it.
func (l *Leader) chargeDelivery(s *state.State, d *Delivery) {
	if d.Meter != nil && !fault.Planted("charge each delivery in every term") {
		l.Metered(s, d.Meter)
		return
	}
	at := workerUnit{d.Worker, d.Unit}
	l.charge(s, at, d.Millis, d.Loading)
	if millis, seen := l.meters.used[at]; len(d.Usage) > 0 && (!seen || millis != d.Millis) {
		l.meters.used[at] = d.Millis
		l.Used(s, d.Unit.Campaign, d.Usage)
	}
}

// maxCharge caps the charge for a unit, because a worker's clock is not trusted.
const maxCharge = int64(7 * 24 * time.Hour / time.Millisecond)

// charge adds a unit's generation and load time to the term's meter. A unit that is charged again pays only the difference.
func (l *Leader) charge(s *state.State, at workerUnit, millis, loading int64) {
	loading = min(loading, maxCharge)
	more := max(0, min(millis, maxCharge)+loading-l.meters.charged[at])
	l.meters.charged[at] += more
	l.addTime(s, meterKey{l.o.Run, at.unit.Campaign}, more, loading)
}

// chargeTime charges a unit that ends without a delivery for the time since it was leased, up to its reservation. An
// expired lease has no reservation any more and is charged in full: it hung all that time. The estimate advances the
// worker's own meter, so if the worker reports the unit after all, it pays only the difference.
func (l *Leader) chargeTime(s *state.State, from *session, u loop.Unit, now time.Time) {
	since, ok := from.making[u]
	if !ok {
		return // the worker announced it, so its start time is unknown
	}
	taken := now.Sub(since).Milliseconds()
	if most := l.schedule.ReservedBy(u, from.worker.Name); most > 0 {
		taken = min(taken, most)
	}
	if from.worker.Metered {
		l.addTime(s, meterKey{from.worker.Process, u.Campaign}, taken, 0)
	} else {
		l.charge(s, workerUnit{from.worker.Name, u}, taken, 0)
	}
}

// maxReadings bounds the readings of an entry.
const maxReadings = 4096

// Report returns the readings that no commit has carried: those of failed units and wasted work. It also half-opens
// circuit breakers ([Patience]) and logs endangered deadlines. The caller calls it every few seconds, replicates the
// readings, and then calls Accounted.
func (l *Leader) Report(s *state.State, now time.Time) []state.Meter {
	readings := l.readings(s, maps.Keys(l.meters.of))
	maps.DeleteFunc(l.meters.charged, func(key workerUnit, _ int64) bool { return s.JudgeUnit(key.unit).Fresh == 0 })
	maps.DeleteFunc(l.meters.used, func(key workerUnit, _ int64) bool { return s.JudgeUnit(key.unit).Fresh == 0 })
	for _, known := range l.campaignInfos { // the gates' throughput may have become known
		l.throttle(s, known)
		l.excuseIdle(s, known, now)
		if now.After(known.rateLimit.until) {
			known.rateLimit = rateLimit{}
		}
	}
	l.retry(s, now)
	l.logDeadlines(s, now)
	return readings
}

// readings returns the readings of the given meters that are not yet in state; none until all nodes support them
// (C25).
func (l *Leader) readings(s *state.State, of iter.Seq[meterKey]) (out []state.Meter) {
	if s.Version() < 2 {
		return nil
	}
	for at := range of {
		m := l.meters.of[at]
		if m == nil {
			continue
		}
		asked, ok := s.Asked(at.campaign)
		if !ok || !m.now.Exceeds(m.told) {
			delete(l.meters.of, at) // state has it
			continue
		}
		reading := m.now
		reading.Connection, reading.Campaign = at.connection, at.campaign
		reading.Micros = min(uint64(micros(asked.Price.Of(float64(reading.Millis))))+reading.UsageMicros, state.MaxMicros)
		if s.Version() < state.Halting {
			reading.Loading = 0
		}
		out = append(out, reading)
	}
	slices.SortFunc(out, func(a, b state.Meter) int {
		return cmp.Or(cmp.Compare(a.Connection, b.Connection), cmp.Compare(a.Campaign, b.Campaign))
	})
	return out[:min(len(out), maxReadings)]
}

// Accounted records that these readings are in state.
func (l *Leader) Accounted(s *state.State, readings []state.Meter) {
	for _, r := range readings {
		m := l.meters.of[meterKey{r.Connection, r.Campaign}]
		if m == nil {
			continue
		}
		millis, cost := max(m.told.Millis, r.Millis), max(m.told.UsageMicros, r.UsageMicros)
		l.meters.unreported[r.Campaign] -= int64(millis - m.told.Millis)
		l.meters.unreportedUsage[r.Campaign] -= int64(cost - m.told.UsageMicros)
		m.told.Millis, m.told.UsageMicros = millis, cost
		m.told.Usage = m.told.Usage.Plus(state.Increase(m.told.Usage, r.Usage))
		l.afford(s, r.Campaign)
	}
}

// afford passes a campaign's remaining budget to the schedule: its money less both the replicated and the unreported
// spending.
func (l *Leader) afford(s *state.State, name string) {
	asked, ok := s.Asked(name)
	if !ok || asked.Money == 0 || !asked.Price.Known() || fault.Planted("lease on credit") {
		return
	}
	spent, _ := s.Spent(name)
	left := l.affordable(asked, spent)
	l.wakeIfResumed(name, func() { l.schedule.Afford(name, int64(max(-1, min(left, math.MaxInt64/2)))) })
	l.meters.spent[name] = left < 1
}

// affordable is how many milliseconds a campaign that has a price can still pay for.
func (l *Leader) affordable(asked *loop.Campaign, spent state.Spent) float64 {
	if asked.Price.PerMillion != nil {
		return l.affordableWithUsage(asked, spent)
	}
	return math.Floor((micros(asked.Money)-float64(spent.Micros))/(1e6*asked.Price.Of(1))) - float64(l.meters.unreported[asked.Name])
}

// micros converts an amount of money to millionths.
func micros(money float64) float64 { return math.Round(money * 1e6) }
