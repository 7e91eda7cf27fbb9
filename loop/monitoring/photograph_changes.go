package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/drifting"
)

// This file applies the rule of weeks to measures of images, such as the logarithm of their brightness. A measure has
// no levels and no target, so the earlier images give both: their lowest and highest third.

const (
	// The reference has at least minReferenceDays, and at most maxReferenceDays.
	minReferenceDays = 3
	maxReferenceDays = 4 * drifting.DaysPerWeek
	// A change ends once the images have been back for imageReturnDays, and becomes the reference after imageNormDays.
	imageReturnDays = 2
	imageNormDays   = 2 * drifting.DaysPerWeek

	// PhotographDays is the number of days that the rule needs to find all lasting changes against a full reference.
	PhotographDays = maxReferenceDays + imageNormDays

	// The mean of a measure must move by minMove, because the thirds of nearly equal images differ invisibly.
	minMove = .1
	// A share that is mostly 0 or 1 has a misleading step, so the mean must also reach this part of its own limit.
	minPartOfLimit = .8
	// If each day has its own light, the thirds swing as far as they can. So a move of the mean by grossMove also
	// counts, if it is beyond the mean's own swings.
	grossMove = .3
)

// noiseOfThird has a least step, because a history of few days often shows too small a one.
var noiseOfThird = drifting.Noise{Variance: 1.0 / 3 * 2 / 3, MinStep: .075, Gross: .45}

// noiseOfMean has the least step that corresponds to that of a third, if the measure is normally distributed.
func noiseOfMean(variance float64) drifting.Noise {
	return drifting.Noise{Variance: variance, MinStep: .2 * math.Sqrt(variance), Gross: math.Inf(1)}
}

// imageMeasures has the images of one day: for each measure, a value for each image. It must not be empty.
type imageMeasures [][]float64

// imageMove is the change of one measure.
type imageMove struct {
	Measure int
	// Sign is -1 if the measure has fallen, and else 1.
	Sign float64
	// Edge bounds the third of the earlier images that lies in that direction. Share is that of the images beyond it.
	Edge        float64
	Share, Mean drifting.Shift
}

// imageChange is a period in which the images are unlike the earlier ones.
type imageChange struct {
	// Moves has the order of the measures, and the figures of the day on which the change was found.
	Moves []imageMove
	// FirstDay and FoundDay are indexes of days.
	FirstDay, FoundDay int

	// earlier has the days before the change, which are the history again if the images return.
	earlier []imageDay
}

// imageChanges returns the changes that last on the last of some consecutive days, oldest first.
func imageChanges(days []imageMeasures) []imageChange {
	var w imageWatch
	for _, day := range days {
		w.add(day)
	}
	return w.open
}

// imageDay has the sorted values of each measure, and their means.
type imageDay struct {
	values [][]float64
	means  []float64
}

// imageWatch follows the days one by one.
type imageWatch struct {
	// history has the recent days that are alike. It restarts with each change.
	history []imageDay
	open    []imageChange
	days    int
}

func (w *imageWatch) add(measured imageMeasures) {
	day := imageDay{means: lists.Map(measured, meanOfMeasure)}
	for _, values := range measured {
		day.values = append(day.values, slices.Sorted(slices.Values(values)))
	}
	today := w.days
	w.days++
	w.history = append(lastImageDays(w.history, maxReferenceDays+drifting.DaysPerWeek-1), day)
	w.open = lists.Filter(w.open, func(c imageChange) bool { return today-c.FoundDay < imageNormDays })

	// A return is no new change. If several changes end, the oldest gives the history.
	latest := lastImageDays(w.history, imageReturnDays)
	for i, c := range slices.Backward(w.open) {
		if len(latest) == imageReturnDays && lists.Count(latest, c.isUndoneOn) == imageReturnDays {
			w.history = slices.Concat(c.earlier, latest)
			w.open = slices.Delete(w.open, i, i+1)
		}
	}
	if slices.ContainsFunc(w.open, func(c imageChange) bool { return c.isUndoneOn(day) }) {
		return
	}

	moves, present := latestMoves(w.history)
	if len(moves) == 0 {
		return
	}
	reference := len(w.history) - present
	w.open = append(w.open, imageChange{
		Moves:    moves,
		FirstDay: today - present + 1,
		FoundDay: today,
		earlier:  w.history[:reference],
	})
	w.history = slices.Clone(w.history[reference:])
}

// isUndoneOn reports whether every moved measure is, on a day, nearer to its earlier mean than to its changed one.
func (c *imageChange) isUndoneOn(day imageDay) bool {
	return !slices.ContainsFunc(c.Moves, func(m imageMove) bool {
		return m.Sign*(day.means[m.Measure]-m.Mean.From) > m.Sign*m.Mean.Difference()/2
	})
}

// latestMoves compares the last days of a history with the others. Of one to seven days, it takes the number that
// shows the clearest move.
func latestMoves(history []imageDay) (moves []imageMove, presentDays int) {
	longest := min(drifting.DaysPerWeek, len(history)-minReferenceDays)
	if longest < 1 {
		return nil, 0
	}

	var thirds []imageThird
	for measure := range history[0].means {
		thirds = append(thirds, outerThirds(history, measure, len(history)-longest)...)
	}

	clearest := 1.0
	for days := 1; days <= longest; days++ {
		var found []imageMove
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

// imageThird follows the images beyond one edge of a measure.
type imageThird struct {
	measure       int
	sign, edge    float64
	shares, means drifting.Series
	variance      float64 // of the measure, among the earlier images
}

// outerThirds returns the lowest and the highest third of the images of the first referenceDays.
func outerThirds(history []imageDay, measure, referenceDays int) []imageThird {
	var earlier []float64
	for _, day := range history[:referenceDays] {
		earlier = append(earlier, day.values[measure]...)
	}
	slices.Sort(earlier)
	centre := meanOfMeasure(earlier)
	variance := meanOfMeasure(lists.Map(earlier, func(x float64) float64 { return (x - centre) * (x - centre) }))

	low := imageThird{measure: measure, sign: -1, edge: earlier[len(earlier)/3], variance: variance}
	high := imageThird{measure: measure, sign: 1, edge: earlier[2*len(earlier)/3], variance: variance}
	for i, day := range history {
		values := day.values[measure]
		images := float64(len(values))
		pointAt := func(share float64) drifting.Point { return drifting.Point{Day: i, Share: share, Items: images} }
		below, _ := slices.BinarySearch(values, low.edge)
		notAbove, _ := slices.BinarySearch(values, math.Nextafter(high.edge, math.Inf(1)))
		low.shares = append(low.shares, pointAt(float64(below)/images))
		high.shares = append(high.shares, pointAt(1-float64(notAbove)/images))
		low.means = append(low.means, pointAt(day.means[measure]))
	}
	high.means = low.means
	return []imageThird{low, high}
}

// moveSince compares the days since firstDay with the earlier ones. The measure has moved if strength exceeds 1.
func (t *imageThird) moveSince(firstDay int) (m imageMove, strength float64) {
	earlier, present := t.means.Split(firstDay)
	distance := t.sign * (present.Share() - earlier.Share())
	if distance < minMove {
		return imageMove{}, 0
	}

	m = imageMove{
		Measure: t.measure,
		Sign:    t.sign,
		Edge:    t.edge,
		Share:   t.shares.Shift(0, firstDay, noiseOfThird),
		Mean:    t.means.Shift(0, firstDay, noiseOfMean(t.variance)),
	}

	ofShare := min(m.Share.Difference()/m.Share.Limit, distance/(minPartOfLimit*m.Mean.Limit))
	ofMean := distance / max(m.Mean.Limit, grossMove)
	return m, max(ofShare, ofMean)
}

func meanOfMeasure(values []float64) float64 { return lists.Sum(values) / float64(len(values)) }

func lastImageDays(days []imageDay, n int) []imageDay { return days[max(0, len(days)-n):] }
