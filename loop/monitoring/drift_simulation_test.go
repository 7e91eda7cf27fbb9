package monitoring

import (
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/drifting"
	"hone/loop/space"
	"hone/tests/long"
)

var (
	driftRuns      = flag.Int("drift-runs", 4, "the number of simulated deployments of each kind")
	driftFirstSeed = flag.Int("drift-first-seed", 0, "the seed of the first of them")
)

// driftSimulation describes simulated observations of three factors, with 3, 2 and 10 levels.
type driftSimulation struct {
	name string
	// sources has the days between the posts of each source. Each observes that many rows a day.
	sources []int
	rows    float64
	// swing is the standard deviation of a day's effect on the logarithm of a share. lost is the share of lost posts.
	swing, lost float64
	// The rule runs for days, after a history without it.
	history, days int

	maxFalseAlarms float64
	maxDelay       int
}

func normalisedShares(weights []float64) []float64 {
	sum := lists.Sum(weights)
	return lists.Map(weights, func(w float64) float64 { return w / sum })
}

func driftTrueShares(jump float64) [][]float64 {
	classes := lists.Tabulate(10, func(l int) float64 { return 1 / float64(l+3) })
	return [][]float64{{.2 + jump, .25, .55 - jump}, {.75, .25}, normalisedShares(classes)}
}

// posts returns the values that are posted on each day. After the history, the first level gains jump.
func (d driftSimulation) posts(rng *rand.Rand, jump float64) [][]space.Sighting {
	const correlation = .3 // of a day's effect with that of the day before
	posts := make([][]space.Sighting, d.history+d.days)
	for source, every := range d.sources {
		var effects [3][10]float64
		var pending []space.Sighting
		for day := range posts {
			offset := .1 * (float64(source) - float64(len(d.sources)-1)/2) // the sources differ
			if day >= d.history {
				offset += jump
			}
			for f, shares := range driftTrueShares(offset) {
				for l := range shares {
					effects[f][l] = correlation*effects[f][l] + math.Sqrt(1-correlation*correlation)*rng.NormFloat64()
					shares[l] *= math.Exp(d.swing * effects[f][l])
				}
				for _, v := range driftValues(f, d.rows, normalisedShares(shares)...) {
					v.Things = max(0, math.Round(v.Things+math.Sqrt(v.Things)*rng.NormFloat64()))
					pending = append(pending, v)
				}
			}

			if (day+1)%every == 0 {
				if rng.Float64() >= d.lost {
					posts[day] = append(posts[day], pending...)
				}
				pending = nil
			}
		}
	}
	return posts
}

// alarms returns the days after the history, from 1, on which drift is reported. The target is at first the true one.
// Each alarm is followed by a retarget, and by a week without checks.
func (d driftSimulation) alarms(t *testing.T, seed int, jump float64) (days []int) {
	s := driftSpace(driftTrueShares(0)...)
	w := &drifting.Week{Days: map[int]drifting.Day{}, TargetDay: -drifting.HistoryDays}
	for day, values := range d.posts(rand.New(rand.NewPCG(uint64(seed), 1)), jump) {
		delete(w.Days, day-drifting.HistoryDays)
		if values == nil {
			continue
		}
		w.Days[day] = drifting.Day{Values: values}
		w.LastDay = day
		if day < d.history || day < w.TargetDay+drifting.DaysPerWeek {
			continue
		}

		found := driftFindings(t, s, w)
		if next, err := s.Retarget(&found.Drift); err == nil {
			s = next
			w.TargetDay = day
			days = append(days, day-d.history+1)
		}
	}
	return days
}

func TestFalseAlarmsAndDelayOfDrift(t *testing.T) {
	long.Large(t)
	daily := []int{1}
	weekly := []int{7}
	for _, d := range []driftSimulation{
		{"daily", daily, 1000, .2, 0, 70, 365, .5, 4},
		{"daily, 200 rows", daily, 200, .2, 0, 70, 365, .5, 4},
		{"daily, 5,000 rows", daily, 5000, .2, 0, 70, 365, .5, 4},
		{"daily, swings of 35 %", daily, 1000, .35, 0, 70, 365, 1, 6},
		{"daily, a third lost", daily, 1000, .2, .33, 70, 365, 1, 5},
		{"two daily sources and a weekly one", []int{1, 1, 7}, 1000, .2, 0, 70, 365, .5, 5},
		{"weekly", weekly, 1000, .2, 0, 70, 365, 1.5, 7},
		{"daily, days 4 to 30", daily, 1000, .2, 0, 3, 27, .5, 4},
		{"weekly, weeks 2 to 8", weekly, 1000, .2, 0, 7, 49, 1, 7},
	} {
		changed := d
		changed.days = 21
		falseAlarms := 0.0
		var delays []int
		for seed := *driftFirstSeed; seed < *driftFirstSeed+*driftRuns; seed++ {
			falseAlarms += float64(len(d.alarms(t, seed, 0))) / float64(*driftRuns)
			delays = append(delays, lists.Head(changed.alarms(t, seed, .3), 1)...)
		}
		if len(delays) < *driftRuns*9/10 {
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

// shifts returns the days after the history, from 1, on which a factor has shifted. A week without checks follows each.
func (d driftSimulation) shifts(seed int, jump float64) (days []int) {
	s := driftSpace(driftTrueShares(0)...)
	w := &drifting.Week{Days: map[int]drifting.Day{}}
	nextCheck := d.history
	for day, values := range d.posts(rand.New(rand.NewPCG(uint64(seed), 1)), jump) {
		delete(w.Days, day-drifting.HistoryDays)
		if values == nil {
			continue
		}
		w.Days[day] = drifting.Day{Values: values}
		w.LastDay = day

		for f := 0; f < len(s.Factors) && day >= nextCheck; f++ {
			if _, hasShifted := weeklyShifts(w, s, f); hasShifted {
				nextCheck = day + drifting.DaysPerWeek
				days = append(days, day-d.history+1)
			}
		}
	}
	return days
}

func TestFalseAlarmsAndDelayOfShifts(t *testing.T) {
	long.Large(t)
	daily := []int{1}
	for _, d := range []driftSimulation{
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
		for run := range *driftRuns {
			falseAlarms += float64(len(d.shifts(*driftFirstSeed+run, 0))) / float64(*driftRuns)
			delays = append(delays, lists.Head(changed.shifts(*driftFirstSeed+run, .3), 1)...)
		}
		if len(delays) < *driftRuns*3/4 {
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
