package state

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"hone/internal/fault"
	"hone/loop"
)

// Spent is a campaign's total spending over all meter readings (C14).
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
// it reports again after that, its spending counts twice.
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

// recordReadings adds the increase of each reading to its campaign's spending. It ignores unknown campaigns.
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

// Exceeds reports whether a reading has more time, cost or usage than an earlier one. Loading and UsageMicros are not
// compared, because they are parts of Millis and Micros.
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

	increase := Increase(last.Usage, reading.Usage)
	next := Meter{
		Connection:  reading.Connection,
		Millis:      max(last.Millis, reading.Millis),
		Micros:      max(last.Micros, reading.Micros),
		Loading:     max(last.Loading, reading.Loading),
		Usage:       last.Usage.Plus(increase),
		UsageMicros: max(last.UsageMicros, reading.UsageMicros),
	}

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

// Spent returns a campaign's total spending; ok is false if the campaign does not exist.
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

// Price returns the campaign's price for estimates. Its hourly rate includes the cost of usage per generator hour so
// far: a rate of 2, after tokens for 30 in 10 hours, becomes 2 + 30/10 = 5.
func (c *Campaign) Price() loop.Price {
	return c.Campaign.Price.Including(float64(c.Spent.UsageMicros)/1e6, float64(c.Spent.Millis))
}

// toRecord returns the stored form of the meters. It is nil if there is no usage, as in snapshots that predate meters.
func (m *meters) toRecord() *metersRecord {
	if len(m.current) == 0 {
		return nil
	}

	return &metersRecord{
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
func (m *meters) restore(r *metersRecord) (err error) {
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
