package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// These are indexed by the number of a slice's levels: all examples, a level, a pair of levels.
var (
	// minEffects has the smallest rise that is worth an alert.
	minEffects = [3]float64{math.Log(1.3), math.Log(2), math.Log(3)}
	// errorRates has the significance level of one window. The slices of one kind share it.
	errorRates = [3]float64{1e-4, 2e-5, 3e-6}
)

const (
	// Pairs are formed of an outcome's first maxPairedFactors known factors, up to maxPairs in a series.
	maxPairedFactors = 16
	maxPairs         = 5000
	// A new level starts with the usual loss of all examples, which weighs as much as newLevelRows. A level is new if
	// its factor was known for newLevelNights without it, which would have had minMissingRows at its present share.
	newLevelRows   = 100
	newLevelNights = 3
	minMissingRows = 20
)

// watch has the tracks of a series.
type watch struct {
	Measure
	nights []Night
	// night is the position of the night that is being added.
	night int

	overall  *track
	levels   map[Level]*track
	families map[[2]string]*family
	// tracks has all tracks, by the number of their levels.
	tracks [3][]*track

	// pending are the open rises that have no alert, and reported all rises that have had one.
	pending, reported []*rise
}

// findRises returns the rises that deserve an alert, in the order in which they were found. It reads the nights in
// order, so a further night changes no earlier decision.
func findRises(m Measure, nights []Night) []*rise {
	w := &watch{Measure: m, nights: nights, levels: map[Level]*track{}, families: map[[2]string]*family{}}
	w.overall = w.newTrack(nil)
	for w.night = range nights {
		w.advance(w.distribute())
		w.endAbsent()
		w.report()
	}

	for _, r := range w.open() {
		r.account = w.explain(r)
	}
	return w.reported
}

func (w *watch) newTrack(s Slice) *track {
	var factors [2]string
	for i, level := range s {
		factors[i] = level.Factor
	}
	if w.families[factors] == nil {
		w.families[factors] = &family{last: -1}
	}

	k := &track{slice: s, family: w.families[factors], number: len(w.tracks[len(s)])}
	w.tracks[len(s)] = append(w.tracks[len(s)], k)
	return k
}

// levelTrack returns the track of one of tonight's levels, or nil if the level is not watched.
func (w *watch) levelTrack(l LevelCount) *track {
	if l.Factor == setFactor || w.levels[l.Level] != nil {
		return w.levels[l.Level]
	}

	k := w.newTrack(Slice{l.Level})
	w.levels[l.Level] = k

	usual := w.overall.baseline.usual
	clusterRows := 1 + statistics.Ratio(k.family.swings.excess(), k.family.swings.nights)
	clusterRows += min(w.nights[w.night].DesignEffect, l.Rows) / 2
	missingRows := float64(k.family.nights) * l.Rows / clusterRows
	if k.family.nights >= newLevelNights && missingRows >= minMissingRows && !w.IsTotal {
		k.baseline.usual = tallyOf(&Results{Count: usual.Count}, usual.times(min(1, newLevelRows/usual.Rows)))
		k.baseline.previous = k.baseline.usual.Count
		k.baseline.own.nights = min(w.overall.baseline.own.nights, 2*assumedNights)
		k.baseline.own.information = k.baseline.own.nights * l.Rows * w.information(usual.Count)
	}
	return k
}

// pairTrack returns the track of two levels, or nil if the pair is not watched.
func (w *watch) pairTrack(first, second *track) *track {
	if first == nil || second == nil {
		return nil
	}
	if second.number < len(first.pairs) && first.pairs[second.number] != nil {
		return first.pairs[second.number]
	}
	if len(w.tracks[2]) == maxPairs {
		return nil
	}

	first.pairs = append(first.pairs, make([]*track, max(0, second.number+1-len(first.pairs)))...)
	first.pairs[second.number] = w.newTrack(slices.Concat(first.slice, second.slice))
	return first.pairs[second.number]
}

// visitPairs calls visit with the track of each pair of a cell's levels. levels has the tracks of the cell's night.
func (w *watch) visitPairs(c *Cell, levels []*track, visit func(*track)) {
	paired := lists.Head(c.Levels, maxPairedFactors)
	for i, first := range paired {
		for _, second := range paired[i+1:] {
			if k := w.pairTrack(levels[first], levels[second]); k != nil {
				visit(k)
			}
		}
	}
}

// distribute gives tonight's outcomes to their tracks, and returns those tracks.
func (w *watch) distribute() (present []*track) {
	add := func(k *track, count Count) {
		if k == nil || count.Rows == 0 {
			return
		}
		if k.tonight.Rows == 0 {
			present = append(present, k)
		}
		k.tonight = k.tonight.Plus(count)
	}

	n := &w.nights[w.night]
	add(w.overall, n.Count)
	levels := lists.Map(n.Levels, w.levelTrack)
	for i, k := range levels {
		add(k, n.Levels[i].Count)
	}
	for i := range n.Cells {
		w.visitPairs(&n.Cells[i], levels, func(k *track) { add(k, n.Cells[i].Count) })
	}
	return present
}

// threshold returns what a rise must exceed in a slice with the given number of levels.
func (w *watch) threshold(levels int) difference {
	tests := float64(max(1, len(w.tracks[levels])))
	return difference{statistics.NormalQuantile(errorRates[levels] / tests), minEffects[levels]}
}

// advance adds the night to the tracks that have outcomes, and opens and ends their rises.
func (w *watch) advance(present []*track) {
	thresholds := lists.Tabulate(len(w.tracks), w.threshold)
	for _, k := range present {
		if k != w.overall {
			k.baseline.related = k.family.swings
		}
		k.add(w.Measure, w.night, tallyOf(&w.nights[w.night].Results, k.tonight))
		k.tonight = Count{}

		k.endRises(w.Measure)
		window := k.change(w.Measure, 1, thresholds[len(k.slice)])
		if window != nil && !w.isWeekly(k, &window[0].before) {
			w.pending = append(w.pending, k.begin(w.Measure, window))
		} else {
			k.acceptImprovement(w.Measure, w.nights)
		}
	}

	for _, k := range present {
		if k.family.last != w.night {
			*k.family = family{nights: k.family.nights + 1, last: w.night}
		}
		k.family.swings = k.family.swings.plus(1, k.baseline.own)
	}
}

// isWeekly reports whether a slice was about as bad a week ago as tonight, and ordinary in between, as on weekends. A
// lasting rise that begins on such a night is found up to three nights later.
func (w *watch) isWeekly(k *track, b *baseline) bool {
	const week = 7
	if w.night < week {
		return false
	}
	tonight := w.sum([]int{w.night}, k.slice)
	lastWeek := w.sum([]int{w.night - week}, k.slice)
	between := w.sum([]int{w.night - 5, w.night - 4, w.night - 3}, k.slice)

	wasBad := b.withUsual(between).compare(w.Measure, lastWeek).score > 2
	isWorse := b.withUsual(lastWeek).compare(w.Measure, tonight).exceeds(difference{2, minEffects[0]})
	return wasBad && !isWorse
}

// endAbsent ends the rises of slices that no longer occur. A rare slice must be absent for longer.
func (w *watch) endAbsent() {
	for _, r := range slices.Concat(w.open(), w.pending) {
		last := r.points[len(r.points)-1].night
		interval := float64(last-r.points[0].night+1) / float64(len(r.points))
		if float64(w.night-last) < 2*settlingNights*interval || !r.isOpen() {
			continue
		}

		// If the slice returns with the same loss, it gets a new alert.
		k := r.track
		k.restart(w.Measure, &k.rises[0].reference, nil)
		for _, ended := range k.rises {
			ended.close(w.night)
		}
		k.rises = nil
	}
}

// sum tallies the outcomes of some nights that are in a slice, and in none of the excluded slices.
func (w *watch) sum(nights []int, s Slice, excluded ...Slice) (sum tally) {
	for _, night := range nights {
		results := &w.nights[night].Results
		sum = sum.followedBy(tallyOf(results, results.count(s, excluded)))
	}
	return sum
}
