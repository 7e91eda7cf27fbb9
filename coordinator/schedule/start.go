package schedule

import (
	"cmp"
	"math"

	"hone/loop/sample"
)

// This file sizes the units of a generator that pays for a start in each unit, such as a simulator's command. Such a
// generator declares a batch above the campaign's unit size. Its time for a unit is
//
//	start + samples × the marginal time of a sample
//
// The start is the intercept of the line through two points: the smallest unit, and the mean of the recent units. A
// campaign that leaves its unit size open gets those points from a first unit of one sample.

const (
	// startsPerUnit is the duration of a unit in multiples of its start, so starts take 5 % of the time.
	startsPerUnit = 20
	// slowStartMillis is the start from which units may exceed the default size.
	slowStartMillis = 10_000
	// secondUnitSize follows a slow first sample. It is small, because that sample may have had no start at all.
	secondUnitSize = 8
	// minMarginalShare is the least share of a unit's time that is attributed to its samples, which noise may hide.
	minMarginalShare = 0.1
)

// startEstimate is the start of a rate key. All hardware types share it.
type startEstimate struct {
	isKnown bool
	millis  float64
	// smallestSamples and smallestMillis describe the smallest delivered unit.
	smallestSamples, smallestMillis float64
}

// recentUnits has sums over delivered units, which decay with each further unit.
type recentUnits struct{ units, samples, millis float64 }

// leaseTotals has sums over the leases of a campaign that workers are generating.
type leaseTotals struct {
	leases, samples int64
	// grantedMillis sums their times of grant, in Unix milliseconds.
	grantedMillis int64
}

// add adds a lease if sign is 1, and removes it if sign is -1.
func (t *leaseTotals) add(l *lease, sign int64) {
	t.leases += sign
	t.samples += sign * int64(l.unit.Count)
	t.grantedMillis += sign * l.grantedMillis
}

// startsEachUnit reports whether the worker's generator may pay for a start in each unit of the track.
func (w *worker) startsEachUnit(t *track) bool { return w.minUnitSize(t.gen) > t.unitSize }

// learnWithStart is learn for such a generator. Its time per sample depends on the size of the unit, so it says nothing
// about the worker's slowdown.
func (s *Schedule) learnWithStart(w *worker, t *track, count int, millis int64) {
	if len(w.reported) > 0 {
		w.reported = nil
		w.slowdown = 1
	}

	unit := recentUnits{units: 1, samples: float64(count), millis: math.Min(float64(millis), maxUnitMillis)}
	e := s.rates.estimate(w.hwType, t.rateKey)
	e.addUnit(unit, s.options.Smoothing)
	if t.campaign.rateKey != t.rateKey {
		s.rates.estimate(w.hwType, t.campaign.rateKey).addUnit(unit, s.options.Smoothing)
	}
	if t.rateKey != t.gen.name {
		s.rates.estimate(w.hwType, t.gen.name).addUnit(unit, s.options.Smoothing)
	}

	if s.rates.starts[t.rateKey] == nil {
		s.rates.starts[t.rateKey] = new(startEstimate)
	}
	e.start = s.rates.starts[t.rateKey]
	e.start.update(unit, e.recent)
	t.campaign.grownSize = s.unitSizeFor(w, t)
}

func (e *estimate) addUnit(unit recentUnits, decay float64) {
	e.recent.units = (1-decay)*e.recent.units + unit.units
	e.recent.samples = (1-decay)*e.recent.samples + unit.samples
	e.recent.millis = (1-decay)*e.recent.millis + unit.millis
	e.millis = e.recent.millis / e.recent.samples
	e.measurements++
}

// update fits the line again after a unit, unless its two points are too close.
func (e *startEstimate) update(unit, recent recentUnits) {
	if e.smallestSamples == 0 || unit.samples <= e.smallestSamples {
		e.smallestSamples = unit.samples
		e.smallestMillis = unit.millis
	}

	meanSamples := recent.samples / recent.units
	meanMillis := recent.millis / recent.units
	if meanSamples < 1.5*e.smallestSamples {
		return
	}
	slope := max(0, meanMillis-e.smallestMillis) / (meanSamples - e.smallestSamples)
	e.millis = max(0, meanMillis-slope*meanSamples)
	e.isKnown = true
}

// pace is a worker's expected time for a unit, in milliseconds.
type pace struct {
	// hasStart means that the start has been measured. Otherwise perSample includes any start.
	hasStart         bool
	start, perSample float64
}

func (p pace) millis(samples uint64) float64 { return p.start + p.perSample*float64(samples) }

// paceOf returns a worker's pace for a rate key.
func (s *Schedule) paceOf(w *worker, key string) (pace, bool) {
	perSample, ok := s.perSample(w, key)
	e := w.cachedEstimate
	if !ok || e.start == nil || !e.start.isKnown {
		return pace{perSample: perSample}, ok
	}

	marginalShare := max(minMarginalShare, 1-e.start.millis*e.recent.units/e.recent.millis)
	return pace{hasStart: true, start: e.start.millis, perSample: marginalShare * perSample}, true
}

// sizeWithStart returns the size at which starts take little of the time.
func (s *Schedule) sizeWithStart(t *track, p pace) uint64 {
	limit := t.unitSize
	if t.adaptive && p.start >= slowStartMillis {
		limit = cmp.Or(t.campaign.sizeLimit, sample.MaxUnit)
	}
	millis := max(float64(s.options.UnitTime.Milliseconds()), startsPerUnit*p.start)
	return min(limit, max(1, uint64((millis-p.start)/p.perSample)))
}

// sizeBeforeStartIsKnown gives the first slot one sample, which the gates see early. It gives every other slot a unit,
// and its whole share of the campaign if that fits a batch.
func (s *Schedule) sizeBeforeStartIsKnown(w *worker, t *track) uint64 {
	c := t.campaign
	if c.grants == 0 {
		return 1
	}

	share := ceilDivide(c.unleased()+uint64(c.running.samples), uint64(t.gen.eligibleSlots))
	if share <= w.minUnitSize(t.gen) {
		return max(1, share)
	}
	if perSample, ok := s.perSample(w, t.rateKey); ok && perSample >= slowStartMillis {
		return min(t.unitSize, secondUnitSize)
	}
	return t.unitSize
}

// tailSizeWithStart is tailUnitSize for a slow start. It aims at one last unit for each slot, all ending together.
func (s *Schedule) tailSizeWithStart(w *worker, t *track, p pace, size uint64) uint64 {
	c := t.campaign
	elapsed := float64(c.running.leases*s.now.UnixMilli() - c.running.grantedMillis)
	runningMillis := max(0, float64(c.running.leases)*p.start+float64(c.running.samples)*p.perSample-elapsed)
	share := uint64(math.Ceil((float64(c.unleased()) + runningMillis/p.perSample) / float64(t.gen.eligibleSlots)))
	if share < size && w.isFilledBy(c) {
		return 0 // another slot may become free sooner
	}

	// Samples that take less than half a start are not worth a start of their own.
	worthwhile := uint64(p.start / 2 / p.perSample)
	share = max(share, worthwhile, 1)
	if t.pending.n < min(share, size)+worthwhile {
		share = t.pending.n
	}
	return min(size, max(share, 1))
}

// isFilledBy reports whether each of the worker's slots has a unit of the campaign.
func (w *worker) isFilledBy(c *campaignState) bool {
	units := 0
	for _, l := range w.leases {
		if l.track.campaign == c {
			units++
		}
	}
	return units >= w.slots
}

// limitAfterFailure halves the units of a campaign after one above its unit size has failed, perhaps by a timeout.
func (l *lease) limitAfterFailure() {
	t := l.track
	if count := uint64(l.unit.Count); count > t.unitSize {
		t.campaign.sizeLimit = min(cmp.Or(t.campaign.sizeLimit, sample.MaxUnit), max(t.unitSize, count/2))
	}
}

// GrownUnitSize returns the present size of a campaign's units if they allow for a start, and otherwise 0.
func (s *Schedule) GrownUnitSize(campaign string) int {
	if c := s.campaigns[campaign]; c != nil {
		return int(c.grownSize)
	}
	return 0
}

func ceilDivide(a, b uint64) uint64 { return (a + b - 1) / max(b, 1) }
