package spaces

import (
	"slices"
	"testing"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/drifting"
)

func TestADriftAlertLastsBelowTheThresholdThatRaisedIt(t *testing.T) {
	factor := loop.Factor{Name: "light", Levels: []loop.Level{{Name: "low"}, {Name: "high"}}}
	space := &loop.Space{Name: "street", Factors: []loop.Factor{factor}}
	d := &deployment{SpaceVersion: state.SpaceVersion{Space: space}}

	var open []state.Alert
	for i, day := range []struct {
		name       string
		low        float64
		hasDrifted bool
		least      float64
		// want has the day on which each open alert was raised.
		want []int64
	}{
		{"a first day that differs by ten points", .3, true, leastDifference(nil, microsPerDay), nil},
		{"a difference within the swings", .3, false, minDifference, nil},
		{"drift", .26, true, minDifference, []int64{2}},
		{"a slightly smaller difference", .24, false, minDifference, []int64{2}},
		{"drift in the other direction", .1, true, minDifference, []int64{4}},
		{"a return", .19, false, minDifference, nil},
	} {
		levels := []drifting.Shift{{From: .2, To: day.low}, {From: .8, To: 1 - day.low}}
		differences := comparedShares{levels: levels, hasDrifted: day.hasDrifted}.differences(d.Space, 0, day.least)
		open = d.alerts(differences, open, time.UnixMicro(int64(i)))

		if got := lists.Map(open, func(a state.Alert) int64 { return a.Since }); !slices.Equal(got, day.want) {
			t.Errorf("%s: the alerts are from the days %v, want %v", day.name, got, day.want)
		}
	}
}

func TestAPairRaisesAnAlertOnlyIfItsFactorsHaveNotDrifted(t *testing.T) {
	levels := []loop.Level{{Name: "no"}, {Name: "yes"}}
	space := &loop.Space{Factors: []loop.Factor{{Name: "rain", Levels: levels}, {Name: "night", Levels: levels}}}
	pair := loop.PairDrift{Factors: [2]int{0, 1}, Drifted: true, Cells: []loop.PairCell{{Observed: .4, Explained: .25}}}

	for _, hasDrifted := range []bool{false, true} {
		found := &drifting.Findings{Pairs: []loop.PairDrift{pair}}
		found.Factors = []loop.FactorDrift{{Factor: 1, Drifted: hasDrifted}}
		if got := pairDifferences(space, found, minDifference); got[0].raises == hasDrifted {
			t.Errorf("a factor has drifted: %v; the differences are %+v", hasDrifted, got)
		}
	}
}
