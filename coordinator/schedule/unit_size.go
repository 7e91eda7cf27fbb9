package schedule

import (
	"cmp"
	"math/bits"
)

// This file chooses the size of a unit. tail.go and start.go have the special cases.

// SetSmallUnits sets whether a worker gets small units of a generator, so that its health is assessed sooner.
func (s *Schedule) SetSmallUnits(name, generator string, small bool) {
	w := s.workers[name]
	g := s.generators[generator]
	if w != nil && g != nil {
		w.smallUnits.put(g, small)
	}
}

// maxUnitBytes bounds the expected size of a unit, and with it the disk and the time that one delivery takes.
const maxUnitBytes = 256 << 20

// SetSampleBytes sets the mean size of a campaign's samples. Until then its units are not bounded by bytes.
func (s *Schedule) SetSampleBytes(campaign string, bytes uint64) {
	if c := s.campaigns[campaign]; c != nil {
		c.sampleBytes = bytes
	}
}

// SetMaxUnitBytes bounds the expected size of a worker's units. 0 removes the bound.
func (s *Schedule) SetMaxUnitBytes(name string, bytes uint64) {
	if w := s.workers[name]; w != nil {
		w.maxUnitBytes = bytes
	}
}

// unitBytesFor returns the bound on the expected size of a worker's units.
func (s *Schedule) unitBytesFor(w *worker) uint64 {
	return min(cmp.Or(w.maxUnitBytes, maxUnitBytes), s.options.MaxUnitBytes)
}

// untriedDivisor divides the unit size while a plan waits for the first timings.
const untriedDivisor = 4

// nextUnitSize returns how many samples of a queue a worker gets now; 0 if they are better left to other workers.
func (s *Schedule) nextUnitSize(w *worker, q *queue) uint64 {
	t := q.track
	size := s.unitSizeFor(w, t)
	if !w.startsEachUnit(t) {
		return s.tailUnitSize(w, q, s.shareOfSlot(w, t, size))
	}

	p, _ := s.paceOf(w, t.rateKey)
	switch {
	case p.start >= slowStartMillis:
		return s.tailSizeWithStart(w, t, p, size)
	case p.hasStart || !t.adaptive:
		return s.tailUnitSize(w, q, size)
	case !t.campaign.hasDelivery && w.isFilledBy(t.campaign):
		return 0 // its next unit will have a better size
	}
	return size
}

// sizeAt returns the samples that take Options.UnitTime, up to the campaign's unit size.
func (s *Schedule) sizeAt(t *track, perSample float64) uint64 {
	return min(t.unitSize, max(1, uint64(float64(s.options.UnitTime.Milliseconds())/perSample)))
}

// untimedSize returns the unit size for hardware on which the generator has not been timed.
func (s *Schedule) untimedSize(t *track) uint64 {
	c := t.campaign
	size := t.unitSize
	if c.planned {
		size = max(1, size/untriedDivisor)
	}
	if !t.adaptive {
		return size
	}

	if perSample, ok := s.rates.slowest(t.rateKey); ok {
		return min(size, s.sizeAt(t, perSample))
	}
	if c.hasDelivery || c.planned { // the timings of tiny units would mislead a plan
		return size
	}

	// A sample may take minutes. Sizes of 1, 2, 2, 3, 3, 3, 3, 4 reach the gates early, and keep a large fleet busy.
	return min(size, uint64(bits.Len64(c.grants+1)))
}

// unitSizeFor returns the unit size for a worker and track: what the worker makes in Options.UnitTime, up to the
// campaign's unit size and unitBytesFor. If the generator works in batches and a batch fits the campaign's unit size,
// the result is a whole number of batches, because a partial batch takes just as long.
func (s *Schedule) unitSizeFor(w *worker, t *track) uint64 {
	var size uint64
	switch p, isTimed := s.paceOf(w, t.rateKey); {
	case p.hasStart:
		size = s.sizeWithStart(t, p)
	case t.adaptive && w.startsEachUnit(t):
		size = s.sizeBeforeStartIsKnown(w, t)
	case isTimed:
		size = s.sizeAt(t, p.perSample)
	default:
		size = s.untimedSize(t)
	}

	if sampleBytes := t.campaign.sampleBytes; size*sampleBytes > s.unitBytesFor(w) {
		size = max(1, s.unitBytesFor(w)/sampleBytes)
	}

	// See SetSmallUnits: an eighth of the size, but at least four samples.
	if w.smallUnits.has(t.gen) {
		size = min(size, max(size/8, 4))
	}
	if batch := w.minUnitSize(t.gen); batch > 1 && batch <= t.unitSize {
		size = max(batch, size-size%batch)
	}
	return size
}
