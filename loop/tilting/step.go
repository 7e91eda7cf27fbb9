package tilting

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/ranges"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// A tilt multiplies the share of each level of a factor by its odds, so that a round generates more of the samples that
// score high. This file updates the tilt, like one step of gradient ascent:
//
//  1. chooseFactors picks the factors to tilt, and the stratifying factor (typically the class), whose levels are the
//     strata within which scores are compared.
//  2. fitScores regresses each set of scores on the factors (regression.go). A set comes from a model, or is a view: a
//     comparison of the samples with real images in one aspect, such as colour.
//  3. move adds each factor's effect to its log odds, unless that would distort the labels (labels.go). It also lowers
//     the regions in which samples fail (failures.go).
//
// With Budget.Forget, move first removes a part of the earlier log odds (forgetting.go).
//
// A grid is a factor, divided into cells (grid.go). A table holds a number for each of those cells, in a row for each
// stratum or in one row for all. g.newTable() is all zeros, which as log odds means no tilt, and t.plus(k, u) returns
// t + k·u.

// stepSize sets the size of a step.
type stepSize struct {
	// gain converts fitted ranks to log odds.
	gain float64
	// limit bounds the standard deviation of one factor's step, so that a dominant factor does not collapse.
	limit float64
}

// A round has several views, and the step of each shrinks with the square of its gap: its distance from the real
// images. Other scores give no such distance, so their steps shrink with the square root of the number of steps.
var (
	viewStepSize  = stepSize{gain: 1.8, limit: 0.7}
	scoreStepSize = stepSize{gain: 5, limit: 1.1}
)

const (
	// maxStep bounds the range of one step's log odds in each direction, for rare levels with extreme scores.
	maxStep = 6
	// halvedRelevance is the relevance at which a factor's step is halved. Relevance is the evidence that a factor has
	// any effect on the scores, scaled like a chi-squared statistic with two degrees of freedom: about 2 by chance.
	halvedRelevance = 10
	// minSpread is the range of log odds below which a factor is not tilted.
	minSpread = 0.1
	// maxCheckedCells bounds the pairs of a stratum and a level that are checked against the constraints.
	maxCheckedCells = 2000
)

// Input is what a step depends on.
type Input struct {
	Space       *space.Space
	Feasibility *space.Feasibility
	Base        []space.Marginal
	Budget      *space.Budget
	Signals     *evidence.Signals
	// Previous is the previous round's tilt, which must fit the space, or nil.
	Previous *space.Tilt
	// PreviousBlock is the previous round's block size.
	PreviousBlock int
	// Floor is the policy's floor: the share that is spread evenly over the levels, so that none dies out.
	Floor float64
	// Strength, if set, scales the step along the scores. Failing regions are avoided all the same.
	Strength *float64
	// GuessClass returns the factor that acts as a class in the scores, or -1. It is the last resort.
	GuessClass func() int
}

// Result is a step's outcome.
type Result struct {
	// Tilt is nil if the previous tilt stays as it is.
	Tilt *space.Tilt
	// Faded is set if Tilt is the previous tilt with smaller log odds, and without a step.
	Faded bool
	// Informative marks the strata that have unequal scores.
	Informative []bool
	// Notes explain the step, or why there is none.
	Notes []roundnote.Note
}

// stepper holds the state of one call of Step.
type stepper struct {
	Input
	Result
	shared sharing
	// by is the stratifying factor, or -1.
	by int
	// grids has the other factors that vary, and stratified those of them that may get odds for each stratum.
	grids, stratified []*grid
	// ofShape has those of stratified in which real images may make the strata differ (shape.go).
	ofShape []*grid
	// labels holds each factor's effects on properties of the samples' labels, such as their class.
	labels map[*grid][]labelEffect
	// penalties holds the log odds that lower the regions in which samples fail.
	penalties map[*grid]table
	// steps counts the steps, including this one.
	steps int
	// forgotten is the share of the previous log odds that is removed.
	forgotten float64
}

// fit is the regression of one set of scores, with its part in the step.
type fit struct {
	*regression
	stepSize
	model string
}

// Step adds the effects of the factors on the evidence's scores to the previous tilt.
func Step(in Input) Result {
	x := &stepper{Input: in, shared: sharingOf(&in), steps: 1}
	if in.Previous != nil {
		x.steps += in.Previous.Steps
	}
	x.chooseFactors()

	x.penalties = x.avoidFailures()
	fits, reasons := x.fitScores()
	x.forgotten = x.shareToForget(fits)

	switch {
	case len(fits) > 0 || len(x.penalties) > 0:
		x.Tilt = x.newTilt(fits)
	case x.forgotten > 0:
		x.Tilt = x.fadedTilt()
		x.Faded = true
	default:
		x.noteNoStep(reasons)
		return x.Result
	}
	if len(fits) == 0 && x.forgotten > 0 {
		x.noteFading(reasons)
	}

	// Move each factor, and store those whose odds are not nearly constant.
	for _, g := range x.grids {
		logOdds := x.move(g, fits)
		if slices.ContainsFunc(logOdds, func(row []float64) bool { return spread(row) > minSpread }) {
			factor := g.tiltedFactor(x.capForbidden(g, logOdds))
			factor.Ranks = percentiles(g, fits)
			factor.Failing = x.failingCells(g)
			x.Tilt.Factors = append(x.Tilt.Factors, factor)
		}
	}
	return x.Result
}

// newTilt returns the tilt after a step, without its factors.
func (x *stepper) newTilt(fits []fit) *space.Tilt {
	tilt := &space.Tilt{Steps: x.steps, Floor: x.floorOfFactor()}
	if x.by >= 0 {
		tilt.By = new(x.by)
	}

	// Record the scores that the step is based on. A model counts once, even if it has several sets.
	for _, f := range fits {
		if !slices.Contains(tilt.Models, f.model) {
			tilt.Models = append(tilt.Models, f.model)
			tilt.Scores += len(f.ranks)
		}
	}
	explained := lists.SumOf(fits, func(f fit) float64 { return f.explained })
	tilt.Explained = rounded(explained / float64(max(1, len(fits))))
	if len(fits) == 0 { // only failures move the tilt
		scores := x.Signals.AllScores()[0]
		tilt.Models = []string{scores.Source}
		tilt.Scores = len(scores.Values)
		x.Informative = nil
	}
	return tilt
}

// floorOfFactor returns each factor's part of the floor. If each had all of it, nearly every sample of a large space
// would have some factor from the floor.
func (x *stepper) floorOfFactor() float64 { return x.Floor / float64(max(1, len(x.grids))) }

func spread(values []float64) float64 { return slices.Max(values) - slices.Min(values) }

func (x *stepper) note(kind *roundnote.Kind, args ...any) {
	x.Notes = append(x.Notes, kind.With(args...))
}

// chooseFactors sets by, grids, stratified, ofShape and labels.
func (x *stepper) chooseFactors() {
	s := x.Space
	for f, shares := range s.Shares(x.Base) {
		g := newGrid(s, f, shares)
		if g.Pin == nil && g.cells() > 1 && lists.Sum(shares) > 0 {
			x.grids = append(x.grids, g)
		}
	}
	x.labels = labelEffects(s, x.shared, x.Signals.Labels, x.grids)
	x.by = x.stratifier()
	x.grids = slices.DeleteFunc(x.grids, func(g *grid) bool { return g.index == x.by })

	// Give factors separate odds for each stratum, until the limit on the size of tables is reached.
	cellsLeft := space.MaxTables
	for _, g := range x.grids {
		cells := g.cells() * numStrata(s, x.by)
		// Without quota_by, samples that share a sticky value may lie in different strata.
		crossesStrata := space.Stickiness(s, g.index) > 1 && x.Budget.QuotaBy == ""
		if x.by >= 0 && cells <= cellsLeft && !crossesStrata {
			cellsLeft -= cells
			x.stratified = append(x.stratified, g)
		}
	}
	x.ofShape = x.factorsOfShape()
}

// stratifier returns the factor within whose levels scores are ranked. That is the first of:
//
//  1. the previous tilt's stratifying factor
//  2. the budget's quota_by
//  3. a factor that determines the class of the labels
//  4. the factor that GuessClass takes for the class, if there is no previous tilt
//  5. none: -1
func (x *stepper) stratifier() int {
	if x.Previous != nil && x.Previous.By != nil {
		return *x.Previous.By
	}
	if x.Budget.QuotaBy != "" {
		return x.Space.Factor(x.Budget.QuotaBy)
	}

	// Look for a factor that determines the class of the labels, unless the user has asked to tilt it.
	for _, g := range x.grids {
		isClass := slices.ContainsFunc(x.labels[g], func(e labelEffect) bool {
			return e.property == evidence.LabelClass && e.share > minClassShare
		})
		forced := g.Tilt != nil && *g.Tilt
		if isClass && !forced && space.ValidateQuotaBy(x.Space, g.Name) == nil {
			return g.index
		}
	}

	// GuessClass looks for a factor without an effect of its own, and would mistake a converged factor for one.
	if x.Previous != nil {
		return -1
	}
	return x.GuessClass()
}

// fitScores regresses the scores that call for a step. It also returns the distinct reasons for which the others do not.
func (x *stepper) fitScores() (fits []fit, reasons []string) {
	x.Informative = make([]bool, numStrata(x.Space, x.by))

	add := func(f fit, reason string) {
		if reason != "" {
			reasons = append(reasons, reason)
			return
		}
		fits = append(fits, f)
		for stratum, informative := range f.informative {
			x.Informative[stratum] = x.Informative[stratum] || informative
		}
	}
	for i := range x.Signals.Scores {
		add(x.fitUsefulness(&x.Signals.Scores[i]))
	}
	for i := range x.Signals.Views {
		add(x.fitView(&x.Signals.Views[i]))
	}

	slices.Sort(reasons)
	return fits, slices.Compact(reasons)
}

// fitUsefulness fits the scores of a model or a gate, or says why they call for no step.
func (x *stepper) fitUsefulness(scores *evidence.Scores) (_ fit, reason string) {
	r, reason := x.regress(scores, rankWithinStrata, interactions{grids: x.stratified})
	if reason != "" {
		return fit{}, reason
	}
	if !r.significant() {
		return fit{}, fmt.Sprintf("the factors predict the %d sample scores no better than chance", len(r.ranks))
	}

	steps := x.steps
	if x.Budget.Forget {
		steps = min(steps, rememberedSteps)
	}
	decay := math.Sqrt(float64(steps))
	size := stepSize{
		gain:  scoreStepSize.gain / decay / float64(len(x.Signals.Scores)),
		limit: scoreStepSize.limit / decay,
	}
	return fit{regression: r, stepSize: size, model: scores.Source}, ""
}

// fitView fits a view, or says why it calls for no step. A view with a gap has passed a two-sample test, so its
// regression needs no test of significance.
func (x *stepper) fitView(view *evidence.View) (_ fit, reason string) {
	if view.Gap == 0 {
		return fit{}, "the recent samples do not differ significantly from the real images"
	}

	r, reason := x.regress(&view.Scores, rankTogether, x.viewInteractions(view))
	size := stepSize{gain: viewStepSize.gain * view.Gap * view.Gap, limit: viewStepSize.limit}
	return fit{regression: r, stepSize: size, model: view.Source}, reason
}

// noteNoStep notes each reason for which no step is taken.
func (x *stepper) noteNoStep(reasons []string) {
	outcome := "The tilt stays as it is"
	if x.Previous == nil {
		outcome = "Nothing is tilted"
	}
	for _, reason := range reasons {
		x.note(roundnote.NoTiltStep, outcome, reason)
	}
}

// regress fits one set of scores, or says why they call for no step.
func (x *stepper) regress(scores *evidence.Scores, how ranking, allowed interactions) (_ *regression, reason string) {
	needsNewScores := x.Previous != nil || x.Budget.Forget
	if needsNewScores && scores.Age > 0 {
		return nil, fmt.Sprintf("the newest model version posted no sample scores, and those of %s are stale",
			scores.Source)
	}

	r := regress(x.Space, x.shared, &scores.SampleValues, how, x.by, x.grids, allowed)
	switch {
	case len(r.ranks) == 0 && x.by >= 0:
		return nil, fmt.Sprintf("within each level of %s, all sample scores are equal", x.Space.Factors[x.by].Name)
	case len(r.ranks) == 0:
		return nil, "all sample scores are equal"
	}
	return r, ""
}

// move returns a factor's log odds after the step. The first case that applies decides:
//
//	the space says tilt: false                          no tilt
//	the space says tilt: true                           the step
//	labelled objects judge it (followsObjects)          the step along their scores alone
//	the factor must stay fixed (fixedBecause)           no tilt, with a note
//	the step would minimise a property of the labels    the previous odds, or no tilt if they do so too; with a note
//	otherwise                                           the step
func (x *stepper) move(g *grid, fits []fit) table {
	if g.Tilt != nil && !*g.Tilt {
		return g.newTable()
	}
	followsObjects := x.followsObjects(g)
	if followsObjects {
		fits = lists.Filter(fits, func(f fit) bool { return f.model == evidence.LabelledObjects })
	}

	before := g.logOdds(x.Previous)
	after := before
	if len(fits) > 0 {
		after = stepFrom(g, before, fits)
	}
	if x.Strength != nil {
		step := after.plus(-1, before)
		after = before.plus(*x.Strength, step)
	}
	matchesObjects := followsObjects && len(fits) == 0
	if x.Budget.Forget && !matchesObjects {
		after = x.forget(g, before, after)
	}
	if penalty := x.penalties[g]; penalty != nil {
		after = after.plus(1, penalty)
	}
	if g.Tilt != nil || followsObjects {
		return after
	}

	if reason := x.fixedBecause(g); reason != "" {
		x.note(roundnote.FactorFixed, g.Name, reason)
		return g.newTable()
	}
	for _, effect := range x.labels[g] {
		if !effect.minimises(g, after) {
			continue
		}
		x.note(roundnote.FactorRestrained, g.Name, effect.property)

		// Refuse the step. If the previous odds do the same harm, the effect was not yet known: undo those too.
		if effect.minimises(g, before) {
			return g.newTable()
		}
		return before
	}
	return after
}

// stepFrom adds a factor's effects to its log odds.
func stepFrom(g *grid, before table, fits []fit) table {
	step := g.newTable()
	var limit, relevance float64
	for _, f := range fits {
		step = step.plus(f.gain, f.effect(g))
		limit = max(limit, f.limit)
		relevance = max(relevance, f.relevance(g))
	}

	// Several views over several rounds would move a factor without any effect at random. Unless some scores clearly
	// depend on the factor, its step all but vanishes. The fourth power makes the switch sharp: a relevance of 5 keeps
	// 6 % of the step, and one of 20 keeps 94 %.
	strength := math.Pow(relevance/halvedRelevance, 4)
	step = g.newTable().plus(strength/(1+strength), step)

	// Scale the step down until its standard deviation over the current samples is within the limit.
	rows := max(len(step), len(before))
	meanVariance := 0.0
	for stratum := range rows {
		meanVariance += variance(step.row(stratum), g.shares(before.row(stratum))) / float64(rows)
	}
	scale := limit / max(limit, math.Sqrt(meanVariance))

	for _, row := range step {
		for cell := range row {
			row[cell] = max(-maxStep, min(maxStep, scale*row[cell]))
		}
	}
	return before.plus(1, step)
}

// capForbidden lowers the odds of the levels that the constraints forbid in a stratum to those of the best allowed
// cell. No sample corrects such odds, so they could grow until nearly every draw is rejected.
func (x *stepper) capForbidden(g *grid, logOdds table) table {
	strata := 1
	if slices.Contains(x.stratified, g) {
		strata = numStrata(x.Space, x.by)
	}
	if !ranges.Constrained(x.Space, g.index) || strata*len(g.Levels) > maxCheckedCells {
		return logOdds
	}

	capped := logOdds.expand(strata)
	for stratum, row := range capped {
		var allowed []float64
		for level := range g.Levels {
			slice := space.Slice{{Factor: g.index, Level: level}}
			if strata > 1 {
				slice = slice.With(space.Predicate{Factor: x.by, Level: stratum})
			}

			// Only a level that is known to be forbidden is left out, so an error counts as allowed.
			if drawable, err := x.Feasibility.Drawable(x.Base, slice); err != nil || drawable {
				cellsOfLevel := row[level*g.parts : (level+1)*g.parts]
				allowed = append(allowed, cellsOfLevel...)
			}
		}

		if len(allowed) > 0 {
			best := slices.Max(allowed)
			capped[stratum] = lists.Map(row, func(value float64) float64 { return min(value, best) })
		}
	}
	return capped
}

// percentiles returns the mean percentile of the scores of each level.
func percentiles(g *grid, fits []fit) []float64 {
	ranks := make([]float64, len(g.Levels))
	for _, f := range fits {
		for level, rank := range f.meanRanks(g) {
			ranks[level] += rank / float64(len(fits))
		}
	}
	return lists.Map(ranks, func(rank float64) float64 { return rounded(max(0, min(1, statistics.Percentile(rank)))) })
}
