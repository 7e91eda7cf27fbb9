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

// meters count the generator time used per connection and campaign (C14). Readings are monotonic, and state keeps the
// maximum per connection, whichever entry carries it.
type meters struct {
	of map[meterKey]*meter
	// unreported holds each campaign's milliseconds that are not yet in state.
	unreported map[string]int64
	// unreportedUsage likewise holds the cost of its usage, in millionths.
	unreportedUsage map[string]int64
	// used marks the deliveries whose usage has been charged, and which may be delivered again.
	used map[madeKey]bool
	// spent marks the campaigns whose budget is exhausted.
	spent map[string]bool
	// vanished holds the per-unit charges of disconnected workers, which may return and deliver those units.
	vanished map[string]map[loop.Unit]int64
}

// meterKey identifies a meter.
type meterKey struct{ connection, campaign string }

// meter is a reading in milliseconds: the total, the part reported to state, and the part spent loading generators.
type meter struct {
	millis, told, loading int64
	usage                 usageMeter
}

func newMeters() meters {
	return meters{of: map[meterKey]*meter{}, unreported: map[string]int64{}, spent: map[string]bool{}, vanished: map[string]map[loop.Unit]int64{},
		unreportedUsage: map[string]int64{}, used: map[madeKey]bool{}}
}

// meter returns a meter, creating it if needed.
func (l *Leader) meter(at meterKey) *meter {
	if l.meters.of[at] == nil {
		l.meters.of[at] = &meter{}
	}
	return l.meters.of[at]
}

// connection returns an ID for a session that is unique across terms.
func (l *Leader) connection(session string) string { return l.o.Run + "." + session }

// sessionOf returns a connection's session, or nil if it has ended. ok is false for the catch-all connection that is
// charged for sessions that had already ended.
func (l *Leader) sessionOf(connection string) (s *session, ok bool) {
	if len(connection) <= len(l.o.Run) {
		return nil, false
	}
	return l.sessions[connection[len(l.o.Run)+1:]], true
}

// maxCharge caps the charge for a unit, because a worker's clock is not trusted.
const maxCharge = int64(7 * 24 * time.Hour / time.Millisecond)

// charge meters a unit's generation and load time. A unit that is charged again pays only the difference.
func (l *Leader) charge(s *state.State, session string, u loop.Unit, millis, loading int64) {
	loading = min(loading, maxCharge)
	millis = min(millis, maxCharge) + loading
	connection := l.o.Run // the catch-all for ended sessions
	if from := l.sessions[session]; from != nil {
		connection = l.connection(session)
		before := from.charged[u]
		from.charged[u] = max(before, millis)
		millis -= before
		from.loading += max(0, min(loading, millis))
	}
	if millis > 0 {
		m := l.meter(meterKey{connection, u.Campaign})
		m.millis += millis
		m.loading += min(loading, millis)
		l.meters.unreported[u.Campaign] += millis
	}
	l.afford(s, u.Campaign)
}

// chargeTime charges a unit that ends without a delivery for the time since it was leased, up to its reservation. An
// expired lease has no reservation any more and is charged in full: it hung all that time.
func (l *Leader) chargeTime(s *state.State, from *session, u loop.Unit, now time.Time) {
	since, ok := from.making[u]
	if !ok {
		return // the worker announced it, so its start time is unknown
	}
	taken := now.Sub(since).Milliseconds()
	if most := l.schedule.ReservedBy(u, from.worker.Name); most > 0 {
		taken = min(taken, most)
	}
	l.charge(s, from.id, u, taken, 0)
}

// restoreCharges returns the earlier charges for the units with which a worker reconnects.
func (l *Leader) restoreCharges(w *loop.Worker) map[loop.Unit]int64 {
	charged := make(map[loop.Unit]int64)
	for _, u := range w.Holds {
		if millis := l.meters.vanished[w.Name][u]; millis > 0 {
			charged[u] = millis
		}
	}
	delete(l.meters.vanished, w.Name)
	return charged
}

// maxReadings bounds the readings of an entry.
const maxReadings = 4096

// Report returns the readings that no commit has carried: those of failed units and wasted work. It also half-opens
// circuit breakers ([Patience]) and logs endangered deadlines. The caller calls it every few seconds, replicates the
// readings, and then calls Accounted.
func (l *Leader) Report(s *state.State, now time.Time) []state.Meter {
	readings := l.readings(s, maps.Keys(l.meters.of))
	for worker, charged := range l.meters.vanished {
		// Most of these units are finished by other workers, and many workers never return.
		maps.DeleteFunc(charged, func(u loop.Unit, _ int64) bool { return s.JudgeUnit(u).Fresh == 0 })
		if len(charged) == 0 {
			delete(l.meters.vanished, worker)
		}
	}
	maps.DeleteFunc(l.meters.used, func(key madeKey, _ bool) bool { return s.JudgeUnit(key.unit).Fresh == 0 })
	for _, known := range l.campaignInfos { // the gates' throughput may have become known
		l.throttle(s, known)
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
		if m.millis == m.told && sumOf(m.usage.amounts) == m.usage.told {
			if from, ok := l.sessionOf(at.connection); from == nil && ok {
				delete(l.meters.of, at) // the reading of a connection that has ended never rises again
			}
			continue
		}
		reading := state.Meter{Connection: at.connection, Campaign: at.campaign, Millis: min(uint64(m.millis), state.MaxMillis)}
		if s.Version() >= state.Halting {
			reading.Loading = min(uint64(m.loading), reading.Millis)
		}
		if asked, ok := s.Asked(at.campaign); ok {
			reading.Usage, reading.UsageMicros = m.usage.amounts, uint64(m.usage.micros)
			reading.Micros = min(uint64(micros(asked.Price.Of(float64(reading.Millis))))+reading.UsageMicros, state.MaxMicros)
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
		if more := int64(r.Millis) - m.told; more > 0 {
			m.told += more
			l.meters.unreported[r.Campaign] -= more
		}
		m.usage.told = max(m.usage.told, sumOf(r.Usage))
		if more := int64(r.UsageMicros) - m.usage.toldMicros; more > 0 {
			m.usage.toldMicros += more
			l.meters.unreportedUsage[r.Campaign] -= more
		}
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
