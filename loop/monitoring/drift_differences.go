package monitoring

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/drifting"
	"hone/loop/space"
)

// The thresholds for an alert to last are lower than those that raise it, so that a share near one of them does not
// raise an alert every few days.
const (
	// A level must differ by minDrift, or a factor's levels by minJointDrift in all.
	minDrift      = .05
	minJointDrift = .15
	// A difference lasts while it exceeds lastingDrift, or while the factor's levels differ by minJointDrift.
	lastingDrift = .03
)

// driftDifference is a level, a combination of two, or a value that the space lacks, with its share in deployment.
type driftDifference struct {
	// name is as in light=low. An alert has one difference of a topic: a factor, a pair of factors, or a lacking value.
	name, topic     string
	isLacking       bool
	share, expected float64
	// raises is set if the difference needs an alert, and lasts if it continues one.
	raises, lasts bool
	// These are parts of the alert's text.
	figures, period, command string
}

// observedDifferences compares the present week with the target or, if campaigns follow deployment, with the week
// before.
func (d *DriftingSpace) observedDifferences() (all []driftDifference) {
	drift := d.Observed
	if drift == nil {
		return nil
	}

	week := drift.Week
	follows := len(d.Followers) > 0
	least := leastDrift(week, drift.Span)
	for i := range drift.Factors {
		f := &drift.Factors[i]
		compared := againstTarget(f)
		if week != nil && follows {
			if shifts, hasShifted := weeklyShifts(week, d.Space, f.Factor); shifts != nil {
				compared = comparedShares{shifts, hasShifted, "a week before"}
			}
		}
		all = append(all, compared.differences(d.Space, f.Factor, least)...)
		all = append(all, d.lackingInObservations(f)...)
	}
	if !follows { // a target that follows keeps the dependence of its factors, so such an alert would never end
		all = append(all, pairDifferences(d.Space, &drift.Findings, least)...)
	}

	command := "hone space drift " + humanize.ShellQuote(d.Space.Name)
	if follows || !drift.hasDrifted() { // the factor need not differ from the target
		command += " --all"
	}
	for i := range all {
		all[i].period = "observed " + drift.Period
		all[i].command = command
	}
	return all
}

func (o *DriftObservations) hasDrifted() bool {
	return slices.ContainsFunc(o.Factors, func(f space.FactorDrift) bool { return f.Drifted }) ||
		slices.ContainsFunc(o.Pairs, func(p space.PairDrift) bool { return p.Drifted }) ||
		slices.ContainsFunc(o.Slices, func(s space.SliceDrift) bool { return s.Drifted })
}

// weeklyShifts applies the rule of weeks to a factor whose target follows the observations: it compares each level's
// present share with that of the last observed week before. levels is nil unless both weeks have observations.
func weeklyShifts(w *drifting.Week, s *space.Space, factor int) (levels []drifting.Shift, hasShifted bool) {
	firstDay := w.LastDay - drifting.DaysPerWeek + 1
	var differences []float64
	for _, shares := range w.LevelSeries(s, factor) {
		earlier, present := shares.Split(firstDay)
		if len(earlier) == 0 || len(present) == 0 {
			return nil, false
		}

		referenceDay := earlier[len(earlier)-1].Day - drifting.DaysPerWeek + 1
		shift := shares.ShiftOfShare(referenceDay, firstDay)
		levels = append(levels, shift)
		if math.Abs(shift.Difference()) > shift.Limit {
			differences = append(differences, shift.Difference())
		}
	}
	return levels, drifting.AreLarge(differences)
}

// leastDrift returns the difference that one level needs. It is larger in the first days, whose swings are not
// known yet. span is that of the compared observations.
func leastDrift(week *drifting.Week, span time.Duration) float64 {
	switch {
	case span > 6*24*time.Hour:
		return minDrift
	case week == nil || len(week.Days) < 4:
		return 4 * minDrift
	case len(week.Days) < 7:
		return 2 * minDrift
	}
	return minDrift
}

// comparedShares has the shares of a factor's levels, and says what they are compared with.
type comparedShares struct {
	levels     []drifting.Shift
	hasDrifted bool
	reference  string
}

func againstTarget(f *space.FactorDrift) comparedShares {
	levels := lists.Map(f.Levels, func(l space.LevelDrift) drifting.Shift {
		return drifting.Shift{From: l.Target, To: l.Observed}
	})
	hasOnlyNewValues := !slices.ContainsFunc(levels, func(s drifting.Shift) bool { return s.To > 0 })
	if hasOnlyNewValues {
		levels = nil
	}
	return comparedShares{levels, f.Drifted && !f.OnlyNew, "in the target"}
}

// differences has one for each level, the largest first. A gain counts a little more, because of two levels that
// differ equally, the one that has gained tells more.
func (c comparedShares) differences(s *space.Space, factor int, least float64) (all []driftDifference) {
	moved := lists.SumOf(c.levels, func(s drifting.Shift) float64 { return max(0, s.Difference()) })
	hasLarge := slices.ContainsFunc(c.levels, func(s drifting.Shift) bool { return math.Abs(s.Difference()) > least })
	areLargeTogether := least == minDrift && moved > minJointDrift
	raises := c.hasDrifted && (hasLarge || areLargeTogether)

	for l, shift := range c.levels {
		size := math.Abs(shift.Difference())
		x := driftDifference{
			name:     s.Describe(space.Slice{{Factor: factor, Level: l}}),
			topic:    s.Factors[factor].Name,
			share:    shift.To,
			expected: shift.From,
			raises:   raises,
			lasts:    raises || size > max(lastingDrift, shift.Limit/2) || (size > 0 && moved > minJointDrift),
		}
		x.figures = fmt.Sprintf("%s has %s, against %s %s",
			x.name, humanize.Percent(x.share), humanize.Percent(x.expected), c.reference)
		if moved > 2*size {
			x.figures += fmt.Sprintf(", and the levels of %s differ by %.0f points in all", x.topic, 100*moved)
		}
		all = append(all, x)
	}

	const gainWeight = 1.5
	lists.SortByDescending(all, func(x driftDifference) float64 {
		return max(gainWeight*(x.share-x.expected), x.expected-x.share)
	})
	return all
}

// pairDifferences raises nothing for a pair with a drifted factor. In a week in which two factors shift, the days
// before and after the shift would make them look dependent.
func pairDifferences(s *space.Space, found *drifting.Findings, least float64) (all []driftDifference) {
	for _, pair := range found.Pairs {
		hasDriftedFactor := slices.ContainsFunc(found.Factors, func(f space.FactorDrift) bool {
			return f.Drifted && slices.Contains(pair.Factors[:], f.Factor)
		})
		for _, cell := range pair.Cells {
			size := math.Abs(cell.Observed - cell.Explained)
			if size <= lastingDrift {
				continue
			}

			name := s.Describe(space.Slice{
				{Factor: pair.Factors[0], Level: cell.Levels[0]},
				{Factor: pair.Factors[1], Level: cell.Levels[1]},
			})
			all = append(all, driftDifference{
				name:     name,
				topic:    fmt.Sprint(pair.Factors),
				share:    cell.Observed,
				expected: cell.Explained,
				raises:   pair.Drifted && !hasDriftedFactor && size > least,
				lasts:    true,
				figures: fmt.Sprintf("%s has %s, where the shares of its two levels explain %s",
					name, humanize.Percent(cell.Observed), humanize.Percent(cell.Explained)),
			})
		}
	}
	return all
}
