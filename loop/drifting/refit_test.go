package drifting

import (
	"math"
	"slices"
	"testing"

	"hone/loop/space"
)

func TestANewTargetHasTheSharesSinceTheLatestChange(t *testing.T) {
	swinging := repeat(4, .52, .43, .47, .44, .5, .46, .53, .56, .54)
	for name, c := range map[string]struct {
		shares       []float64
		target, want float64
		lateDays     int
	}{
		"a season ended three days ago": {shares: append(repeat(30, .6), .2, .2, .2), target: .6, want: .2},
		"the target never followed it":  {shares: append(repeat(30, .6), .2, .2, .2), target: .2, want: .2},
		"a season of four days":         {shares: append(repeat(30, .2), .6, .6, .6, .6, .2, .2), target: .2, want: .2},
		"two changes":                   {shares: append(repeat(30, .2), .8, .8, .8, .6, .6), target: .2, want: .6},
		"a change before the week":      {shares: slices.Concat(repeat(30, .2), repeat(9, .5)), target: .2, want: .5},
		"dark weekends":                 {shares: repeat(5, .2, .2, .2, .2, .2, .9, .9), target: .2, want: .4},
		"one unusual day":               {shares: append(repeat(30, .2), .9), target: .6, want: .3},
		"usual swings":                  {shares: swinging, target: .1, want: .5},
		"a source is late":              {shares: append(repeat(30, .2), .9, .9), target: .2, want: .4, lateDays: 2},
	} {
		s := spaceOf([]float64{c.target, 1 - c.target})
		w := weekOf(1, c.shares, func(p float64) Day { return Day{Values: valuesOf(0, 5000, p, 1-p)} })
		w.CompleteDay -= c.lateDays
		found := judge(t, s, w)

		fitted, _, err := w.Refit(s, &found)
		if err != nil {
			t.Fatal(err)
		}
		if f := fitted.Factors[0]; !f.Drifted || math.Abs(f.Levels[0].Next-c.want) > .005 {
			t.Errorf("%s: the factor is %+v, want a new share of %v", name, f, c.want)
		}
	}
}

func TestFactorsThatChangeTogetherStayIndependentInANewTarget(t *testing.T) {
	s := spaceOf([]float64{.2, .8}, []float64{.2, .8})
	w := weekOf(1, append(repeat(30, .2), .8, .8, .8), func(p float64) Day {
		d := Day{Values: slices.Concat(valuesOf(0, 5000, p, 1-p), valuesOf(1, 5000, p, 1-p))}
		for cell, share := range []float64{p * p, p * (1 - p), p * (1 - p), (1 - p) * (1 - p)} {
			levels := [2]int{cell / 2, cell % 2}
			d.Pairs = append(d.Pairs, space.PairSighting{Factors: [2]int{0, 1}, Levels: levels, Things: 5000 * share})
		}
		return d
	})
	found := judge(t, s, w)

	fitted, _, err := w.Refit(s, &found)
	if err != nil || !found.Pairs[0].Drifted || fitted.Pairs[0].Drifted {
		t.Errorf("the week has %+v, and the last days %+v: %v", found, fitted, err)
	}
}
