package state

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"hone/internal/fault"
	"hone/loop"
)

// Spent is a campaign's total usage over all meter readings (C14).
type Spent struct {
	// Millis is generator time in milliseconds; Micros is cost in millionths of the campaign's currency.
	Millis uint64
	Micros uint64
	// Loading is the part of Millis that generators spent loading.
	Loading uint64
	// UsageMicros is the part of Micros that is priced usage, such as tokens.
	UsageMicros uint64
}

// meters holds a campaign's spending. A meter is a cumulative counter of one connection (a worker process or a leader
// term), and a reading is its value at one moment; only the increase over the greatest earlier reading is charged.
//
// To bound the state, the greatest readings are kept in two generations: when current is full, it becomes previous, and
// the old previous is dropped. So a connection is kept until at least metersPerGeneration newer ones have reported. If
// it reports again after that, its usage counts twice.
type meters struct {
	spent             Spent
	usage             loop.Usage // replaced, never modified, like Meter.Usage
	current, previous []Meter    // sorted by Connection; Campaign is unset
}

// metersPerGeneration must exceed the number of workers that a leader admits (gpuworker: 20,000). Otherwise a full
// fleet would evict connections between two of their readings.
const metersPerGeneration = 1 << 15

// Bounds of a reading.
const (
	maxConnection = 64
	MaxMillis     = 1 << 48
	MaxMicros     = 1 << 60
)

// checkMeters rejects readings that are out of bounds.
func checkMeters(readings []Meter) *Refused {
	for i := range readings {
		m := &readings[i]
		field := element("meters", i)
		switch {
		case m.Connection == "" || len(m.Connection) > maxConnection:
			return refuseLength(field+".connection", m.Connection, maxConnection)
		case m.Millis > MaxMillis || m.Micros > MaxMicros || m.Loading > m.Millis:
			return refused(Invalid, field,
				"%d milliseconds, %d of them for loading, and %d millionths are out of bounds",
				m.Millis, m.Loading, m.Micros)
		case m.UsageMicros > m.Micros || m.Usage.Validate() != nil:
			return refused(Invalid, field+".usage", "%d names and %d of %d millionths are out of bounds",
				len(m.Usage), m.UsageMicros, m.Micros)
		}
	}

	return nil
}

// account records readings that arrive without deliveries.
func (s *State) account(a *Account) Event {
	if r := checkMeters(a.Meters); r != nil {
		return *r
	}
	s.recordReadings(a.Meters)
	return Accounted{}
}

// recordReadings adds the increase of each reading to its campaign's usage. Readings for unknown campaigns are ignored.
func (s *State) recordReadings(readings []Meter) {
	for i := range readings {
		r := &readings[i]
		if c := s.campaigns[r.Campaign]; c == nil || !r.Exceeds(c.meters.find(r.Connection)) {
			continue
		}
		c := s.mutableCampaign(r.Campaign)
		before := c.meters.spent
		c.meters.record(*r)
		s.charge(c, before, MonthOf(s.logTime))
	}
}

// Exceeds reports whether any value of a reading is greater than that of an earlier one.
func (m *Meter) Exceeds(last Meter) bool {
	return m.Millis > last.Millis || m.Micros > last.Micros || len(Increase(last.Usage, m.Usage)) > 0
}

// Increase returns the amounts by which a reading exceeds the last one.
func Increase(last, reading loop.Usage) (increase loop.Usage) {
	for name, amount := range reading {
		if amount > last[name] {
			if increase == nil {
				increase = loop.Usage{}
			}
			increase[name] = amount - last[name]
		}
	}
	return increase
}

// find returns the greatest stored reading of a connection, or the zero value.
func (m *meters) find(connection string) Meter {
	for _, generation := range [...][]Meter{m.current, m.previous} {
		if i, ok := slices.BinarySearchFunc(generation, connection, compareConnection); ok {
			return generation[i]
		}
	}
	return Meter{}
}

func compareConnection(m Meter, connection string) int { return cmp.Compare(m.Connection, connection) }

// record stores a reading that has increased; the campaign must come from mutableCampaign.
func (m *meters) record(reading Meter) {
	last := m.find(reading.Connection)
	if fault.Planted("sum the readings of a meter") {
		reading.Millis += last.Millis
	}

	next := Meter{
		Connection: reading.Connection,
		Millis:     max(last.Millis, reading.Millis),
		Micros:     max(last.Micros, reading.Micros),
		Loading:    max(last.Loading, reading.Loading),
	}

	increase := Increase(last.Usage, reading.Usage)
	next.Usage = last.Usage.Plus(increase)
	next.UsageMicros = max(last.UsageMicros, reading.UsageMicros)

	// Charge the campaign with the increase.
	m.usage = m.usage.Plus(increase)
	m.spent = m.spent.Plus(Spent{
		Millis:      next.Millis - last.Millis,
		Micros:      next.Micros - last.Micros,
		Loading:     next.Loading - last.Loading,
		UsageMicros: next.UsageMicros - last.UsageMicros,
	})

	// Store the reading in the current generation. If that is full, it replaces the previous one.
	i, ok := slices.BinarySearchFunc(m.current, reading.Connection, compareConnection)
	switch {
	case ok:
		m.current[i] = next
	case len(m.current) < metersPerGeneration:
		m.current = slices.Insert(m.current, i, next)
	default:
		m.previous = m.current
		m.current = []Meter{next}
	}
}

// saturatingAdd returns a+b, or the largest uint64 on overflow.
func saturatingAdd(a, b uint64) uint64 {
	if a+b < a {
		return math.MaxUint64
	}
	return a + b
}

// Spent returns a campaign's total usage; ok is false if the campaign does not exist.
func (s *State) Spent(campaign string) (spent Spent, ok bool) {
	c := s.campaigns[campaign]
	if c == nil {
		return Spent{}, false
	}
	return c.meters.spent, true
}

// Reading returns the greatest reading of one of a campaign's meters, or the zero value.
func (s *State) Reading(campaign, connection string) Meter {
	if c := s.campaigns[campaign]; c != nil {
		return c.meters.find(connection)
	}
	return Meter{}
}

// Price returns the campaign's price with its usage so far folded into the hourly rate, for estimates.
func (c *Campaign) Price() loop.Price {
	return c.Campaign.Price.Including(float64(c.Spent.UsageMicros)/1e6, float64(c.Spent.Millis))
}

// endAtCostLimit ends a campaign that has reached its cost limit, and abandons all its outstanding indices (C14).
func (s *State) endAtCostLimit(g *GiveUp) Event {
	c := s.campaigns[g.Campaign]
	switch {
	case g.Version != c.version():
		return *staleCampaignVersion("version", g.Version, c.version())
	case len(c.rounds) == 0:
		return *refused(Conflict, "campaign", "campaign %q has decided nothing that could be given up", g.Campaign)
	}

	if r := checkAuthorAndReason("", g.Reason); r != nil {
		return *r
	}

	c = s.mutableCampaign(g.Campaign)
	const includeUnreserved = true
	event := GivenUp{Name: g.Campaign, Indices: c.abandonOpen(g.Reason, includeUnreserved)}
	if c.pendingProposal() != nil {
		c.resolveProposal(ProposalVoid, s.logTime, SystemAuthor, g.Reason)
	}

	// Reduce the request to what the rounds have decided, so that no further round opens.
	if decided := c.decidedSamples(); c.spec.Samples != decided || c.spec.Rounds != len(c.rounds) {
		c.amend(Amendment{
			Samples: decided,
			Rounds:  len(c.rounds),
			At:      s.logTime,
			Author:  SystemAuthor,
			Reason:  g.Reason,
		})
	}
	return event
}

// SystemAuthor is the author of automatic changes: the rounds that Hone proposes, and the amendments that end a
// campaign at its cost limit or goal.
const SystemAuthor = "hone"

// decidedSamples returns the sum of the training quotas of the campaign's rounds.
func (c *campaign) decidedSamples() (samples uint64) {
	for _, r := range c.rounds {
		for _, comp := range r.components {
			if comp.domain == loop.Train {
				samples += comp.quota
			}
		}
	}
	return samples
}

// abandonOpen abandons the open indices and, if includeUnreserved is set, the rest of each quota too. It returns their
// number. c must come from mutableCampaign.
func (c *campaign) abandonOpen(reason string, includeUnreserved bool) (indices uint64) {
	for n, r := range c.rounds {
		for i, comp := range r.components {
			if comp.open.count == 0 && (!includeUnreserved || comp.reserved == comp.quota) {
				continue
			}
			component := c.mutableRound(n + 1).mutableComponent(i)
			if includeUnreserved {
				component.reserve(component.quota) // opens the remaining indices
			}
			indices += component.open.count
			component.abandonOpen(reason)
		}
	}
	return indices
}

// toRecord returns the stored form of the meters. It is nil if there is no usage, as in snapshots that predate meters.
func (m *meters) toRecord() *spentRecord {
	if len(m.current) == 0 {
		return nil
	}

	return &spentRecord{
		Millis:      m.spent.Millis,
		Micros:      m.spent.Micros,
		Loading:     m.spent.Loading,
		Usage:       m.usage,
		UsageMicros: m.spent.UsageMicros,
		Current:     meterRecords(m.current),
		Previous:    meterRecords(m.previous),
	}
}

// meterRecords returns the stored form of one generation of readings.
func meterRecords(readings []Meter) (records []meterRecord) {
	for _, reading := range readings {
		records = append(records, meterRecord{
			Connection:  reading.Connection,
			Millis:      reading.Millis,
			Micros:      reading.Micros,
			Loading:     reading.Loading,
			Usage:       reading.Usage,
			UsageMicros: reading.UsageMicros,
		})
	}
	return records
}

// restore is the inverse of toRecord.
func (m *meters) restore(r *spentRecord) (err error) {
	m.spent = Spent{r.Millis, r.Micros, r.Loading, r.UsageMicros}
	m.usage = r.Usage

	m.current, err = restoreReadings(r.Current)
	if err != nil {
		return err
	}
	m.previous, err = restoreReadings(r.Previous)
	return err
}

// restoreReadings is the inverse of meterRecords, and validates the readings.
func restoreReadings(records []meterRecord) (readings []Meter, _ error) {
	for i, stored := range records {
		if i >= metersPerGeneration || (i > 0 && stored.Connection <= records[i-1].Connection) {
			return nil, errors.New("the meters are out of order, or too many")
		}

		readings = append(readings, Meter{
			Connection:  stored.Connection,
			Millis:      stored.Millis,
			Micros:      stored.Micros,
			Loading:     stored.Loading,
			Usage:       stored.Usage,
			UsageMicros: stored.UsageMicros,
		})
	}

	if r := checkMeters(readings); r != nil {
		return nil, r
	}
	return readings, nil
}
