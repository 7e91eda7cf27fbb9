package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// One event raises the loss of many slices. This file decides which of their rises get an alert.

const (
	// Rises that begin within relatedNights of each other are one event.
	relatedNights = 3
	// A rise of all examples that a harder mixture explains gets an alert only if it has largeEffect, or if the failure
	// rate is higher by largeRise.
	largeEffect = math.Ln2
	largeRise   = .05
)

// episode is a period in which a rule holds. Its fields are positions in a series.
type episode struct {
	// onset is the first night that looked worse, and found the night of the alert.
	onset, found int
	// end is the night on which the rule ceased to hold, or 0 if it still holds.
	end int
}

func (e *episode) isOpen() bool { return e.end == 0 }

func (e *episode) close(night int) {
	if e.isOpen() {
		e.end = night
	}
}

// rise is an episode in which a slice has a higher loss than it used to.
type rise struct {
	episode
	track *track
	// detected is the night on which the track's evidence sufficed.
	detected int
	// reference is the baseline before the onset, and points are the latest nights since.
	reference    baseline
	points       []point
	hasRecovered bool
	// cover is the reported rise of the same event, if there is one.
	cover *rise
	// mixture caches the result of [watch.mixtureOf].
	mixture *mixture
	// account describes the last nights of an open rise, and otherwise the nights up to the alert.
	account account
	// firstFocus is the slice that the alert was mainly about when it was raised.
	firstFocus Slice
}

// since returns the rise's points from a night on.
func (r *rise) since(night int) []point {
	return lastOf(r.points, lists.Count(r.points, func(p point) bool { return p.night >= night }))
}

func nightsOf(points []point) []int { return lists.Map(points, func(p point) int { return p.night }) }

// open returns the rises that have an open alert.
func (w *watch) open() []*rise { return lists.Filter(w.reported, (*rise).isOpen) }

// report raises tonight's alerts.
func (w *watch) report() {
	w.pending = lists.Filter(w.pending, (*rise).isOpen)
	candidates := lists.Filter(w.pending, func(r *rise) bool {
		isCovered := r.cover != nil && r.cover.isOpen()
		return !isCovered && r.points[len(r.points)-1].night == w.night
	})

	// All examples come first, and then the clearest rise.
	scores := map[*rise]float64{}
	for _, r := range candidates {
		scores[r] = r.reference.compare(w.Measure, total(r.points)).score
		if r.track == w.overall {
			scores[r] = math.Inf(1)
		}
	}
	lists.SortByDescending(candidates, func(r *rise) float64 { return scores[r] })

	for _, r := range candidates {
		if r.found == 0 {
			w.consider(r)
		}
	}
	w.pending = lists.Filter(w.pending, func(r *rise) bool { return r.found == 0 })
}

// consider raises an alert for a rise, unless another alert or a harder mixture accounts for it.
func (w *watch) consider(r *rise) {
	if cover, exists := lists.First(w.open(), func(open *rise) bool { return w.covers(open, r) }); exists {
		r.cover = cover
		return
	}

	// A rise that outlasts the alert of its event must show that on later nights.
	points := r.points
	least := difference{clearScore, minEffects[len(r.track.slice)]}
	if r.cover != nil {
		points = r.since(r.cover.end)
		least.score = w.threshold(len(r.track.slice)).score
	}

	switch {
	case r.reference.compareNights(w.Measure, points).exceeds(least) && !w.isDueToMixture(r, points):
		w.raise(w.widened(r))
	case len(points) == maxWindow: // the loss becomes the usual one
		r.close(w.night)
		r.track.rises = lists.Filter(r.track.rises, func(other *rise) bool { return other != r })
	}
}

func (w *watch) raise(r *rise) {
	if r.track == w.overall {
		w.replaceSlices(r)
	}
	r.found = w.night
	r.account = w.explain(r)
	r.firstFocus = r.account.focus()
	w.reported = append(w.reported, r)
}

// replaceSlices ends the alerts of the slices that were the first to show a rise of all examples. Their rises go on.
func (w *watch) replaceSlices(overall *rise) {
	for i, r := range w.reported {
		if !r.isOpen() || r.track == w.overall || r.found == w.night || r.onset < overall.onset-relatedNights {
			continue
		}

		w.reported[i] = new(*r)
		w.reported[i].close(w.night)
		for _, other := range w.pending {
			if other.cover == r {
				other.cover = overall
			}
		}
		r.found = 0
		r.cover = overall
		r.account = account{}
		w.pending = append(w.pending, r)
	}
}

// covers reports whether a rise belongs to the event of an open alert.
func (w *watch) covers(open, r *rise) bool {
	slice := r.track.slice
	if open.track == r.track {
		// A loss may take some nights to reach its new level.
		isSoonAfter := r.onset-open.found < settlingNights
		return isSoonAfter && w.effect(r.reference.usual.Count, total(r.points).Count) < 2*largeEffect
	}

	// The rise is a later event if it also stands out against the nights since the alert's onset.
	if r.onset-open.found > relatedNights {
		between := lastOf(lists.Indices(r.onset)[open.onset:], maxWindow)
		sinceAlert := r.reference.withUsual(w.sum(between, slice))
		least := w.threshold(len(slice))
		least.score--
		if sinceAlert.usual.Rows == 0 || sinceAlert.compare(w.Measure, total(r.points)).exceeds(least) {
			return false
		}
	}

	beganTogether := max(r.onset-open.onset, open.onset-r.onset) <= relatedNights
	if open.track == w.overall || (beganTogether && r.track != w.overall) {
		return true
	}
	outside := w.compareOutside(&r.reference, nightsOf(r.points), slice, open.track.slice)
	return !outside.exceeds(difference{clearScore, minEffects[len(slice)]})
}

// compareOutside compares some nights with a baseline's, on the part of a slice that is outside another slice.
func (w *watch) compareOutside(b *baseline, nights []int, s, excluded Slice) difference {
	usual := b.usual // that of a new level is assumed
	if len(b.usualNights) > 0 {
		usual = w.sum(b.usualNights, s, excluded)
	}
	return b.withUsual(usual).compare(w.Measure, w.sum(nights, s, excluded))
}

// widened returns a rise of a wider slice, if the given one was only the first to show it.
func (w *watch) widened(r *rise) *rise {
	slice := r.track.slice
	var wider []*track
	if len(slice) > 0 {
		wider = append(wider, w.overall)
	}
	if len(slice) == 2 {
		wider = append(wider, w.levels[slice[0]], w.levels[slice[1]])
	}

	effect := w.effect(r.reference.usual.Count, total(r.points).Count)
	for _, k := range wider {
		existing, isPending := lists.First(k.rises, func(other *rise) bool {
			isRelated := k != w.overall && other.detected >= r.onset
			return other.found == 0 && (other.detected == w.night || isRelated)
		})
		window := lists.Filter(k.points, func(p point) bool { return p.night >= r.onset })
		if isPending {
			window = existing.points
		}
		if len(window) == 0 {
			continue
		}

		before := &window[0].before
		hasRisen := before.compare(w.Measure, total(window)).exceeds(difference{2, minEffects[len(k.slice)]})
		isSameSlice := total(window).Rows == w.sum(nightsOf(window), slice).Rows
		outside := w.compareOutside(before, nightsOf(window), k.slice, slice)
		if !hasRisen || (!isSameSlice && !outside.exceeds(difference{1.5, effect / 3})) {
			continue
		}

		r.cover = existing
		if !isPending {
			r.cover = k.begin(w.Measure, slices.Clone(window))
		}
		return r.cover
	}
	return r
}

// isDueToMixture reports whether more examples of hard conditions explain a rise, and the rise is too small to matter
// for that reason.
func (w *watch) isDueToMixture(r *rise, points []point) bool {
	usual := r.reference.usual
	now := total(points)
	expected := w.expectedMean(r, nightsOf(points))

	// The first nights were selected for their high loss, so they alone do not show that a rise is large.
	reached := now.Count
	if len(points) < settlingNights-1 {
		reached = now.withMean(min(expected, now.Mean()))
	}
	isManyPoints := w.isRate() && reached.Mean()-usual.Mean() >= largeRise
	if r.track == w.overall && (isManyPoints || w.effect(usual.Count, reached) >= largeEffect) {
		return false
	}

	if !isMixtureACause(usual.Count, now.Count, expected) {
		return false
	}
	usual.Count = usual.withMean(expected)
	remaining := r.reference.withUsual(usual).compare(w.Measure, now)
	return !remaining.exceeds(w.threshold(len(r.track.slice)))
}

// mixtureOf returns the model of a rise's slice on its usual nights.
func (w *watch) mixtureOf(r *rise) *mixture {
	if r.mixture == nil {
		r.mixture = fitMixture(w.Measure, w.nights, r.reference.usualNights, r.track.slice)
	}
	return r.mixture
}

// expectedMean returns the mean loss that a rise's slice would have on some nights, if only its mixture had changed.
func (w *watch) expectedMean(r *rise, nights []int) float64 {
	return w.mixtureOf(r).expectedMean(r.reference.usual.Count, nights)
}
