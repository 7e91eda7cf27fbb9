package comparison

import (
	"context"
	"math"
	"math/rand/v2"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/loop/statistics"
)

// simulate evaluates both sides' models on groups of three examples. A group's difficulty is common to all models. A
// model's failure rate deviates from its side's by up to spread; the true gain is 0.05.
func simulate(random *rand.Rand, groups, seeds int, spread float64) (d statistics.Difference) {
	var rates [2][]float64
	for side := range rates {
		d.Runs[side] = make([]statistics.Count, seeds)
		for range seeds {
			rates[side] = append(rates[side], .3-.05*float64(side)+spread*(random.Float64()-random.Float64()))
		}
	}
	for range groups {
		var group [4]float64
		difficulty := [3]float64{random.Float64()}
		difficulty[1], difficulty[2] = difficulty[0], random.Float64()
		for _, hard := range difficulty {
			for side := range rates {
				for seed, rate := range rates[side] {
					draw, failed := hard, 0.0
					if random.IntN(5) == 0 {
						draw = random.Float64()
					}
					if draw < rate {
						failed = 1
					}
					group[2*side] += 1 / float64(seeds)
					group[2*side+1] += failed / float64(seeds)
					d.Runs[side][seed].N++
					d.Runs[side][seed].K += failed
				}
			}
		}
		for i := range group {
			for j := range group {
				d.Products[i][j] += group[i] * group[j]
			}
		}
		for side := range rates {
			d.Groups[side]++
			d.N[side] += group[2*side]
			d.K[side] += group[2*side+1]
		}
	}
	return d
}

// With one seed the interval covers the sampling of examples, and with several also the training seeds.
func TestCoverage(t *testing.T) {
	for _, c := range []struct {
		groups, seeds       int
		spread, least, most float64
	}{
		{20, 1, 0, .935, .99}, {200, 1, 0, .935, .97},
		{200, 1, .1, 0, .8}, // one seed cannot show how much seeds vary, which is why Scope says so
		{200, 2, .1, .935, .995}, {200, 3, .1, .935, .99}, {200, 5, .1, .935, .98}, {30, 5, .02, .935, 1}, {100, 3, 0, .935, 1},
	} {
		const trials = 1000
		random, covered := rand.New(rand.NewPCG(1, 2)), 0.0
		for range trials {
			if _, interval := gain(simulate(random, c.groups, c.seeds, c.spread), true); interval[0] <= .05 && .05 <= interval[1] {
				covered += 1. / trials
			}
		}
		if t.Logf("%+v: %.3f", c, covered); covered < c.least || covered > c.most+1e-9 {
			t.Errorf("%+v: the interval covers the gain in %.1f%% of the trials", c, 100*covered)
		}
	}
}

func TestSentence(t *testing.T) {
	for want, r := range map[string]Result{
		"Hone 84.4 %, uniform 76.3 %: +8.1 points (95 % interval 6.2 to 10.0) on 897 held-out examples":                 {Accuracy: .844, Control: .763, Gain: .081, Interval: [2]float64{.062, .1}, Examples: 897, HeldOut: true},
		"Hone 50.0 %, uniform 50.0 %: +0.0 points (95 % interval -1.0 to 0.0) on 20,000 examples that are not held out": {Accuracy: .5, Control: .5, Gain: -.0001, Interval: [2]float64{-.01, math.Copysign(0, -1)}, Examples: 20000},
	} {
		if got := r.Sentence("Hone", "uniform"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// Examples beyond what one query can count are counted in several, each of which takes other groups.
func TestManyExamples(t *testing.T) {
	asked := map[string]bool{}
	r := Request{Sides: [2][]Model{{{Version: "1"}}, {{Version: "2"}}}, Source: Source{Space: &loop.Space{}, Query: func(_ context.Context, query string, _ uint64) (api.Table, error) {
		asked[query] = true
		return api.Table{Rows: [][]any{{0, 1, 200, 0, 100, 200, 30, 100, 200, 10, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 200, 30, 200, 10}}}, nil
	}}}
	counts, err := r.count(t.Context(), &Set{Name: "test", rows: 3 * partitionRows})
	if err != nil {
		t.Fatal(err)
	}
	if s := counts[0].Target; len(asked) != 4 || s.examples != 800 || s.Groups[0] != 400 || s.K[0] != 120 || s.Runs[1][0].K != 40 || s.Products[3][0] != 20 {
		t.Errorf("%d different queries counted %+v", len(asked), s)
	}
}
