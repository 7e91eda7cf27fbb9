package monitoring

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

// truth is what has changed in a simulated deployment.
type truth struct {
	name string
	// factor multiplies the failure rate in the slice. darkShare is 0.2 on usual nights.
	slice             Slice
	factor, darkShare float64
}

var onMetal = Level{"background", "metal"}

// night returns the results on five classes. Dark examples fail four times as often, and are mostly on metal.
func (c *truth) night(w *world) (r Results) {
	swings := w.swings("rate", 6, w.rates)
	lights := w.sharesOf("light", []float64{c.darkShare, 1 - c.darkShare})
	for cell := range 20 {
		class, light, background := cell%5, cell/5%2, cell/10
		levels := Slice{{"label", fmt.Sprint(class)}, Slice{inDark, byDay}[light], Slice{onMetal, {"background", "plain"}}[background]}
		rate := []float64{.1, .025}[light] * swings[class] * swings[5]
		if !slices.ContainsFunc(c.slice, func(l Level) bool { return !slices.Contains(levels, l) }) {
			rate *= c.factor
		}
		share := lights[light] * [2][2]float64{{.7, .3}, {.15, .85}}[light][background] / 5
		r.addCell(w.count(w.rows*share, min(1, rate)), levels...)
	}
	return r
}

// untrue returns the statement of an alert that contradicts the truth, or "".
func (c *truth) untrue(a *ModelAlert) string {
	focus := a.Examples.Slice
	isWithinChange := !slices.ContainsFunc(c.slice, func(l Level) bool { return !slices.Contains(focus, l) })
	isLevelOfChange := len(focus) == 1 && slices.Contains(c.slice, focus[0])
	switch {
	case len(focus) > 0 && (len(c.slice) == 0 || !(isWithinChange || isLevelOfChange)):
		return "slice"
	case strings.Contains(a.Summary, "has become harder") && c.darkShare == .2:
		return "mixture"
	case strings.Contains(a.Summary, "That explains") && c.factor > 1:
		return "only the mixture"
	case strings.Contains(a.Summary, "had recovered"):
		return "recovery"
	}
	return ""
}

// The figures of bench/SIMULATIONS.md are this test's log.
func TestTheSentencesAgreeWithTheSimulatedTruth(t *testing.T) {
	long.Medium(t)
	usual := truth{factor: 1, darkShare: .2}
	for _, c := range []truth{
		{"everything", nil, 2.5, .2},
		{"a class", Slice{{"label", "3"}}, 5, .2},
		{"a level", Slice{onMetal}, 4, .2},
		{"a level, in a darker mixture", Slice{onMetal}, 4, .8},
		{"a pair", Slice{{"label", "3"}, inDark}, 6, .2},
		{"only the mixture", nil, 1, .9},
		{"everything, in a darker mixture", nil, 2.5, .6},
	} {
		var alerts, named int
		var untrue []string
		for seed := range *runs {
			w := newWorld(usualDays, 1000, seed)
			before := lists.Tabulate(30, func(int) Results { return usual.night(w) })
			after := lists.Tabulate(7, func(int) Results { return c.night(w) })

			// An alert is read on the night on which it is raised, and after a week.
			for _, latest := range alertsOf(deployed(before, after)) {
				raised := alertsOf(deployed(slices.Concat(before, after)[:latest.found+1]))
				for _, a := range []ModelAlert{raised[len(raised)-1], latest} {
					wantTrueFigures(t, &a)
					if statement := c.untrue(&a); statement != "" {
						untrue = append(untrue, statement)
					}
				}
				alerts++
				if latest.Examples.Slice.String() == c.slice.String() {
					named++
				}
			}
		}

		t.Logf("%s: %d alerts, %d name exactly the changed slice; untrue statements: %q", c.name, alerts, named, untrue)
		tolerated := int(math.Ceil(.25 * float64(*runs)))
		if named < *runs-tolerated || alerts > *runs+tolerated || len(untrue) > tolerated {
			t.Errorf("%s: too many alerts are missing, repeated or untrue", c.name)
		}
	}
}
