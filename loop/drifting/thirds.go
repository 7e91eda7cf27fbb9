package drifting

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// This file applies the rule of weeks to measures of images, such as the logarithm of their brightness. A measure has
// no levels and no target, so the earlier images give both: their lowest and highest third.

const (
	// The reference has at least minReferenceDays, and at most maxReferenceDays.
	minReferenceDays = 3
	maxReferenceDays = 4 * daysPerWeek
	// A change ends once the images have been back for returnDays, and becomes the reference after normDays.
	returnDays = 2
	normDays   = 2 * daysPerWeek

	// MeasuredDays is the number of days that [Changes] needs to find all lasting changes against a full reference.
	MeasuredDays = maxReferenceDays + normDays

	// The mean of a measure must move by minMove, because the thirds of nearly equal images differ invisibly.
	minMove = .1
	// A share that is mostly 0 or 1 has a misleading step, so the mean must also reach this part of its own limit.
	minPartOfLimit = .8
	// If each day has its own light, the thirds swing as far as they can. So a move of the mean by grossMove also
	// counts, if it is beyond the mean's own swings.
	grossMove = .3
)

// noiseOfThird has a least step, because a history of few days often shows too small a one.
var noiseOfThird = noise{variance: 1.0 / 3 * 2 / 3, minStep: .075, gross: .45}

// noiseOfMean has the least step that corresponds to that of a third, if the measure is normally distributed.
func noiseOfMean(variance float64) noise {
	return noise{variance: variance, minStep: .2 * math.Sqrt(variance), gross: math.Inf(1)}
}

// Measured has the images of one day: for each measure, a value for each image. It must not be empty.
type Measured [][]float64

// Move is the change of one measure.
type Move struct {
	Measure int
	// Sign is -1 if the measure has fallen, and else 1.
	Sign float64
	// Edge bounds the third of the earlier images that lies in that direction. Share is that of the images beyond it.
	Edge        float64
	Share, Mean Shift
}

// Change is a period in which the images are unlike the earlier ones.
type Change struct {
	// Moves has the order of the measures, and the figures of the day on which the change was found.
	Moves []Move
	// FirstDay and FoundDay are indexes of days. ReferenceDays is the number of days that were compared with them.
	FirstDay, FoundDay, ReferenceDays int

	// earlier has the days before the change, which are the history again if the images return.
	earlier []sortedDay
}

// Changes returns the changes that last on the last of some consecutive days, oldest first.
func Changes(days []Measured) []Change {
	var w watch
	for _, day := range days {
		w.add(day)
	}
	return w.open
}

// sortedDay has the sorted values of each measure, and their means.
type sortedDay struct {
	values [][]float64
	means  []float64
}

// watch follows the days one by one.
type watch struct {
	// history has the recent days that are alike. It restarts with each change.
	history []sortedDay
	open    []Change
	days    int
}

func (w *watch) add(measured Measured) {
	day := sortedDay{means: lists.Map(measured, mean)}
	for _, values := range measured {
		day.values = append(day.values, slices.Sorted(slices.Values(values)))
	}
	today := w.days
	w.days++
	w.history = append(last(w.history, maxReferenceDays+daysPerWeek-1), day)
	w.open = lists.Filter(w.open, func(c Change) bool { return today-c.FoundDay < normDays })

	// A return is no new change. If several changes end, the oldest gives the history.
	latest := last(w.history, returnDays)
	for i, c := range slices.Backward(w.open) {
		if len(latest) == returnDays && lists.Count(latest, c.isUndoneOn) == returnDays {
			w.history = slices.Concat(c.earlier, latest)
			w.open = slices.Delete(w.open, i, i+1)
		}
	}
	if slices.ContainsFunc(w.open, func(c Change) bool { return c.isUndoneOn(day) }) {
		return
	}

	moves, present := latestMoves(w.history)
	if len(moves) == 0 {
		return
	}
	reference := len(w.history) - present
	w.open = append(w.open, Change{
		Moves:         moves,
		FirstDay:      today - present + 1,
		FoundDay:      today,
		ReferenceDays: reference,
		earlier:       w.history[:reference],
	})
	w.history = slices.Clone(w.history[reference:])
}

// isUndoneOn reports whether every moved measure is, on a day, nearer to its earlier mean than to its changed one.
func (c *Change) isUndoneOn(day sortedDay) bool {
	return !slices.ContainsFunc(c.Moves, func(m Move) bool {
		return m.Sign*(day.means[m.Measure]-m.Mean.From) > m.Sign*m.Mean.Difference()/2
	})
}

// latestMoves compares the last days of a history with the others. Of one to seven days, it takes the number that
// shows the clearest move.
func latestMoves(history []sortedDay) (moves []Move, presentDays int) {
	longest := min(daysPerWeek, len(history)-minReferenceDays)
	if longest < 1 {
		return nil, 0
	}

	var thirds []third
	for measure := range history[0].means {
		thirds = append(thirds, outerThirds(history, measure, len(history)-longest)...)
	}

	clearest := 1.0
	for days := 1; days <= longest; days++ {
		var found []Move
		for _, t := range thirds {
			move, strength := t.moveSince(len(history) - days)
			if strength > 1 {
				found = append(found, move)
			}
			if strength > clearest {
				clearest = strength
				presentDays = days
			}
		}
		if presentDays == days {
			moves = found
		}
	}
	return moves, presentDays
}

// third follows the images beyond one edge of a measure.
type third struct {
	measure       int
	sign, edge    float64
	shares, means series
	variance      float64 // of the measure, among the earlier images
}

// outerThirds returns the lowest and the highest third of the images of the first referenceDays.
func outerThirds(history []sortedDay, measure, referenceDays int) []third {
	var earlier []float64
	for _, day := range history[:referenceDays] {
		earlier = append(earlier, day.values[measure]...)
	}
	slices.Sort(earlier)
	centre := mean(earlier)
	variance := mean(lists.Map(earlier, func(x float64) float64 { return (x - centre) * (x - centre) }))

	low := third{measure: measure, sign: -1, edge: earlier[len(earlier)/3], variance: variance}
	high := third{measure: measure, sign: 1, edge: earlier[2*len(earlier)/3], variance: variance}
	for i, day := range history {
		values := day.values[measure]
		images := float64(len(values))
		below, _ := slices.BinarySearch(values, low.edge)
		notAbove, _ := slices.BinarySearch(values, math.Nextafter(high.edge, math.Inf(1)))
		low.shares = append(low.shares, point{i, float64(below) / images, images})
		high.shares = append(high.shares, point{i, 1 - float64(notAbove)/images, images})
		low.means = append(low.means, point{i, day.means[measure], images})
	}
	high.means = low.means
	return []third{low, high}
}

// moveSince compares the days since firstDay with the earlier ones. The measure has moved if strength exceeds 1.
func (t *third) moveSince(firstDay int) (m Move, strength float64) {
	earlier, present := t.means.split(firstDay)
	distance := t.sign * (present.share() - earlier.share())
	if distance < minMove {
		return Move{}, 0
	}

	m = Move{
		Measure: t.measure,
		Sign:    t.sign,
		Edge:    t.edge,
		Share:   t.shares.shift(0, firstDay, noiseOfThird),
		Mean:    t.means.shift(0, firstDay, noiseOfMean(t.variance)),
	}

	ofShare := min(m.Share.Difference()/m.Share.Limit, distance/(minPartOfLimit*m.Mean.Limit))
	ofMean := distance / max(m.Mean.Limit, grossMove)
	return m, max(ofShare, ofMean)
}

func mean(values []float64) float64 { return lists.Sum(values) / float64(len(values)) }

func last(days []sortedDay, n int) []sortedDay { return days[max(0, len(days)-n):] }
