// Package pace measures a project's generator, so that a run can show its progress before a unit is delivered.
package pace

import (
	"fmt"
	"sync"
	"time"
)

// quietAfter is the time without a sample from which [Meter.Describe] mentions it.
const quietAfter = 2 * time.Minute

// Meter counts samples, and the time in which the generator has work. The zero value is ready for use.
type Meter struct {
	mu sync.Mutex
	// units counts the units in progress. since is the time of the last sample, or of the first of those units if that
	// is later.
	units int
	since time.Time
	// busy is the working time up to the last sample.
	busy       time.Duration
	total      uint64
	byCampaign map[string]uint64
}

// Begin records that the generator has a unit, until end is called.
func (m *Meter) Begin() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.units == 0 {
		m.since = time.Now()
	}
	m.units++

	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.units--
	}
}

// Made records a sample.
func (m *Meter) Made(campaign string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byCampaign == nil {
		m.byCampaign = map[string]uint64{}
	}
	m.byCampaign[campaign]++
	m.total++
	m.busy += time.Since(m.since)
	m.since = time.Now()
}

// Count returns the number of samples that this run has generated for a campaign. The meter may be nil.
func (m *Meter) Count(campaign string) uint64 {
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byCampaign[campaign]
}

// Describe says how long some further samples will take, and if the next is overdue. It returns "" while the generator
// has no work. The meter may be nil.
func (m *Meter) Describe(remaining uint64) (text string) {
	if m == nil {
		return ""
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.units == 0 {
		return ""
	}

	if m.total > 0 && remaining > 0 {
		left := m.busy.Seconds() / float64(m.total) * float64(remaining)
		text = ", about " + roughly(time.Duration(left*float64(time.Second))) + " of generation left"
	}
	if quiet := time.Since(m.since); quiet >= quietAfter {
		text += "; the generator's current call has run for " + roughly(quiet)
	}
	return text
}

func roughly(d time.Duration) string {
	if d < 100*time.Minute {
		return fmt.Sprintf("%.0f min", max(1, d.Minutes()))
	}
	return fmt.Sprintf("%.1f h", d.Hours())
}
