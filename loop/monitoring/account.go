package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file finds what a person needs to know about a rise. It does not decide whether there is one.

const (
	// An alert has the figures of the last shownNights, or of as many as have shownRows.
	shownNights = 3
	shownRows   = 100
	// The mixture is named as a cause if it explains at least minMixturePart of the rise. If it explains
	// wholeMixturePart, and the rest is within the swings, it is the only cause.
	minMixturePart   = .2
	wholeMixturePart = .7
	// A slice stands out if its effect exceeds that of the other examples by standsOutEffect.
	standsOutEffect = .6
	// A pair is named instead of a level if its squared score is higher by pairMargin.
	pairMargin = 6
	// maxNamedSlices is the number of further slices that an alert names.
	maxNamedSlices = 3
)

// excess compares a slice's outcomes with its earlier ones.
type excess struct {
	slice      Slice
	usual, now Count
	// isNew is set if the usual nights lack the slice. usual then has the other examples, if any.
	isNew bool
}

// account has the facts that an alert states about a rise.
type account struct {
	excess
	// nights are the positions of the nights in now.
	nights []int
	// worst has the slices that stand out in a rise of all examples, or those that have risen beside another slice.
	worst []excess
	// expected is the mean loss that the mixture alone would give, and harder the level that contributes most to it.
	// harder is nil unless the mixture is a cause.
	expected      float64
	harder        *shareChange
	isOnlyMixture bool
	// isRelapse is set if an earlier alert on the same slice has ended with a recovery.
	isRelapse bool
}

// shareChange has a level's usual and present share of the examples.
type shareChange struct {
	level      Level
	usual, now float64
}

// focus returns the slice that an alert is mainly about.
func (a *account) focus() Slice {
	if len(a.slice) == 0 && len(a.worst) > 0 {
		return a.worst[0].slice
	}
	return a.slice
}

// explain describes the last nights of a rise. If they are too close to the usual ones, the earlier account stays.
func (w *watch) explain(r *rise) account {
	shown := w.shownPoints(r)
	if shown == nil && r.account.nights != nil {
		return r.account
	}
	if shown == nil {
		shown = r.points
	}

	a := account{nights: nightsOf(shown)}
	a.slice = r.track.slice
	a.usual = r.reference.usual.Count
	a.now = total(shown).Count
	a.isNew = len(r.reference.usualNights) == 0
	if a.isNew {
		return a
	}

	w.explainMixture(r, &a, total(shown))
	if r.track == w.overall && !w.IsTotal {
		a.worst = w.worstSlices(r, a.nights)
		a.isOnlyMixture = a.isOnlyMixture && len(a.worst) == 0
	} else {
		a.worst = w.companions(r)
	}
	a.isRelapse = len(a.focus()) > 0 && slices.ContainsFunc(w.reported, func(earlier *rise) bool {
		return earlier.hasRecovered && earlier.end < r.onset && slices.Equal(earlier.account.focus(), a.focus())
	})
	return a
}

// shownPoints returns the fewest last nights that describe a rise, or nil if no such nights show it.
func (w *watch) shownPoints(r *rise) []point {
	for n := 1; n <= len(r.points); n++ {
		points := lastOf(r.points, n)
		sum := total(points)
		hasEnoughRows := sum.Rows >= shownRows || w.IsTotal
		isEnough := n == len(r.points) || sum.repeated > 0 || (n >= shownNights && hasEnoughRows)
		if isEnough && w.effect(r.reference.usual.Count, sum.Count) > minEffects[len(r.track.slice)]/2 {
			return points
		}
	}
	return nil
}

// explainMixture fills in how much of a rise is due to harder examples.
func (w *watch) explainMixture(r *rise, a *account, now tally) {
	a.expected = w.expectedMean(r, a.nights)
	if !isMixtureACause(a.usual, a.now, a.expected) {
		return
	}
	a.harder = w.mixtureOf(r).harderLevel(r.reference.usualNights, a.nights)

	adjusted := r.reference.usual
	adjusted.Count = adjusted.withMean(a.expected)
	remaining := r.reference.withUsual(adjusted).compare(w.Measure, now)
	isRestNegligible := !remaining.exceeds(difference{2, minEffects[0]})
	part := (a.expected - a.usual.Mean()) / (a.now.Mean() - a.usual.Mean())
	a.isOnlyMixture = a.harder != nil && part >= wholeMixturePart && isRestNegligible
}

// isMixtureACause reports whether the mean loss that the mixture alone would give is a notable part of a rise.
func isMixtureACause(usual, now Count, expected float64) bool {
	return now.Mean() > usual.Mean() && expected-usual.Mean() >= minMixturePart*(now.Mean()-usual.Mean())
}

// harderLevel returns the hard level whose clearly larger share adds most to the loss, or nil.
func (m *mixture) harderLevel(usual, nights []int) (found *shareChange) {
	count := func(nights []int) (order []Level, byLevel map[Level]Count, byFactor map[string]Count) {
		byLevel = map[Level]Count{}
		byFactor = map[string]Count{}
		for _, night := range nights {
			m.visit(night, func(c *Cell, _ []int) {
				for _, i := range c.Levels {
					level := m.nights[night].Levels[i].Level
					if byLevel[level].Rows == 0 {
						order = append(order, level)
					}
					byLevel[level] = byLevel[level].Plus(c.Count)
					byFactor[level.Factor] = byFactor[level.Factor].Plus(c.Count)
				}
			})
		}
		return order, byLevel, byFactor
	}
	levels, before, allBefore := count(usual)
	_, now, allNow := count(nights)

	most := 0.
	for _, level := range levels {
		usualShare := Count{Rows: allBefore[level.Factor].Rows, Loss: before[level].Rows}
		share := Count{Rows: allNow[level.Factor].Rows, Loss: now[level].Rows}
		hasGrown := share.Mean() > usualShare.Mean() && Measure{}.deviance(usualShare, share) > square(clearScore)
		added := (share.Mean() - usualShare.Mean()) * (before[level].Mean() - allBefore[level.Factor].Mean())
		if hasGrown && added > most && m.numbers[level] > 0 {
			found = &shareChange{level, usualShare.Mean(), share.Mean()}
			most = added
		}
	}
	return found
}

// companions returns the other levels of the same factor that have risen in the event of a level's rise. For the rise of
// a trainer's total, it returns the classes that have risen more.
func (w *watch) companions(r *rise) (found []excess) {
	effectOf := func(r *rise) float64 { return w.effect(r.reference.usual.Count, total(r.points).Count) }
	for _, other := range w.pending {
		isOfEvent := other.cover == r && other.isOpen() && other.track != r.track
		standsOut := r.track == w.overall && effectOf(other) > effectOf(r)+standsOutEffect
		isNamed := slices.ContainsFunc(found, func(e excess) bool { return slices.Equal(e.slice, other.track.slice) })
		if !isOfEvent || isNamed || (other.track.family != r.track.family && !standsOut) {
			continue
		}
		if shown := w.shownPoints(other); shown != nil {
			isNew := len(other.reference.usualNights) == 0
			found = append(found, excess{other.track.slice, other.reference.usual.Count, total(shown).Count, isNew})
		}
	}
	return lists.Head(found, maxNamedSlices)
}

// residual compares some outcomes with their prediction.
type residual struct {
	Count
	// expected is the predicted sum of the losses, and weight the derivative of that sum by a shift.
	expected, weight float64
}

func (r residual) plus(sign float64, other residual) residual {
	return residual{r.Plus(other.times(sign)), r.expected + sign*other.expected, r.weight + sign*other.weight}
}

// predictedCell is a cell of a rise, with its usual mean loss, and the tracks of its night's levels.
type predictedCell struct {
	*Cell
	usual  float64
	night  *Night
	levels []*track
}

// worstSlices returns the slices that have risen clearly more than the other examples, the clearest first. Each is
// searched among the examples outside the earlier ones, so a level that merely overlaps the changed one is not named.
func (w *watch) worstSlices(r *rise, shown []int) (found []excess) {
	model := w.mixtureOf(r)
	nights := nightsOf(lastOf(r.points, max(len(shown), settlingNights)))
	var cells []predictedCell
	for _, night := range nights {
		n := &w.nights[night]
		levels := lists.Map(n.Levels, func(l LevelCount) *track { return w.levels[l.Level] })
		model.visit(night, func(c *Cell, terms []int) {
			cells = append(cells, predictedCell{c, model.predict(terms), n, levels})
		})
	}

	for len(found) < maxNamedSlices && len(cells) > 0 {
		k := w.worstTrack(r, nights, cells)
		if k == nil {
			break
		}

		e := excess{slice: k.slice, usual: w.sum(r.reference.usualNights, k.slice).Count}
		e.now = w.sum(shown, k.slice).Count
		e.isNew = e.usual.Rows == 0

		// The figures that the alert states must show the difference too, without the regression.
		named := append(lists.Map(found, func(e excess) Slice { return e.slice }), k.slice)
		ofOthers := w.effect(w.sum(r.reference.usualNights, nil, named...).Count, w.sum(shown, nil, named...).Count)
		if e.now.Rows == 0 || (!e.isNew && w.effect(e.usual, e.now) < max(0, ofOthers)+minEffects[0]) {
			break
		}
		found = append(found, e)
		cells = lists.Filter(cells, func(c predictedCell) bool { return !c.night.matcher(k.slice)(*c.Cell) })
	}
	return found
}

// residuals compares cells with the prediction that all of them have risen alike, in total and by track.
func (w *watch) residuals(cells []predictedCell) (all residual, byTrack map[*track]residual) {
	shift := 0.
	residualOf := func(c *predictedCell) residual {
		mean := w.shifted(c.usual, shift)
		return residual{c.Count, c.Rows * mean, c.Rows * w.slope(mean)}
	}
	for sweep := range fitSweeps {
		if sweep > 0 {
			shift += w.newtonStep(all.Loss-all.expected, all.weight)
		}
		all = residual{}
		for i := range cells {
			all = all.plus(1, residualOf(&cells[i]))
		}
	}

	byTrack = map[*track]residual{}
	for _, c := range cells {
		own := residualOf(&c)
		add := func(k *track) { byTrack[k] = byTrack[k].plus(1, own) }
		for _, level := range c.Levels {
			add(c.levels[level])
		}
		w.visitPairs(c.Cell, c.levels, add)
	}
	return all, byTrack
}

// worstTrack returns the track whose slice best separates the cells that have risen from the others, or nil.
func (w *watch) worstTrack(r *rise, nights []int, cells []predictedCell) *track {
	all, byTrack := w.residuals(cells)
	usual := r.reference.usual.Count
	now := w.sum(nights, nil)
	sampling, swing := r.reference.dispersion(w.Measure, &now)
	variance := (sampling + swing/2) * (1 + now.Rows/usual.Rows) // a part of the swings is common to all slices
	if !w.isRate() {
		variance *= square(w.unit(usual))
	}
	effectOf := func(r residual) float64 {
		if w.isRate() {
			return w.effect(r.withMean(r.expected/r.Rows), r.Count)
		}
		return (r.Loss - r.expected) / r.Rows / w.unit(usual)
	}

	var worst *track
	best := math.Inf(-1)
	for _, k := range slices.Concat(w.tracks[1], w.tracks[2]) {
		inside := byTrack[k]
		outside := all.plus(-1, inside)
		if inside.Rows == 0 || outside.Rows < 1 || effectOf(inside)-effectOf(outside) < standsOutEffect {
			continue
		}

		// This is the score test of an interaction. A few failures would inflate it, so the likelihood ratio bounds it.
		squared := square(inside.Loss-inside.expected) * (1/inside.weight + 1/outside.weight)
		if w.isRate() {
			ratio := binomialDeviance(inside.Count, inside.expected/inside.Rows) +
				binomialDeviance(outside.Count, outside.expected/outside.Rows)
			squared = min(squared, ratio)
		}
		squared /= variance

		least := statistics.NormalQuantile(.005 / float64(len(w.tracks[len(k.slice)])))
		merit := squared - pairMargin*float64(len(k.slice))
		if squared > square(least) && merit > best {
			worst = k
			best = merit
		}
	}
	return worst
}
