package monitoring

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hone/internal/lists"
	"hone/loop/drifting"
	"hone/loop/space"
)

// driftSpace returns a space with a factor for each list of shares. Levels are named l0, l1 and so on.
func driftSpace(shares ...[]float64) *space.Space {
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

func driftValues(factor int, items float64, shares ...float64) (values []space.Sighting) {
	for l, share := range shares {
		values = append(values, space.Sighting{Factor: factor, Value: "l" + strconv.Itoa(l), Things: items * share})
	}
	return values
}

// driftFindings tests the factors in the last seven days, and applies the rule of weeks.
func driftFindings(t *testing.T, s *space.Space, w *drifting.Week) drifting.Findings {
	t.Helper()
	var present []space.Sighting
	for day := w.LastDay - 6; day <= w.LastDay; day++ {
		present = append(present, w.Days[day].Values...)
	}
	drift, err := s.Drift(present)
	if err != nil {
		t.Fatal(err)
	}

	found := drifting.Findings{Drift: drift}
	if err := w.Confirm(s, &found); err != nil {
		t.Fatal(err)
	}
	return found
}

// driftWeek returns a history of one factor with two levels, of which the first has one of the shares on each day.
func driftWeek(items float64, shares []float64) *drifting.Week {
	w := &drifting.Week{LastDay: 1000, Days: map[int]drifting.Day{}}
	for _, share := range shares {
		w.LastDay++
		w.Days[w.LastDay] = drifting.Day{Values: driftValues(0, items, share, 1-share)}
	}
	return w
}

func repeatShares(days int, share float64) []float64 { return slices.Repeat([]float64{share}, days) }

func TestAShiftIsADifferenceFromTheWeekBefore(t *testing.T) {
	for _, c := range []struct {
		name   string
		items  float64
		shares []float64
		want   bool
	}{
		{"a stable share far from the target", 1000, repeatShares(14, .5), false},
		{"a new share", 1000, slices.Concat(repeatShares(14, .2), repeatShares(3, .5)), true},
		{"a shift two weeks ago", 1000, slices.Concat(repeatShares(14, .2), repeatShares(14, .5)), false},
		{"a return to the target", 1000, slices.Concat(repeatShares(14, .5), repeatShares(3, .2)), true},
		{"a difference among few items", 5, slices.Concat(repeatShares(14, .2), repeatShares(7, .4)), false},
	} {
		w := driftWeek(c.items, c.shares)
		if _, got := weeklyShifts(w, driftSpace([]float64{.2, .8}), 0); got != c.want {
			t.Errorf("%s: shifted is %v", c.name, got)
		}
	}
}

func TestADriftAlertLastsBelowTheThresholdThatRaisedIt(t *testing.T) {
	factor := space.Factor{Name: "light", Levels: []space.Level{{Name: "low"}, {Name: "high"}}}
	s := &space.Space{Name: "street", Factors: []space.Factor{factor}}
	d := &DriftingSpace{Space: s}

	var open []Alert
	for i, day := range []struct {
		name       string
		low        float64
		hasDrifted bool
		least      float64
		// want has the day on which each open alert was raised.
		want []int64
	}{
		{"a first day that differs by ten points", .3, true, leastDrift(nil, 24*time.Hour), nil},
		{"a difference within the swings", .3, false, minDrift, nil},
		{"drift", .26, true, minDrift, []int64{2}},
		{"a slightly smaller difference", .24, false, minDrift, []int64{2}},
		{"drift in the other direction", .1, true, minDrift, []int64{4}},
		{"a return", .19, false, minDrift, nil},
	} {
		levels := []drifting.Shift{{From: .2, To: day.low}, {From: .8, To: 1 - day.low}}
		differences := comparedShares{levels: levels, hasDrifted: day.hasDrifted}.differences(d.Space, 0, day.least)
		open = d.alerts(differences, open, time.UnixMicro(int64(i)))

		if got := lists.Map(open, func(a Alert) int64 { return a.Since }); !slices.Equal(got, day.want) {
			t.Errorf("%s: the alerts are from the days %v, want %v", day.name, got, day.want)
		}
	}
}

func TestAPairRaisesAnAlertOnlyIfItsFactorsHaveNotDrifted(t *testing.T) {
	levels := []space.Level{{Name: "no"}, {Name: "yes"}}
	s := &space.Space{Factors: []space.Factor{{Name: "rain", Levels: levels}, {Name: "night", Levels: levels}}}
	cells := []space.PairCell{{Observed: .4, Explained: .25}}
	pair := space.PairDrift{Factors: [2]int{0, 1}, Drifted: true, Cells: cells}

	for _, hasDrifted := range []bool{false, true} {
		found := &drifting.Findings{Pairs: []space.PairDrift{pair}}
		found.Factors = []space.FactorDrift{{Factor: 1, Drifted: hasDrifted}}
		if got := pairDifferences(s, found, minDrift); got[0].raises == hasDrifted {
			t.Errorf("a factor has drifted: %v; the differences are %+v", hasDrifted, got)
		}
	}
}

func TestAFurtherOrdinaryDayChangesNoDriftAlertOfThePast(t *testing.T) {
	const seasonStart, seasonEnd = 40, 70
	s := driftSpace([]float64{.2, .8})
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 3))
		shares := slices.Concat(
			repeatShares(seasonStart, .2), repeatShares(seasonEnd-seasonStart, .6), repeatShares(60, .2))
		var open, raised []Alert
		for day := range shares {
			shares[day] += .02 * rng.NormFloat64()
			w := driftWeek(1000, shares[max(0, day+1-drifting.HistoryDays):day+1])
			observed := &DriftObservations{Findings: driftFindings(t, s, w), Week: w}
			open = DriftAlerts(&DriftingSpace{Space: s, Observed: observed}, open, time.UnixMicro(int64(day)))
			for _, a := range open {
				raised = lists.AppendUnique(raised, Alert{Key: a.Key, Since: a.Since})
			}

			isInSeason := day >= seasonStart+2 && day < seasonEnd
			isOrdinary := day < seasonStart || day >= seasonEnd+drifting.DaysPerWeek
			if (isInSeason && len(open) == 0) || (isOrdinary && len(open) > 0) {
				t.Fatalf("seed %d, day %d: the open alerts are %+v", seed, day, open)
			}
		}

		const storedKey = "d1c38d68" // of a rise of f0=l0
		if len(raised) != 1 || raised[0].Key != storedKey {
			t.Errorf("seed %d: one season has raised %+v", seed, raised)
		}
	}
}

func TestARetiredLevelIsLackingOnlyInLaterObservations(t *testing.T) {
	before := driftSpace([]float64{.4, .4, .2})
	for name, after := range map[string]*space.Space{
		"without a share": driftSpace([]float64{.5, .5, 0}),
		"removed":         driftSpace([]float64{.5, .5}),
	} {
		summary := func(earlier, later []space.Sighting) string {
			drift, err := after.Drift(slices.Concat(earlier, later))
			if err != nil {
				t.Fatal(err)
			}
			observed := &DriftObservations{ByVersion: []DriftPosts{{before, earlier}, {after, later}}}
			observed.Drift = drift
			found := DriftAlerts(&DriftingSpace{Space: after, Observed: observed}, nil, time.UnixMicro(1))
			return strings.Join(lists.Map(found, func(a Alert) string { return a.Summary }), " ")
		}

		withLevel := driftValues(0, 1000, .4, .4, .2)
		if got := summary(withLevel, driftValues(0, 1000, .5, .5)); got != "" {
			t.Errorf("%s: earlier observations raise %q", name, got)
		}
		if got := summary(withLevel, withLevel); !strings.Contains(got, "f0=l2 in 10.0%") {
			t.Errorf("%s: later observations raise %q", name, got)
		}
		if got := summary(driftValues(0, 1000, .4, .4, .1, .1), nil); !strings.Contains(got, ": f0=l3 in 10.0%") {
			t.Errorf("%s: a value that never had a level raises %q", name, got)
		}
	}
}
