package integration

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"hone/analytics/verdicts"
	"hone/loop/aggregate"
	"hone/tests/long"
)

// totalRow returns a row with a reserved name. It escapes spaces, at which trial.seeds separates rows.
func totalRow(example, column string, value any) string {
	return strings.ReplaceAll(fmt.Sprintf(`"example":%q,%q:%v`, example, column, value), " ", `\u0020`)
}

// classRows returns a row function with each side's map of the classes c0, c1 and so on. Hone's varies with the seed.
func classRows(control, hone []float64) func(side, seed, i int) string {
	return func(side, seed, i int) string {
		values := [2][]float64{control, hone}[side]
		if i >= len(values) {
			return ""
		}
		return totalRow(aggregate.Class(fmt.Sprint("c", i)), "map", values[i]+.001*float64(side*(seed-1)))
	}
}

func TestVerdictOnMetricsOfClasses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	const wholeSet = "{metric: map, whole_set: true}"
	classes := classRows([]float64{.5, .5, .2}, []float64{.8, .9, .1})
	withTotal := func(side, seed, i int) string {
		if i == 199 {
			return totalRow(aggregate.WholeSet, "map", .4+float64(side)*(.299+.001*float64(seed)))
		}
		return classes(side, seed, i)
	}
	withExamples := func(side, seed, i int) string {
		return withTotal(side, seed, i) + " " + measuredRow(i, "map", .5-.25*float64(side))
	}

	for name, x := range map[string]struct {
		verdict    string
		row        func(side, seed, i int) string
		gain       float64
		examples   int64
		conclusion string
		text       string
	}{
		"mean":          {wholeSet, classes, .2, 0, "better", "label=c2, 0.1 against 0.2 (3 of 3 seeds)"},
		"total-first":   {wholeSet, withTotal, .3, 0, "better", "label=c1, 0.9 against 0.5"},
		"no-examples":   {"map", classes, .2, 0, "better", "an assumed error"},
		"with-examples": {"map", withExamples, -.25, 200, "worse", "Paired by example"},
		"worst":         {"{metric: map, worst_of: [label]}", withTotal, -.1, 0, "worse", "an assumed error"},
		"omitted-class": {wholeSet, classRows([]float64{.5, .2}, []float64{.8}), .3, 0, "undecided", "every class"},
	} {
		r, err := verdicts.Campaigns(c.ctx, c.client, c.seeds(name, x.verdict, x.row), "")
		if err == nil {
			err = r.Explain(c.ctx)
		}

		text := fmt.Sprint(r.Sentence("Hone", "control"), r.Scope(), r.Outlook(), r.Findings)
		hasFigures := math.Abs(r.Gain-x.gain) < 1e-6 && r.Examples == x.examples
		if err != nil || !hasFigures || r.Conclusion != x.conclusion || !strings.Contains(text, x.text) {
			t.Errorf("%s: got %s, %v; want %+v", name, text, err, x)
		}
	}

	c.refuse(c.seeds("by-light", "{metric: map, worst_of: [light]}", classes), "", "from the reported totals")
}

// countedRows returns a row function with each side's number of failures among its total.
func countedRows(failures, totals [2]int) func(side, seed, i int) string {
	return func(side, _, i int) string {
		if i >= totals[side] {
			return ""
		}
		return totalRow(aggregate.Counted("nut", i+1), "correct", i >= failures[side]) + `,"label":"nut"`
	}
}

func TestVerdictOnCountsIsUnpairedAndDoesNotNarrowWithSeeds(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	want := 1.96 * math.Sqrt((.5*.5+.45*.55)/200) // as pairs, the rows would give a third of this

	for name, verdict := range map[string]string{"accuracy": "correct", "worst": "{worst_of: [label]}"} {
		pairs := c.seeds(name, verdict, countedRows([2]int{100, 90}, [2]int{200, 200}))

		r, err := verdicts.Campaigns(c.ctx, c.client, pairs, "")

		margin := r.Interval[1] - r.Gain
		if err != nil || math.Abs(margin/want-1) > .3 || !strings.Contains(r.Scope(), "wider interval") {
			t.Errorf("%s: got %s. %s, %v; want a margin near %.3f", name, r.Figures("a", "b"), r.Scope(), err, want)
		}
	}

	page := c.loadPage("/models/accuracy.hone@1?vs=accuracy.control@1&wait=1")
	if strings.Contains(page, "result=fixed") || !strings.Contains(page, "Wrong 90") {
		t.Error("the model's page should list the wrong examples, and none as fixed")
	}
}

func TestVerdictTakesASmallerTotalForMissingOutcomes(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)

	for name, verdict := range map[string]string{"accuracy": "correct", "worst": "{worst_of: [label]}"} {
		pairs := c.seeds(name, verdict, countedRows([2]int{80, 0}, [2]int{200, 120}))

		r, err := verdicts.Campaigns(c.ctx, c.client, pairs, "")

		isWarned := strings.Contains(fmt.Sprint(r.Warnings), "different totals")
		if err != nil || r.Conclusion != verdicts.Undecided || math.Abs(r.Control-.6) > 1e-9 || !isWarned {
			t.Errorf("%s: got %s, %q, %v", name, r.Sentence("Hone", "control"), r.Warnings, err)
		}
	}
}
