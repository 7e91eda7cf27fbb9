package evidence

import (
	"math"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// A broad slice is not blamed for a narrower one that was boosted: the narrower one's rows are weighted by its share
// of deployment.
func TestBoostedChildDoesNotConvictItsParent(t *testing.T) {
	s := &space.Space{Name: "two", Version: 1, Factors: []space.Factor{looptest.Categorical("a", "l0", .25, "l1", .25, "l2", .25, "l3", .25), looptest.Categorical("b", "l0", .9, "l1", .1)}}
	child, parent := space.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 1}}, space.Slice{{Factor: 0, Level: 0}}

	// Half of the mixture is the child, which fails half of the time; all else fails
	// 5 %.
	r := &space.Round{Number: 1, Seed: 5, Base: space.BaseMarginals(s, 0), Target: space.TargetMarginals(s),
		Components: []space.Component{{Over: space.OverBase, Share: space.Whole / 2}, {Number: 1, Over: space.OverBase, Slice: child, Share: space.Whole / 2}}}
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	e, plain := &Evidence{}, &Evidence{}
	for component := range 2 {
		for i := range uint64(4000) {
			x, err := sampler.Scenario(sample.Train, component, i)
			if err != nil {
				t.Fatal(err)
			}

			l := Line{Codes: x.Codes, Source: space.SourceMixture, Origin: Synthetic, Rows: 1}
			if p := map[bool]float64{true: .5, false: .05}[child.Matches(x.Codes)]; float64(sample.Mix64(i^uint64(component)<<40)>>11)/(1<<53) < p {
				l.Failures = 1
			}
			plain.Append(l)
			l.Weight = int64(math.Round(MicroUnits * sampler.Weight(sample.Train, component, x.Codes)))
			e.Append(l)
		}
	}

	e.Sort()
	plain.Sort()
	rate := func(e *Evidence, slice space.Slice) (float64, float64) {
		t := CountSlices(s, DefaultPolicySearch(), NewWeightedLines(e, .5, 3), nil)
		for _, table := range t.tablesOfOrder(len(slice)) {
			for i := range table.keys {
				if c := t.cell(table, i); t.Slice(&c).Equal(slice) {
					return c.K / c.N, c.N
				}
			}
		}
		return 0, 0
	}
	if weighted, _ := rate(e, parent); math.Abs(weighted-.095) > .02 {
		t.Errorf("the parent fails %v, in deployment .095", weighted)
	}

	if raw, _ := rate(plain, parent); raw < .3 {
		t.Errorf("unweighted it fails %v: nothing is tested here", raw)
	}

	// A slice that was boosted as a whole loses no effective sample size, and the overall rate is that of deployment.
	if weighted, n := rate(e, child); math.Abs(weighted-.5) > .03 || n < 4000 {
		t.Errorf("the child fails %v in %v rows", weighted, n)
	}
	if all, _ := CountSlices(s, DefaultPolicySearch(), NewWeightedLines(e, .5, 3), nil).Rate(); math.Abs(all-.06125) > .01 {
		t.Errorf("all fails %v, in deployment .06125", all)
	}
}

// Strata are added up by what their rows are worth; equal weights are worth every
// row, whatever they are.
func TestPool(t *testing.T) {
	for name, test := range map[string]struct {
		strata   []Stratum
		discount []float64
		n, k     float64
	}{
		"nothing":          {[]Stratum{{}}, []float64{1}, 0, 0},
		"plain":            {[]Stratum{{100, 7, 100}}, []float64{1}, 100, 7},
		"equal weights":    {[]Stratum{{10, .7, 1}}, []float64{1}, 100, 7},
		"an older version": {[]Stratum{{100, 7, 100}, {100, 20, 100}}, []float64{1, .5}, 150, 17},
		"out of window":    {[]Stratum{{100, 7, 100}, {100, 20, 100}}, []float64{1, 0}, 100, 7},
		// One row of weight 1 among a hundred of .01: two are worth as much as four.
		"unequal weights": {[]Stratum{{2, 1, 1.01}}, []float64{1}, 4 / 1.01, 2 / 1.01},
	} {
		if n, k := PoolStrata(test.strata, test.discount); !looptest.Near(n, test.n) || !looptest.Near(k, test.k) {
			t.Errorf("%s: %v rows, %v failures; want %v, %v", name, n, k, test.n, test.k)
		}
	}
}
