package monitoring

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

// simulatedCamera describes simulated images with six measures.
type simulatedCamera struct {
	images int
	// spread is the standard deviation of a measure within a day, and swing that of a day's effect on it.
	spread, swing float64
}

// On the usual days of this camera, the share of a third swings by 20 %.
var usualCamera = simulatedCamera{images: 100, spread: .5, swing: .09}

// movedImages gives the moves of the first two measures on some days.
func movedImages(days int, first, second float64) [][2]float64 {
	return slices.Repeat([][2]float64{{first, second}}, days)
}

func (c simulatedCamera) days(seed int, moves ...[][2]float64) (days []imageMeasures) {
	const correlation = .3 // of a day's effect with that of the day before
	rng := rand.New(rand.NewPCG(uint64(seed), 2))
	effects := lists.Tabulate(6, func(int) float64 { return rng.NormFloat64() })
	for _, move := range slices.Concat(moves...) {
		var day imageMeasures
		for m := range effects {
			effects[m] = correlation*effects[m] + math.Sqrt(1-correlation*correlation)*rng.NormFloat64()
			centre := c.swing * effects[m]
			if m < len(move) {
				centre += move[m]
			}
			values := lists.Tabulate(c.images, func(int) float64 { return centre + c.spread*rng.NormFloat64() })
			day = append(day, values)
		}
		days = append(days, day)
	}
	return days
}

// foundDays returns the days, from 0, on which a change is found.
func foundDays(days []imageMeasures) (found []int) {
	var w imageWatch
	for i, day := range days {
		w.add(day)
		if slices.ContainsFunc(w.open, func(c imageChange) bool { return c.FoundDay == i }) {
			found = append(found, i)
		}
	}
	return found
}

func TestAChangeOfTheImagesLastsUntilTheyReturnOrItIsTheNorm(t *testing.T) {
	usual := func(days int) [][2]float64 { return movedImages(days, 0, 0) }
	dark := func(days int) [][2]float64 { return movedImages(days, -1.2, 0) }
	steady := simulatedCamera{images: 100, spread: .01}
	ownLight := simulatedCamera{images: 100, spread: .01, swing: .03}
	for _, c := range []struct {
		name   string
		camera simulatedCamera
		moves  [][2]float64
		// want has the first measure of each lasting change.
		want []int
	}{
		{"usual days", usualCamera, usual(20), nil},
		{"the third day is too early", usualCamera, slices.Concat(usual(2), dark(1)), nil},
		{"a gross change on the fourth day", usualCamera, slices.Concat(usual(3), dark(1)), []int{0}},
		{"it lasts for two weeks", usualCamera, slices.Concat(usual(3), dark(14)), []int{0}},
		{"then it is the norm", usualCamera, slices.Concat(usual(3), dark(15)), nil},
		{"one usual day is no return", usualCamera, slices.Concat(usual(3), dark(5), usual(1)), []int{0}},
		{"a return is no change", usualCamera, slices.Concat(usual(3), dark(9), usual(2)), nil},
		{"a change after a return", usualCamera, slices.Concat(usual(3), dark(9), usual(2), dark(1)), []int{0}},
		{"a second change", usualCamera, slices.Concat(usual(3), dark(5), movedImages(1, -1.2, 1.2)), []int{0, 1}},
		{"an invisible change", steady, slices.Concat(usual(9), movedImages(7, .05, 0)), nil},
		{"each day has its own light", ownLight, slices.Concat(usual(9), movedImages(1, -.7, 0)), []int{0}},
	} {
		got := lists.Map(imageChanges(c.camera.days(1, c.moves)), func(c imageChange) int { return c.Moves[0].Measure })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the measures %v have changed, want %v", c.name, got, c.want)
		}
	}
}

func TestFalseAlarmsAndDelayOfImages(t *testing.T) {
	long.Large(t)
	for _, c := range []struct {
		name           string
		camera         simulatedCamera
		days           int
		maxFalseAlarms float64
		maxDelay       int
	}{
		{"usual days", usualCamera, 365, .5, 4},
		{"the first month", usualCamera, 30, .5, 4},
		{"20 images a day", simulatedCamera{20, .5, .09}, 365, .5, 5},
		{"swings of 35 %", simulatedCamera{100, .5, .16}, 365, 2, 10},
		{"each day has its own light", simulatedCamera{100, .02, .05}, 365, 3, 3},
	} {
		const history = 35
		falseAlarms := 0.0
		var delays []int
		for run := range *driftRuns {
			seed := *driftFirstSeed + run
			falseAlarms += float64(len(foundDays(c.camera.days(seed, movedImages(c.days, 0, 0))))) / float64(*driftRuns)

			// With a spread of 0.5, this takes the darkest third from 33 % to 72 %.
			found := foundDays(c.camera.days(seed, movedImages(history, 0, 0), movedImages(imageNormDays, -.5, 0)))
			if day, isFound := lists.First(found, func(day int) bool { return day >= history }); isFound {
				delays = append(delays, day-history+1)
			}
		}
		if len(delays) < *driftRuns*3/4 {
			t.Fatalf("%s: the change is found in only %d runs", c.name, len(delays))
		}

		slices.Sort(delays)
		delay := delays[len(delays)/2]
		t.Logf("%s: %.2f false alarms in %d days; a change is found in %d runs, on day %d",
			c.name, falseAlarms, c.days, len(delays), delay)
		if falseAlarms > c.maxFalseAlarms || delay > c.maxDelay {
			t.Errorf("%s: the limits are %v false alarms and %d days", c.name, c.maxFalseAlarms, c.maxDelay)
		}
	}
}
