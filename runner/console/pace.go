package console

import (
	"fmt"
	"sync"
	"time"
)

// quietAfter is the time without a sample from which [Pace.Describe] mentions it.
const quietAfter = 2 * time.Minute

// Pace counts a generator's samples, and the time in which it has work, so that a run can show its progress before a
// unit is delivered. The zero value is ready for use.
type Pace struct {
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
func (p *Pace) Begin() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.units == 0 {
		p.since = time.Now()
	}
	p.units++

	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.units--
	}
}

// Made records a sample.
func (p *Pace) Made(campaign string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byCampaign == nil {
		p.byCampaign = map[string]uint64{}
	}
	p.byCampaign[campaign]++
	p.total++
	p.busy += time.Since(p.since)
	p.since = time.Now()
}

// Count returns the number of samples that this run has generated for a campaign. p may be nil.
func (p *Pace) Count(campaign string) uint64 {
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byCampaign[campaign]
}

// Describe says how long some further samples will take, and if the next is overdue. It returns "" while the generator
// has no work. p may be nil.
func (p *Pace) Describe(remaining uint64) (text string) {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.units == 0 {
		return ""
	}

	if p.total > 0 && remaining > 0 {
		left := p.busy.Seconds() / float64(p.total) * float64(remaining)
		text = ", about " + roughly(time.Duration(left*float64(time.Second))) + " of generation left"
	}
	if quiet := time.Since(p.since); quiet >= quietAfter {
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
