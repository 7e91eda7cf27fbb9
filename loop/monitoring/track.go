package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
)

const (
	// A window is a run of a slice's last nights. It has at most maxWindow nights.
	maxWindow = 28
	// The rise of a level needs minFailures, and that of a pair twice as many.
	minFailures = 5
	// A change of a metric needs minUsualRows before it. Fewer rows may have a far too small variance by chance.
	minUsualRows = 20
	// clearScore is the evidence for a single comparison, which no search has selected.
	clearScore = 3.
	// A lower loss becomes the usual one after settlingNights with a new version, and after maxWindow nights with the
	// same version. A shorter history needs fewer nights.
	settlingNights = 7
	// minImprovement is the effect that such a lower loss needs.
	minImprovement = .3
)

// point is a slice's result on one night, with the baseline of the nights before.
type point struct {
	tally
	night  int
	before baseline
	// usualMean is the baseline's mean loss, and usualVariance the variance that it expects of a row.
	usualMean, usualVariance float64
}

func total(points []point) (sum tally) {
	for i := range points {
		sum = sum.followedBy(points[i].tally)
	}
	return sum
}

// track follows the loss of one slice, and finds the nights on which it changes.
type track struct {
	slice  Slice
	family *family
	// baseline has the nights since the last change, and points the latest of them.
	baseline baseline
	points   []point
	// buffer is the array of points. Reusing it saves most of the rule's allocations.
	buffer []point
	// rises have not ended. Each began while the previous one lasted.
	rises []*rise
	// tonight collects the outcomes of the night that is being added.
	tonight Count
	// pairs has a level's combinations with the levels of later factors, by their number.
	pairs  []*track
	number int
}

// family has the swings of all slices of the same factors.
type family struct {
	swings swings
	// nights counts those with any of the slices, of which last is the latest.
	nights, last int
}

// add appends a night.
func (k *track) add(m Measure, night int, now tally) {
	k.points = lastOf(k.points, maxWindow-1)
	if len(k.points) == maxWindow-1 && len(k.points) == cap(k.points) {
		k.buffer = slices.Grow(k.buffer[:0], 2*maxWindow)
		k.points = append(k.buffer, k.points...)
	}
	k.points = append(k.points, point{tally: now, night: night, before: k.baseline})

	p := &k.points[len(k.points)-1]
	if usual := k.baseline.usual; usual.Rows > 0 {
		dispersion := m.sampling(usual.Count, usual.Count) + k.baseline.excess(m, &now)
		p.usualMean = usual.Mean()
		p.usualVariance = dispersion * m.rowVariance(usual.Count, Count{})
	}
	k.baseline.learn(m, night, now)
}

// restart makes a window the first nights after a change. b is the baseline that they continue.
func (k *track) restart(m Measure, b *baseline, window []point) {
	k.baseline = *b
	k.baseline.usualNights = slices.Clip(b.usualNights)
	k.points = nil
	k.buffer = nil // it has the window
	for i := range window {
		k.add(m, window[i].night, window[i].tally)
	}
}

// change returns the window that differs most clearly from the nights before it, in the direction of sign, if its
// difference exceeds least.
func (k *track) change(m Measure, sign float64, least difference) (window []point) {
	var rows, loss float64
	last := k.points[len(k.points)-1].Mean()
	for i := len(k.points) - 1; i >= 0; i-- {
		p := &k.points[i]
		rows += p.Rows
		loss += p.Loss

		// Most windows are far from significant, which this shows at little cost.
		surplus := sign * (loss - rows*p.usualMean)
		if surplus <= 0 || square(surplus) < square(least.score)/2*rows*p.usualVariance {
			continue
		}

		// A window begins with a night that differs, and its last night shows that the change is not over.
		if sign*(last-p.usualMean) <= surplus/rows/4 || sign*(p.Mean()-p.usualMean) <= 0 {
			continue
		}
		isAnecdote := m.isRate() && sign > 0 && loss < float64(minFailures*len(k.slice))
		lacksUsual := !m.isRate() && !m.IsTotal && p.before.usual.Rows < minUsualRows
		if isAnecdote || lacksUsual {
			continue
		}

		if !m.isRate() && surplus/rows <= least.effect*m.unit(p.before.usual.Count) { // cheaper than the test
			continue
		}

		d := p.before.compareNights(m, k.points[i:])
		if (difference{sign * d.score, sign * d.effect}).exceeds(least) {
			window = k.points[i:]
			least.score = sign * d.score
		}
	}
	return window
}

// fromOnset drops the ordinary nights at the start of a window, by the maximum-likelihood estimate of the change. The
// test prefers a longer window, over which the swings average out.
func fromOnset(m Measure, window []point) []point {
	usual := window[0].before.usual.Count
	deviances := lists.Tabulate(len(window), func(i int) float64 {
		before := usual.Plus(total(window[:i]).Count)
		since := total(window[i:]).Count
		return math.Copysign(m.deviance(before, since), since.Mean()-before.Mean())
	})
	return window[slices.Index(deviances, slices.Max(deviances)):]
}

// begin opens a rise with the nights of a window. From then on, the track looks for a further rise.
func (k *track) begin(m Measure, window []point) *rise {
	window = fromOnset(m, window)
	r := &rise{track: k, reference: window[0].before, points: slices.Clone(window)}
	r.onset = window[0].night
	r.detected = window[len(window)-1].night
	k.rises = append(k.rises, r)

	// The first night counts as a swing, so that regular bad days, such as weekends, soon raise no alert.
	learned := k.baseline
	if len(window) > 1 {
		learned = window[1].before
	}
	k.restart(m, learned.withUsual(tally{}), window)
	return r
}

// acceptImprovement makes a lower loss the usual one, once it has lasted.
func (k *track) acceptImprovement(m Measure, nights []Night) {
	window := k.change(m, -1, difference{clearScore, minImprovement})
	if window == nil {
		return
	}

	// Until then, the easy nights neither lower the usual loss nor pass for swings.
	before := &window[0].before
	if len(before.usualNights) >= settlingNights {
		k.baseline = *before
		k.baseline.usualNights = slices.Clip(before.usualNights)
	}

	learned := &k.baseline
	needed := min(max(3*window[0].night, settlingNights), maxWindow)
	hasNewVersion := nights[max(0, window[0].night-1)].Version != nights[window[len(window)-1].night].Version
	if hasNewVersion || len(k.rises) > 0 {
		learned = before // the steps of a model that learns are no swings
		needed = min(max(len(before.usualNights), 2), settlingNights)
	}

	if len(window) >= needed && isLowThroughout(window, before.usual.Mean()) {
		k.restart(m, learned.withUsual(tally{}), window[len(window)/2:]) // the loss may still have been falling
	}
}

// isLowThroughout reports whether each third of a window is closer to the lowest third than to the usual loss. A few
// easy nights can make a long window significant.
func isLowThroughout(window []point, usual float64) bool {
	parts := min(3, len(window))
	means := lists.Tabulate(parts, func(i int) float64 {
		return total(window[i*len(window)/parts : (i+1)*len(window)/parts]).Mean()
	})
	return slices.Max(means) < (usual+slices.Min(means))/2
}

// recovery returns the last nights of a rise, if they show that the loss is back at its reference.
func (k *track) recovery(m Measure, r *rise) []point {
	reference := k.baseline.withUsual(r.reference.usual)
	negligible := minEffects[len(k.slice)] / 2

	// In a short history, the rise's own first night dominates the swings, and would hide the recovery.
	swings := &k.baseline
	if len(r.points) < settlingNights {
		swings = &r.reference
	}

	for i := len(r.points) - 1; i > 0 && r.points[i].night > r.detected; i-- {
		latest := total(r.points[i:])
		remaining := reference.compare(m, latest)
		if remaining.exceeds(difference{1, negligible}) {
			continue
		}

		// The longer a rise has lasted, the more chances it has had of a lucky night.
		earlier := total(r.points[:i])
		drop := swings.withUsual(earlier).compare(m, latest)
		needed := 1.5 + .6*math.Log(earlier.nights)
		if latest.nights < shownNights {
			needed = max(needed, clearScore)
		}
		isPartOfNight := latest.Rows < earlier.Rows/earlier.nights/4
		if -drop.score > needed && -drop.effect > 2*remaining.effect && !isPartOfNight {
			return r.points[i:]
		}
	}

	// A slow recovery has no clear drop.
	later := r.since(r.detected + 1)
	isAtReference := reference.compare(m, total(later)).effect < negligible
	isWithinSwings := reference.compare(m, total(r.points)).score < 1.5
	if len(later) >= settlingNights && (isAtReference || isWithinSwings) {
		return later
	}
	return nil
}

// endRises adds the last night to the open rises, and ends those that have recovered.
func (k *track) endRises(m Measure) {
	last := k.points[len(k.points)-1]
	for i, r := range k.rises {
		r.points = append(lastOf(r.points, maxWindow-1), last)
		window := k.recovery(m, r)
		if window == nil {
			continue
		}

		for _, ended := range k.rises[i:] {
			ended.close(last.night)
			ended.hasRecovered = true
		}
		k.rises = k.rises[:i]

		restored := window[0].before.withUsual(r.reference.usual)
		restored.usualNights = r.reference.usualNights
		k.restart(m, restored, window)
		return
	}
}
