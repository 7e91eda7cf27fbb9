package drifting

import (
	"slices"
	"strconv"
	"testing"

	"hone/loop/space"
)

// spaceOf returns a space with a factor for each list of shares. Levels are named l0, l1 and so on.
func spaceOf(shares ...[]float64) *space.Space {
	s := &space.Space{Name: "parts"}
	for f := range shares {
		factor := space.Factor{Name: "f" + strconv.Itoa(f), Kind: space.Categorical}
		for l, share := range shares[f] {
			factor.Levels = append(factor.Levels, space.Level{Name: "l" + strconv.Itoa(l), Target: share})
		}
		s.Factors = append(s.Factors, factor)
	}
	return s
}

func valuesOf(factor int, items float64, shares ...float64) (values []space.Sighting) {
	for l, share := range shares {
		values = append(values, space.Sighting{Factor: factor, Value: "l" + strconv.Itoa(l), Things: items * share})
	}
	return values
}

// weekOf returns a history with a post for each share, the given number of days apart.
func weekOf(every int, shares []float64, post func(share float64) Day) *Week {
	w := &Week{LastDay: 1000, Days: map[int]Day{}}
	for _, share := range shares {
		w.LastDay += every
		w.Days[w.LastDay] = post(share)
	}
	w.CompleteDay = w.LastDay
	return w
}

// judge tests the last seven days, and applies the rule.
func judge(t *testing.T, s *space.Space, w *Week) (found Findings) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	var present Day
	for day := w.LastDay - 6; day <= w.LastDay; day++ {
		present.Values = append(present.Values, w.Days[day].Values...)
		present.Pairs = append(present.Pairs, w.Days[day].Pairs...)
		present.Slices = append(present.Slices, w.Days[day].Slices...)
	}

	var err error
	found.Drift, err = s.Drift(present.Values)
	check(err)
	found.Pairs, err = s.DriftOfPairs(present.Pairs)
	check(err)
	found.Slices, err = s.DriftOfSlices(present.Slices)
	check(err)
	check(w.Confirm(s, &found))
	return found
}

func repeat(n int, shares ...float64) []float64 { return slices.Repeat(shares, n) }

func TestLevelDriftsBeyondItsSwings(t *testing.T) {
	for name, c := range map[string]struct {
		every                int
		shares               []float64
		isNewTarget, drifted bool
	}{
		"a jump after steady weeks":      {every: 7, shares: append(repeat(9, .2), .5), drifted: true},
		"a jump after swinging weeks":    {every: 7, shares: append(repeat(4, .16, .24), .5), drifted: true},
		"a jump in the second week":      {every: 7, shares: []float64{.2, .3}, drifted: true},
		"a jump after three swings":      {every: 7, shares: []float64{.24, .17, .24, .5}, drifted: true},
		"a jump two weeks ago":           {every: 7, shares: []float64{.2, .5, .5}, drifted: true},
		"a second jump":                  {every: 7, shares: []float64{.2, .2, .5, .5, .2, .2, .2, .3}, drifted: true},
		"a steep trend":                  {every: 7, shares: []float64{.2, .3, .4, .5}, drifted: true},
		"a jump after the first days":    {every: 1, shares: append(repeat(7, .2), repeat(21, .3)...), drifted: true},
		"a shift beside dark weekends":   {every: 1, shares: repeat(9, .2, .2, .2, .2, .2, .6, .6), drifted: true},
		"four points":                    {every: 7, shares: repeat(9, .24)},
		"a usual swing":                  {every: 7, shares: repeat(4, .13, .27)},
		"a swing in the first days":      {every: 1, shares: []float64{.3, .18, .33, .24}},
		"a jump that has ended":          {every: 7, shares: []float64{.5, .5, .5, .2}},
		"a target for the last two days": {every: 1, shares: append(repeat(30, .5), .21, .19), isNewTarget: true},
		"a wrong new target":             {every: 1, shares: repeat(30, .5), isNewTarget: true, drifted: true},
	} {
		w := weekOf(c.every, c.shares, func(p float64) Day { return Day{Values: valuesOf(0, 5000, p, 1-p)} })
		if c.isNewTarget {
			w.TargetDay = w.LastDay
		}
		if got := judge(t, spaceOf([]float64{.2, .8}), w).Factors[0].Drifted; got != c.drifted {
			t.Errorf("%s: drifted is %v", name, got)
		}
	}
}

func TestManySmallLevelsDriftTogether(t *testing.T) {
	w := weekOf(7, []float64{.01, .01, .018}, func(p float64) Day {
		return Day{Values: valuesOf(0, 5000, repeat(50, p, .02-p)...)}
	})
	if !judge(t, spaceOf(repeat(100, .01)), w).Factors[0].Drifted {
		t.Error("half of the levels have gained 40 points, but there is no drift")
	}
}

func TestNewValuesAreDriftBesideSwings(t *testing.T) {
	w := weekOf(7, repeat(4, .13, .27), func(p float64) Day { return Day{Values: valuesOf(0, 5000, p, .97-p, .03)} })
	if f := judge(t, spaceOf([]float64{.2, .8}), w).Factors[0]; !f.Drifted || !f.OnlyNew {
		t.Errorf("%+v", f)
	}
}

func TestCombinationsDriftBeyondTheirSwings(t *testing.T) {
	// Both factors keep their shares, while that of their first levels together varies around 4 %.
	post := func(both float64) (d Day) {
		for cell, share := range []float64{both, .2 - both, .2 - both, .6 + both} {
			d.Pairs = append(d.Pairs, space.PairSighting{
				Factors: [2]int{0, 1},
				Levels:  [2]int{cell / 2, cell % 2},
				Things:  5000 * share,
			})
		}
		seen := space.Presence{Count: 5000 * both, Of: 5000}
		d.Slices = []space.SliceSighting{{Slice: space.Slice{{Factor: 0}, {Factor: 1}}, Seen: seen}}
		return d
	}

	for drifted, shares := range map[bool][]float64{true: append(repeat(7, .04), .07), false: repeat(4, .01, .07)} {
		found := judge(t, spaceOf([]float64{.2, .8}, []float64{.2, .8}), weekOf(7, shares, post))
		if found.Pairs[0].Drifted != drifted || found.Slices[0].Drifted != drifted {
			t.Errorf("%v: %+v", shares, found)
		}
	}
}
