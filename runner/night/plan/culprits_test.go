package plan_test

import (
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/runner/night/plan"
)

func TestHalvingFindsThePhotographsOnWhichACommandFails(t *testing.T) {
	const maxCalls = 40
	all := plan.Log(lists.Tabulate(500, func(i int) *plan.Photograph { return &plan.Photograph{Side: i} }))
	for name, test := range map[string]struct {
		isBad       func(i int) bool
		least, most int
	}{
		"the first":                 {func(i int) bool { return i == 0 }, 1, 1},
		"two":                       {func(i int) bool { return i == 7 || i == 400 }, 2, 2},
		"too many to search":        {func(i int) bool { return i%100 == 50 }, 5, 100},
		"all, as a broken model":    {func(int) bool { return true }, 0, 0},
		"none, as once a full disk": {func(int) bool { return false }, 0, 0},
	} {
		calls := 0
		hasBad := func(some plan.Log) bool {
			calls++
			return slices.ContainsFunc(some, func(p *plan.Photograph) bool { return test.isBad(p.Side) })
		}

		found := plan.Culprits(all, maxCalls, hasBad)

		if len(found) < test.least || len(found) > test.most || calls > maxCalls+2 {
			t.Errorf("%s: %d calls have found %d photographs", name, calls, len(found))
		}
		if len(found) > 0 && hasBad(slices.DeleteFunc(slices.Clone(all), func(p *plan.Photograph) bool { return slices.Contains(found, p) })) {
			t.Errorf("%s: the command still fails without them", name)
		}
	}
}
