package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file gives more samples to the classes on which the newest model is weaker than on the average class. Each gets
// a part over the base, so a tilt and blocks apply to it. Like the replay, these parts use what boosts leave of
// Shares.Boosted, need no Policy.MinimumRows, and are outside the trust region.

// boostWeakClasses adds the parts of the weak classes, or notes that say why there are none.
func (d *decision) boostWeakClasses(mixture []mixturePart) ([]mixturePart, error) {
	if len(d.evidence.Classes) == 0 {
		return mixture, nil
	}

	// The objectives divide the share by their importance.
	available := d.shareForClasses(mixture)
	importance := func(r evidence.ClassResults) float64 { return d.objectives()[r.From].definition.Importance }
	totalImportance := lists.SumOf(d.evidence.Classes, importance)
	handled := d.handledSlices(mixture)
	var added []mixturePart
	for _, results := range d.evidence.Classes {
		parts, err := d.weakClassParts(&results, available*importance(results)/totalImportance, handled)
		if err != nil {
			return nil, err
		}
		for _, part := range parts {
			if at := findPart(added, part.cell.Slice); at >= 0 {
				added[at].share = min(added[at].share+part.share, d.policy.Shares.Cap)
			} else {
				added = append(added, part)
			}
		}
	}
	if len(added) == 0 {
		return mixture, nil
	}

	mixture = d.takeFromBase(mixture, added)
	d.noteWeakClasses(lists.Filter(mixture, isForWeakClass))
	return mixture, nil
}

// shareForClasses returns the most that the weak classes may get together.
func (d *decision) shareForClasses(mixture []mixturePart) float64 {
	share := d.unusedShare(mixture)

	// Samples of strong classes do nothing for a verdict on the worst one, so the base keeps only its minimum.
	defaults := DefaultPolicy().Shares
	hasDefaultLimits := d.policy.Shares.Boosted == defaults.Boosted && d.policy.Shares.Base == defaults.Base
	isJudged := func(results evidence.ClassResults) bool { return d.judgesWorstClass(results.Factor) }
	if hasDefaultLimits && slices.ContainsFunc(d.evidence.Classes, isJudged) {
		share = (mixture[0].share - defaults.Base) * d.scheduleFraction()
	}

	// Leave half for failures that have more factors: those on real examples, or on unseen samples.
	if _, count := d.replayable(mixture); count >= minReplayFailures || d.signals.Measured != nil {
		return share / 2
	}
	return share
}

func isForWeakClass(part mixturePart) bool { return part.reason != nil && part.reason.Class != "" }

func (d *decision) noteWeakClasses(parts []mixturePart) {
	var factors, classes []string
	for _, results := range d.evidence.Classes {
		if results.Factor != "" {
			factors = lists.AppendUnique(factors, results.Factor)
		}
	}
	for _, part := range parts {
		classes = lists.AppendUnique(classes, part.reason.Class)
	}

	names := display.List(len(classes), func(i int) string { return classes[i] })
	d.note(roundnote.WeakClasses, display.Percent(lists.Sum(shares(parts))), display.Join(factors), names)
}

// weakClassParts returns the parts that one objective's results call for. It omits those inside a handled slice.
func (d *decision) weakClassParts(
	results *evidence.ClassResults, available float64, handled []space.Slice,
) (parts []mixturePart, err error) {
	if !d.checkClassFactor(results) || d.hasFinerRule(results) {
		return nil, nil
	}
	classes := d.compareClasses(results)
	if classes == nil {
		return nil, nil
	}
	slicesOf := slicesOfClasses(d.space, results.Factor)
	if slicesOf == nil {
		d.note(roundnote.ClassesFixed, results.Factor+" is derived from too many combinations of levels")
		return nil, nil
	}

	names := evidence.ClassNames(d.space, results.Factor)
	mean := meanOfClasses(classes, classValue)
	weak := d.divideAmongClasses(results, classes, available)
	for _, class := range weak {
		reason := d.classReason(results, class, mean)
		reason.Class = names[class.level]
		free := lists.Filter(slicesOf[class.level], func(slice space.Slice) bool {
			return len(slice) > 0 && !slices.ContainsFunc(handled, slice.Within)
		})

		ofClass, err := d.spreadOver(free, min(class.share, d.policy.Shares.Cap), reason)
		if err != nil {
			return nil, err
		}
		parts = append(parts, ofClass...)
	}

	switch {
	case len(parts) > 0, d.isSearched(results): // the search explains what it did with the classes
	case available < d.policy.Shares.Smallest, d.policy.Shares.Cap == 0:
		d.note(roundnote.ClassesFixed, "the policy's shares leave no room for them")
	case len(weak) == 0:
		d.note(roundnote.ClassesAlike)
	default:
		d.note(roundnote.ClassesFixed, "the policy or the space sets the share of each weak class")
	}
	return parts, nil
}

// checkClassFactor reports whether the results belong to a factor whose shares may change. If not, it adds a note.
func (d *decision) checkClassFactor(results *evidence.ClassResults) bool {
	if results.Unmatched > 0 {
		d.note(roundnote.ClassesUnmatched, results.Unmatched, cmp.Or(results.Factor, d.budget.QuotaBy, "a class factor"))
	} else if len(results.Rows) == 0 {
		d.note(roundnote.ClassesWithoutMetric)
	}
	if len(results.Rows) == 0 {
		return false
	}

	factor := lists.Find(d.space.Factors, func(f *space.Factor) bool { return f.Name == results.Factor })
	switch {
	case factor != nil && factor.Pin != nil:
		d.note(roundnote.ClassesFixed, factor.Name+" is pinned or held at one level")
		return false
	case factor != nil && factor.Tilt != nil && !*factor.Tilt:
		d.note(roundnote.ClassesFixed, factor.Name+" has tilt: false in the space")
		return false
	}
	return true
}

// isSearched reports whether the slice search has seen the results' outcomes with their classes.
func (d *decision) isSearched(results *evidence.ClassResults) bool {
	classified, _ := d.rowsWithClass(results)
	return classified >= int64(d.policy.MinimumRows)
}

// hasFinerRule reports whether the slice search has seen the results' outcomes with their classes and other factors.
// It finds the failing part of a class, and keeps out of what cannot be learned. But it does not aim at the worst class.
func (d *decision) hasFinerRule(results *evidence.ClassResults) bool {
	_, detailed := d.rowsWithClass(results)
	return detailed >= int64(d.policy.MinimumRows) && !d.judgesWorstClass(results.Factor)
}

// rowsWithClass counts the newest rows behind the results whose scenarios give the class, and those of them that give
// another factor too.
func (d *decision) rowsWithClass(results *evidence.ClassResults) (classified, detailed int64) {
	if results.Metric != "" {
		return 0, 0
	}

	e := d.objectives()[results.From].evidence
	factor := d.space.Factor(results.Factor) // -1 for a derived label, which follows from other factors
	for line := range e.Len() {
		if e.Age[line] > 0 {
			continue
		}
		hasClass := factor >= 0 && e.Codes[factor][line].IsLevel()
		isDetailed := (hasClass || factor < 0) && hasLevelBesides(e, line, factor)
		if hasClass || isDetailed {
			classified += e.Rows[line]
		}
		if isDetailed {
			detailed += e.Rows[line]
		}
	}
	return classified, detailed
}

// hasLevelBesides reports whether a line has a level of a factor other than the given one, which may be -1.
func hasLevelBesides(e *evidence.Evidence, line, factor int) bool {
	for f, column := range e.Codes {
		if f != factor && column[line].IsLevel() {
			return true
		}
	}
	return false
}

// classFactorOf returns the factor by whose levels an objective's results steer, or -1.
func (d *decision) classFactorOf(objective int) int {
	results := lists.Find(d.evidence.Classes, func(r *evidence.ClassResults) bool { return int(r.From) == objective })
	if results == nil || !d.meets(whenFollowingFailures) {
		return -1
	}
	return d.space.Factor(results.Factor)
}

// spreadOver divides a share among those of a class's slices that can be drawn, by their mass in deployment.
func (d *decision) spreadOver(ofClass []space.Slice, share float64, reason *space.Reason) ([]mixturePart, error) {
	var parts []mixturePart
	for _, slice := range ofClass {
		drawable, err := d.base.Drawable(d.feasibility, slice)
		if err != nil {
			return nil, err
		}
		own := *reason
		own.Prevalence, err = d.feasibility.Mass(d.round.Target, slice)
		if err != nil {
			return nil, err
		}
		if drawable && own.Prevalence > 0 {
			parts = append(parts, mixturePart{over: space.OverBase, cell: evidence.Cell{Slice: slice}, reason: &own})
		}
	}

	prevalence := lists.SumOf(parts, func(part mixturePart) float64 { return part.reason.Prevalence })
	for i := range parts {
		parts[i].share = share * (parts[i].reason.Prevalence / prevalence)
	}
	return lists.Filter(parts, func(part mixturePart) bool { return part.share >= space.MinShare }), nil
}

// classReason records a class's result. mean is that of all classes, which takes the place of deployment.
func (d *decision) classReason(results *evidence.ClassResults, class classResult, mean float64) *space.Reason {
	reason := untestedReason("")
	reason.Value = class.excess
	reason.Capped = class.share > d.policy.Shares.Cap
	if results.Metric != "" {
		reason.Lift = 1 + class.excess
		reason.Loss = &space.Loss{Metric: results.Metric, Slice: class.value, Deployment: mean}
		return reason
	}

	reason.Rows = int64(class.rows)
	reason.Support = class.rows
	reason.Measured = class.value
	reason.Rate = class.value
	reason.Lift = class.value / mean
	reason.Lower, reason.Upper = statistics.AlwaysValid(classFailures(class), class.rows)
	if learned := d.objectives()[results.From].definition; learned.Graded() {
		reason.Graded = &space.Grade{Unit: learned.Unit, Best: learned.Best, Cap: learned.Cap}
	} else {
		reason.Failures = int64(math.Round(classFailures(class)))
	}
	return reason
}

// explainWeakClass returns the sentence of a weak class's component.
func explainWeakClass(s *space.Space, c *space.Component) string {
	reason := c.Reason
	rate := display.Percent(reason.Measured)
	result := fmt.Sprintf("fails %s of the time (%d of %d rows), %.1f times the mean of the classes",
		rate, reason.Failures, reason.Rows, reason.Lift)
	switch {
	case reason.Loss != nil:
		result = fmt.Sprintf("has %s %s, against a mean of %s over the classes",
			reason.Loss.Metric, display.Number(reason.Loss.Slice), display.Number(reason.Loss.Deployment))
	case reason.Graded != nil:
		result = fmt.Sprintf("has a mean severity of %s (%d rows), %.1f times the mean of the classes",
			rate, reason.Rows, reason.Lift)
	}

	return fmt.Sprintf("The model is weak on class %s, which %s. So %s gets an extra %s of the round.",
		reason.Class, result, s.Describe(c.Slice), display.Percent(float64(c.Share)/space.Whole))
}
