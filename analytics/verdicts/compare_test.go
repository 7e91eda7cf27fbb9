package verdicts

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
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

func newResult(seeds int) Result {
	return Result{Metric: accuracyMetric, Seeds: seeds, Sides: [2][]Model{make([]Model, seeds), slices.Repeat([]Model{{Campaign: "x.hone"}}, seeds)}}
}

// The interval covers both the sampling of examples and the variation between runs, whichever is the larger.
func TestCoverage(t *testing.T) {
	for _, c := range []struct {
		groups, seeds int
		spread        float64
	}{{200, 1, .1}, {200, 3, .1}, {200, 5, .1}, {30, 5, .02}, {100, 3, 0}} {
		const trials = 1000
		random := rand.New(rand.NewPCG(1, 2))
		missed := 0
		for range trials {
			r := newResult(c.seeds)
			r.summariseAccuracy(simulate(random, c.groups, c.seeds, c.spread), true)
			if r.Interval[0] > .05 || r.Interval[1] < .05 {
				missed++
			}
		}

		if missed > trials/20 {
			t.Errorf("%+v: the interval misses the gain in %d of %d trials", c, missed, trials)
		}
	}
}

// Examples beyond what one query can count are counted in several, each of which takes other groups.
func TestManyExamples(t *testing.T) {
	asked := map[string]bool{}
	r := Request{Sides: [2][]Model{{{Version: "1"}}, {{Version: "2"}}}, Source: Source{Space: &loop.Space{}, Query: func(_ context.Context, query string, _ uint64) (api.Table, error) {
		asked[query] = true
		products := slices.Repeat([][]int{{5, 5, 5, 5}}, 4)
		runs := [][]map[string]int{{{"n": 200, "k": 30}}, {{"n": 200, "k": 10}}}
		return api.Table{
			Columns: []string{"_slice", "_target", "examples", "unpaired", "groups", "n", "k", "products", "runs"},
			Rows:    [][]any{{0, true, 200, 0, []int{100, 100}, []int{200, 200}, []int{30, 10}, products, runs}},
		}, nil
	}}}
	counts, err := r.count(t.Context(), &Set{Name: "test", Rows: 3 * partitionRows})
	if err != nil {
		t.Fatal(err)
	}
	if s := counts[0].Target; len(asked) != 4 || s.Examples != 800 || s.Groups[0] != 400 || s.K[0] != 120 || s.Runs[1][0].K != 40 || s.Products[3][0] != 20 {
		t.Errorf("%d different queries counted %+v", len(asked), s)
	}
}

func TestAVerdictDoesNotChooseAmongTheTestsOfACallback(t *testing.T) {
	for names, want := range map[string]int{
		"held-out-of-120 held-out-of-50":          2,
		"held-out-of-120 validation":              0,
		"held-out-of-120 held-out-of-50 held-out": 0,
		"day night": 0,
	} {
		sets := lists.Map(strings.Fields(names), func(name string) Set { return Set{Name: name} })
		if got := rivalTests(sets[0], sets); len(got) != want {
			t.Errorf("%s: got the rivals %v", names, got)
		}
	}
}
