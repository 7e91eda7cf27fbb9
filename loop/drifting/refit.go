package drifting

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

const (
	// minDaysSinceChange keeps a single unusual day from becoming the target.
	minDaysSinceChange = 2
	// minEvenness is the least ratio of effective days to days. A source that posts weekly beside daily ones makes
	// one day much larger, and only the whole week then has the right mixture of sources.
	minEvenness = 2.0 / 3
)

// Refit looks for a change of a drifted factor within the week. If there is one, it returns findings from which a new
// target gets the shares of firstDay to CompleteDay. Otherwise it returns found, and firstDay is 0.
func (w *Week) Refit(s *space.Space, found *Findings) (fitted *Findings, firstDay int, err error) {
	for _, f := range found.Factors {
		if f.Drifted && !f.OnlyNew {
			firstDay = max(firstDay, w.latestChange(w.LevelSeries(s, f.Factor)))
		}
	}
	if firstDay == 0 {
		return found, 0, nil
	}

	var recent Day
	for day := firstDay; day <= w.CompleteDay; day++ {
		recent.Values = append(recent.Values, w.Days[day].Values...)
		recent.Pairs = append(recent.Pairs, w.Days[day].Pairs...)
	}
	drift, err := s.Drift(recent.Values)
	if err != nil {
		return nil, 0, err
	}

	fitted = &Findings{Drift: space.Drift{Factors: slices.Clone(found.Factors)}}
	for i, f := range found.Factors {
		since, isObserved := lists.First(drift.Factors, func(g space.FactorDrift) bool { return g.Factor == f.Factor })
		if isObserved && f.Drifted {
			fitted.Factors[i].Levels = since.Levels
		}
	}

	// Two factors that change on the same day look dependent in the whole week.
	driftedPairs := lists.Filter(recent.Pairs, func(v space.PairSighting) bool {
		hasDrifted := func(p space.PairDrift) bool { return p.Drifted && p.Factors == v.Factors }
		return slices.ContainsFunc(found.Pairs, hasDrifted)
	})
	if len(driftedPairs) > 0 {
		fitted.Pairs, err = s.DriftOfPairs(driftedPairs)
	}
	return fitted, firstDay, err
}

// latestChange returns the first day after the week's last change of a factor's levels, or 0.
func (w *Week) latestChange(levels []Series) (latest int) {
	levels = lists.Map(levels, func(s Series) Series { return s.between(math.MinInt, w.CompleteDay+1) })
	_, days := levels[0].Split(w.LastDay - DaysPerWeek + 1)
	if days.effectiveDays() < minEvenness*float64(len(days)) {
		return 0
	}

	for len(days) > minDaysSinceChange {
		i := clearestChange(levels, days)
		if i == 0 || len(days)-i < minDaysSinceChange {
			break
		}
		days = days[i:]
		latest = days[0].Day
	}
	return latest
}

// clearestChange returns the index that divides some last days best into two unlike periods, or 0 if they are alike.
func clearestChange(levels []Series, days Series) (best int) {
	clearest := 0.0
	for i := 1; i < len(days); i++ {
		differences := lists.Map(levels, func(s Series) float64 { return s.changeOn(days[0].Day, days[i].Day) })
		squares := lists.SumOf(differences, func(d float64) float64 { return d * d })
		clarity := squares * days[:i].items() * days[i:].items()
		if AreLarge(differences) && clarity > clearest {
			clearest = clarity
			best = i
		}
	}
	return best
}

// changeOn returns how the share since a day differs from that between start and that day. It returns 0 if the usual
// swings explain the difference, or if the week before had it too, as with a weekend.
func (s Series) changeOn(start, day int) float64 {
	shift := s.ShiftOfShare(start, day)
	unusual := shift.Difference()
	before := s.between(start-DaysPerWeek, day-DaysPerWeek)
	since := s.between(day-DaysPerWeek, s[len(s)-1].Day+1-DaysPerWeek)
	if len(before) > 0 && len(since) > 0 {
		unusual -= since.Share() - before.Share()
	}

	if min(math.Abs(shift.Difference()), math.Abs(unusual)) <= max(shift.Limit, math.Abs(shift.Difference())/2) {
		return 0
	}
	return shift.Difference()
}

// between returns the points from one day until before another.
func (s Series) between(first, end int) Series {
	return lists.Filter(s, func(p Point) bool { return first <= p.Day && p.Day < end })
}
