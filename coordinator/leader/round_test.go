package leader

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// quotaCampaign is a campaign with quota_by over a space with a class and a factor of two levels.
type quotaCampaign struct {
	// weights are proportional to the classes' target shares.
	weights      []float64
	samples      uint64
	rounds       int
	searchRounds int
	// unbalancedRounds is the number of rounds that a release without deficits decides.
	unbalancedRounds int
	pins             []space.Override
	canary           bool
	constraints      []space.Constraint
}

// counts decides all rounds, and returns the number of samples of each class in the final dataset.
func (q quotaCampaign) counts(t *testing.T) []float64 {
	t.Helper()
	class := loop.Factor{Name: "class", Kind: space.Categorical}
	for i, weight := range q.weights {
		class.Levels = append(class.Levels, loop.Level{Name: fmt.Sprint(i), Target: weight / lists.Sum(q.weights)})
	}
	light := loop.Factor{Name: "light", Kind: space.Categorical}
	light.Levels = []loop.Level{{Name: "day", Target: .5}, {Name: "night", Target: .5}}
	s := &loop.Space{Name: "s", Factors: []loop.Factor{class, light}, Constraints: q.constraints}

	const perSearchRound = 37
	searchSamples := uint64(perSearchRound * q.searchRounds)
	c := &loop.Campaign{
		Name:          "c",
		QuotaBy:       "class",
		TiltBy:        "likeness",
		Samples:       q.samples + searchSamples,
		Rounds:        q.rounds + q.searchRounds,
		SearchSamples: searchSamples,
		SearchRounds:  q.searchRounds,
	}
	policy := decide.DefaultPolicy()
	policy.Name = "default"
	arms := decide.Arms{Stable: &policy}
	if q.canary {
		arms.Canary = &policy
		arms.Share = 300_000
	}

	counts := make([]float64, len(q.weights))
	var previous *loop.Round
	planner := NewPlanner(c, s, time.Time{})
	for number := 1; number <= c.Rounds; number++ {
		budget := planner.Next()
		if number <= q.unbalancedRounds { // as an early release decided them
			budget.Deficits = nil
		}
		budget.Pins = q.pins
		round, err := arms.Decide(s, previous, nil, budget, 1)
		if err != nil {
			t.Fatal(err)
		}

		previous = &round
		planner = planner.After(&round, budget)
		for _, part := range round.Components {
			if number > q.searchRounds {
				counts[part.By.Level] += float64(part.Quota)
			}
		}
	}
	return counts
}

// C6: each class gets its share of the campaign, rounded up or down.
func TestQuotasAreExactOverACampaign(t *testing.T) {
	equal := slices.Repeat([]float64{1}, 100)
	skewed := append([]float64{40, 40}, slices.Repeat([]float64{1}, 20)...)
	night := []space.Override{{Slice: map[string]string{"light": "night"}, Share: .13, Author: "ann", Reason: "test"}}
	firstOnlyByDay := []space.Constraint{{When: []space.LevelSet{
		{Factor: 0, Levels: []int{0}},
		{Factor: 1, Levels: []int{1}},
	}}}

	for name, c := range map[string]struct {
		quotaCampaign
		// want is proportional to the expected counts, if they do not follow the weights.
		want []float64
	}{
		"rounds smaller than the classes": {quotaCampaign{weights: equal, samples: 400, rounds: 7}, nil},
		"unequal shares":                  {quotaCampaign{weights: skewed, samples: 300, rounds: 8}, nil},
		"rounds of one sample":            {quotaCampaign{weights: skewed, samples: 50, rounds: 50}, nil},
		"a search": {
			quotaCampaign{weights: equal, samples: 200, rounds: 3, searchRounds: 4}, nil,
		},
		"a pinned slice": {quotaCampaign{weights: skewed, samples: 300, rounds: 8, pins: night}, nil},
		"a canary and a pinned slice": {
			quotaCampaign{weights: equal, samples: 400, rounds: 7, pins: night, canary: true}, nil,
		},
		"begun by an earlier release": {
			quotaCampaign{weights: equal, samples: 400, rounds: 7, unbalancedRounds: 3}, nil,
		},
		"a constraint halves a class": {
			quotaCampaign{weights: equal[:11], samples: 42, rounds: 9, constraints: firstOnlyByDay},
			append([]float64{.5}, equal[:10]...),
		},
	} {
		t.Run(name, func(t *testing.T) {
			want := c.want
			if want == nil {
				want = c.weights
			}

			for class, count := range c.counts(t) {
				due := float64(c.samples) * want[class] / lists.Sum(want)
				if math.Abs(count-due) > .999 {
					t.Errorf("class %d has %g samples, want %g", class, count, due)
				}
			}
		})
	}
}

// C6: the requests of a make list do not all give their remainders to the same classes.
func TestQuotasAreExactOverAMakeList(t *testing.T) {
	class := loop.Factor{Name: "class", Kind: space.Categorical}
	for i := range 10 {
		class.Levels = append(class.Levels, loop.Level{Name: fmt.Sprint(i), Target: .1})
	}
	s := &loop.Space{Name: "s", Factors: []loop.Factor{class}}
	c := &loop.Campaign{Name: "c", QuotaBy: "class", Rounds: 1, Make: []space.Request{{Count: 3}, {Count: 3}, {Count: 4}}}

	budget := NewPlanner(c, s, time.Time{}).Next()
	round, err := decide.Decide(s, nil, nil, nil, budget, 1)
	if err != nil {
		t.Fatal(err)
	}

	counts := make([]uint64, len(class.Levels))
	for _, part := range round.Components {
		counts[part.By.Level] += part.Quota
	}
	if slices.Max(counts) != 1 {
		t.Errorf("the classes have %v samples, want 1 each", counts)
	}
}
