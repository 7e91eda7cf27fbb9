package drifting

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// HistoryDays is the number of days that the rule reads: the present week, and nine that give eight weeks of changes.
const HistoryDays = 10 * DaysPerWeek

const (
	// A level has drifted if it differs from the target by minDifference and by minSteps.
	minDifference = .05
	minSteps      = 2.5
	// minJointDifference is the share that the levels beyond minSteps must gain or lose together, if none is large alone.
	minJointDifference = .15
	// A week with few posts needs more steps, but only for a difference below grossDifference.
	grossDifference = .2
	// minLatestItems is the part of the week's items that its last days need to confirm a new target.
	minLatestItems = .1
)

// Findings are the results of the tests of package space.
type Findings struct {
	space.Drift
	Pairs  []space.PairDrift
	Slices []space.SliceDrift
}

// Day has the observations of all sources whose windows end on one day. Those of factors, pairs and slices without a
// significant difference may be left out.
type Day struct {
	Values []space.Sighting
	Pairs  []space.PairSighting
	Slices []space.SliceSighting
}

// Week is the present week of deployment, with its history.
type Week struct {
	// LastDay is the day of the newest observations. CompleteDay is the last that all of the week's sources have reached.
	LastDay, CompleteDay int
	// TargetDay is the day on which the target last changed, or 0.
	TargetDay int
	// Days has the HistoryDays that end with LastDay, as far as they have observations.
	Days map[int]Day
}

// Confirm applies the rule of weeks to the findings on the present week: it clears Drifted wherever the difference is
// small, or within the usual swings. Values that the target does not expect remain drift.
func (w *Week) Confirm(s *space.Space, found *Findings) error {
	for i := range found.Factors {
		if f := &found.Factors[i]; f.Drifted && !w.factorDiffers(s, f) {
			if err := keepUnexpected(s, f); err != nil {
				return err
			}
		}
	}
	for i := range found.Pairs {
		pair := &found.Pairs[i]
		pair.Drifted = pair.Drifted && w.pairDiffers(pair)
	}
	for i := range found.Slices {
		slice := &found.Slices[i]
		slice.Drifted = slice.Drifted && w.sliceDiffers(slice)
	}
	return nil
}

// exceedsSwings reports whether the week's difference from the target is beyond the usual swings of a share.
func (w *Week) exceedsSwings(shares Series, difference float64) bool {
	firstDay := w.LastDay - DaysPerWeek + 1
	_, present := shares.Split(firstDay)
	if w.TargetDay >= firstDay && w.endsNearTarget(present, difference) {
		return false
	}

	return math.Abs(difference) > swing(shares.step(firstDay), present.effectiveDays(), grossDifference)
}

// swing returns the largest difference that a step explains in the mean of some days. The mean of less than a week
// swings more, but only up to a gross difference.
func swing(step, days, gross float64) float64 {
	limit := minSteps * step
	limitOfFewPosts := limit * math.Sqrt(DaysPerWeek/days)
	return max(limit, min(limitOfFewPosts, gross))
}

// endsNearTarget reports whether the week's last days are nearer to the target than to the whole week. A new target
// then describes a shift within the week, and the days before that shift must not count against it.
func (w *Week) endsNearTarget(present Series, difference float64) bool {
	target := present.Share() - difference
	for i, first := range present {
		latest := present[i:]
		isRepresentative := first.Day <= w.CompleteDay && latest.items() >= minLatestItems*present.items()
		if isRepresentative && math.Abs(latest.Share()-target) < math.Abs(difference)/2 {
			return true
		}
	}
	return false
}

func (w *Week) factorDiffers(s *space.Space, f *space.FactorDrift) bool {
	var differences []float64
	for l, shares := range w.LevelSeries(s, f.Factor) {
		difference := f.Levels[l].Observed - f.Levels[l].Target
		if w.exceedsSwings(shares, difference) {
			differences = append(differences, difference)
		}
	}
	return AreLarge(differences)
}

// AreLarge reports whether the differences of some levels of a factor matter, alone or together.
func AreLarge(differences []float64) bool {
	var gained, lost float64
	for _, difference := range differences {
		if math.Abs(difference) > minDifference {
			return true
		}
		gained += max(0, difference)
		lost += max(0, -difference)
	}
	return max(gained, lost) > minJointDifference
}

// LevelSeries returns the daily shares of each level of a factor.
func (w *Week) LevelSeries(s *space.Space, factor int) []Series {
	f := &s.Factors[factor]
	all := make([]Series, len(f.Levels))
	levelOf := map[string]int{} // Held takes linear time
	for _, day := range lists.SortedKeys(w.Days) {
		counts := make([]float64, len(f.Levels))
		for _, v := range w.Days[day].Values {
			if v.Factor != factor {
				continue
			}
			if _, isKnown := levelOf[v.Value]; !isKnown {
				levelOf[v.Value] = f.Held(v.Value)
			}
			if l := levelOf[v.Value]; l >= 0 {
				counts[l] += v.Things
			}
		}

		if items := lists.Sum(counts); items > 0 {
			for l, count := range counts {
				all[l] = append(all[l], Point{day, count / items, items})
			}
		}
	}
	return all
}

// keepUnexpected tests a factor again as if its expected levels had exactly their target shares. It then has drifted
// only by new values, or by levels whose target is 0.
func keepUnexpected(s *space.Space, f *space.FactorDrift) error {
	var values []space.Sighting
	withLevel := f.Things
	for _, v := range f.New {
		values = append(values, space.Sighting{Factor: f.Factor, Value: v.Value, Things: v.Things})
		withLevel -= v.Things
	}
	for l, level := range f.Levels {
		share := level.Target
		if share == 0 {
			share = level.Observed
		}
		name := s.Factors[f.Factor].Levels[l].Name
		values = append(values, space.Sighting{Factor: f.Factor, Value: name, Things: share * withLevel})
	}

	again, err := s.Drift(values)
	if err != nil {
		return err
	}
	f.Drifted = again.Factors[0].Drifted
	f.OnlyNew = again.Factors[0].OnlyNew
	return nil
}

// pairDiffers follows each cell's excess over the product of its levels' shares, which hardly swings with those shares.
func (w *Week) pairDiffers(pair *space.PairDrift) bool {
	excesses := map[[2]int]Series{}
	for _, day := range lists.SortedKeys(w.Days) {
		cells := map[[2]int]float64{}
		rows := map[int]float64{}
		columns := map[int]float64{}
		items := 0.0
		for _, v := range w.Days[day].Pairs {
			if v.Factors == pair.Factors {
				cells[v.Levels] += v.Things
				rows[v.Levels[0]] += v.Things
				columns[v.Levels[1]] += v.Things
				items += v.Things
			}
		}
		if items == 0 {
			continue
		}

		for _, c := range pair.Cells {
			independent := rows[c.Levels[0]] * columns[c.Levels[1]] / items
			excesses[c.Levels] = append(excesses[c.Levels], Point{day, (cells[c.Levels] - independent) / items, items})
		}
	}

	return slices.ContainsFunc(pair.Cells, func(c space.PairCell) bool {
		return w.combinationDiffers(excesses[c.Levels], c.Observed, c.Explained)
	})
}

func (w *Week) sliceDiffers(slice *space.SliceDrift) bool {
	var shares Series
	for _, day := range lists.SortedKeys(w.Days) {
		for _, v := range w.Days[day].Slices {
			if v.Slice.Equal(slice.Slice) && v.Seen.Of > 0 {
				shares = append(shares, Point{day, v.Seen.Share(), v.Seen.Of})
			}
		}
	}
	return w.combinationDiffers(shares, slice.Observed, slice.Target)
}

// combinationDiffers judges a combination of levels. Most are rare, so a change by half is large enough.
func (w *Week) combinationDiffers(shares Series, observed, expected float64) bool {
	difference := observed - expected
	return math.Abs(difference) > min(minDifference, expected/2) && w.exceedsSwings(shares, difference)
}
