package drifting

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

func TestAShiftIsADifferenceFromTheWeekBefore(t *testing.T) {
	for _, c := range []struct {
		name   string
		items  float64
		shares []float64
		want   bool
	}{
		{"a stable share far from the target", 1000, repeat(14, .5), false},
		{"a new share", 1000, slices.Concat(repeat(14, .2), repeat(3, .5)), true},
		{"a share that has been stable for two weeks", 1000, slices.Concat(repeat(14, .2), repeat(14, .5)), false},
		{"a return to the target", 1000, slices.Concat(repeat(14, .5), repeat(3, .2)), true},
		{"a difference among few items", 5, slices.Concat(repeat(14, .2), repeat(7, .4)), false},
	} {
		w := weekOf(1, c.shares, func(share float64) Day { return Day{Values: valuesOf(0, c.items, share, 1-share)} })
		if _, got := w.Shifts(spaceOf([]float64{.2, .8}), 0); got != c.want {
			t.Errorf("%s: shifted is %v", c.name, got)
		}
	}
}

// shifts returns the days after the history, from 1, on which a factor has shifted. A week without checks follows each.
func (d deployment) shifts(seed int, jump float64) (days []int) {
	s := spaceOf(trueShares(0)...)
	w := &Week{Days: map[int]Day{}}
	nextCheck := d.history
	for day, values := range d.posts(rand.New(rand.NewPCG(uint64(seed), 1)), jump) {
		delete(w.Days, day-HistoryDays)
		if values == nil {
			continue
		}
		w.Days[day] = Day{Values: values}
		w.LastDay = day

		for f := 0; f < len(s.Factors) && day >= nextCheck; f++ {
			if _, hasShifted := w.Shifts(s, f); hasShifted {
				nextCheck = day + daysPerWeek
				days = append(days, day-d.history+1)
			}
		}
	}
	return days
}

func TestFalseAlarmsAndDelayOfShifts(t *testing.T) {
	long.Medium(t)
	daily := []int{1}
	for _, d := range []deployment{
		{"daily", daily, 1000, .2, 0, 70, 365, .5, 5},
		{"daily, 200 rows", daily, 200, .2, 0, 70, 365, .5, 6},
		{"daily, swings of 35 %", daily, 1000, .35, 0, 70, 365, 2, 7},
		{"weekly", []int{7}, 1000, .2, 0, 70, 365, 1, 7},
		{"daily, days 8 to 30", daily, 1000, .2, 0, 7, 23, .5, 6},
	} {
		changed := d
		changed.days = 14
		falseAlarms := 0.0
		var delays []int
		for run := range *runs {
			falseAlarms += float64(len(d.shifts(*firstSeed+run, 0))) / float64(*runs)
			delays = append(delays, lists.Head(changed.shifts(*firstSeed+run, .3), 1)...)
		}
		if len(delays) < *runs*3/4 {
			t.Fatalf("%s: the jump is found in only %d runs", d.name, len(delays))
		}

		slices.Sort(delays)
		delay := delays[len(delays)/2]
		t.Logf("%s: %.2f false alarms in %d days; a jump is found in %d runs, on day %d",
			d.name, falseAlarms, d.days, len(delays), delay)
		if falseAlarms > d.maxFalseAlarms || delay > d.maxDelay {
			t.Errorf("%s: the limits are %v false alarms and %d days", d.name, d.maxFalseAlarms, d.maxDelay)
		}
	}
}
