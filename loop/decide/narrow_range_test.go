package decide

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// xFactor is the index of the numeric factor x, which follows the class and the font.
const xFactor = 2

// binnedX returns the factor x with equally likely bins.
func binnedX(edges ...float64) space.Factor {
	f := space.Factor{Name: "x", Kind: space.Numeric}
	bins := len(edges) - 1
	for i := range bins {
		f.Levels = append(f.Levels, space.Level{
			Name:   fmt.Sprintf("[%g,%g)", edges[i], edges[i+1]),
			Low:    edges[i],
			High:   edges[i+1],
			Target: 1 / float64(bins),
		})
	}
	return f
}

// spaceWithX returns a space of five classes, six fonts, and x from 10 to 14 in four bins.
func spaceWithX() *space.Space {
	s := looptest.UniformSpace("class", 5, "font", 6)
	s.Factors = append(s.Factors, binnedX(10, 11, 12, 13, 14))
	return s
}

// effectOfX is the part of a sample's score that depends on x.
type effectOfX func(class space.Code, x float64) float64

func risingBy(slope float64) effectOfX {
	return func(_ space.Code, x float64) float64 { return slope * x }
}

func peakAt(best, curvature float64) effectOfX {
	return func(_ space.Code, x float64) float64 { return -curvature * (x - best) * (x - best) }
}

// effectByBin gives the effect of each bin of spaceWithX.
func effectByBin(effects ...float64) effectOfX {
	return func(_ space.Code, x float64) float64 { return effects[int(x)-10] }
}

// adviceByRound runs a campaign of four rounds of 500 samples, and returns the advice of rounds 2 to 4. Before each
// decision, all samples are scored again: by the effect of x, an effect of the font, and standard normal noise.
func adviceByRound(
	t *testing.T, s *space.Space, p *Policy, seed uint64, effect effectOfX,
) (advice [][]NarrowRange) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 2))
	score := func(scenario space.Scenario) float64 {
		x, _ := s.Value(xFactor, scenario)
		return effect(scenario.Codes[classFactor], x) + .3*float64(scenario.Codes[fontFactor]) + random.NormFloat64()
	}
	decideRound := func(number int, previous *space.Round, e *evidence.Evidence) *space.Round {
		b := newBudget(number, 500)
		b.QuotaBy = "class"
		return mustDecideWithSeed(t, s, p, previous, e, b, seed)
	}

	r := decideRound(1, nil, nil)
	var generated []space.Scenario
	for number := 2; number <= 4; number++ {
		generated = append(generated, scenariosOf(t, s, r, sample.Train)...)
		r = decideRound(number, r, scoreScenarios(s, generated, score))
		advice = append(advice, NarrowRanges(s, r))
	}
	return advice
}

func plateau(_ space.Code, x float64) float64 { return min(x, 12) }

func peakByClass(class space.Code, x float64) float64 {
	return peakAt(11+float64(class)/2, .5)(class, x)
}

// adviceRate is an effect of x, with bounds on the share of rounds that get advice.
type adviceRate struct {
	effect    effectOfX
	low, high float64
}

// checkAdviceRates runs 40 campaigns for each case. It logs the rates, which -v shows.
func checkAdviceRates(t *testing.T, cases map[string]adviceRate) {
	const seeds = 40
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			advised := 0
			for seed := range uint64(seeds) {
				advice := adviceByRound(t, spaceWithX(), newPolicy(), seed, c.effect)
				advised += len(slices.Concat(advice...))
			}

			t.Logf("advice in %d of %d rounds", advised, 3*seeds)
			checkBetween(t, "rate of advice", float64(advised)/(3*seeds), c.low, c.high)
		})
	}
}

func TestAdviceIsFrequentOnlyIfTheBestValueLiesBeyondTheRange(t *testing.T) {
	long.Medium(t)
	checkAdviceRates(t, map[string]adviceRate{
		"a rise of 0.5 standard deviations a level":  {risingBy(.5), .9, 1},
		"a rise of 0.25 standard deviations a level": {risingBy(.25), .9, 1},
		"no effect":                           {risingBy(0), 0, .02},
		"a peak in the middle":                {peakAt(12, .3), 0, .02},
		"a peak between the last two levels":  {peakAt(13, .3), 0, .02},
		"a plateau up to the end":             {plateau, 0, .02},
		"a peak inside the range, each class": {peakByClass, 0, .02},
	})
}

// setUp changes the space or the policy of a test case.
type setUp func(*space.Space, *Policy)

func unchanged(*space.Space, *Policy) {}

func withEdges(edges ...float64) setUp {
	return func(s *space.Space, _ *Policy) { s.Factors[xFactor] = binnedX(edges...) }
}

func withForbiddenBin(bin int, classes ...int) setUp {
	return func(s *space.Space, _ *Policy) {
		s.Constraints = []space.Constraint{forbid(levelSet(classFactor, classes...), levelSet(xFactor, bin))}
	}
}

func adviceAfter(t *testing.T, change setUp, effect effectOfX) [][]NarrowRange {
	t.Helper()
	s := spaceWithX()
	p := newPolicy()
	change(s, p)
	return adviceByRound(t, s, p, 1, effect)
}

func TestAdviceExtendsARangeAtTheEndThatScoresBest(t *testing.T) {
	for name, c := range map[string]struct {
		change   setUp
		effect   effectOfX
		end      string
		extended float64
	}{
		"the upper end":            {unchanged, risingBy(1), "upper end, 14", 18},
		"the lower end":            {unchanged, peakAt(8, .2), "lower end, 10", 6},
		"only two levels":          {withEdges(10, 11, 12), risingBy(1), "upper end, 12", 14},
		"one class allows the end": {withForbiddenBin(3, 0, 1, 2, 4), risingBy(2), "upper end, 14", 18},
	} {
		t.Run(name, func(t *testing.T) {
			advice := adviceAfter(t, c.change, c.effect)

			last := advice[len(advice)-1]
			if len(last) != 1 || last[0].Factor != "x" || (last[0].Low != c.extended && last[0].High != c.extended) {
				t.Fatalf("got advice %+v, want to extend x to %v", last, c.extended)
			}
			checkContains(t, last[0].Sentence, c.end)
		})
	}
}

func TestThereIsNoAdviceIfAWiderRangeWouldNotHelp(t *testing.T) {
	banThirdBin := func(_ *space.Space, p *Policy) { p.Bans = []space.Override{banOf("x", "[12,13)")} }
	pinLastBin := func(s *space.Space, _ *Policy) { looptest.PinnedSpace(s, "x", "[13,14)") }
	makeCircular := func(s *space.Space, _ *Policy) { s.Factors[xFactor].Scale = space.Circular }
	for name, c := range map[string]struct {
		change setUp
		effect effectOfX
	}{
		"the end is forbidden":         {withForbiddenBin(3, 0, 1, 2, 3, 4), risingBy(1)},
		"its neighbour is forbidden":   {withForbiddenBin(2, 0, 1, 2, 3, 4), peakAt(12.8, .6)},
		"an inner level scores higher": {unchanged, effectByBin(0, 3, 0, 1.5)},
		"the best level is banned":     {banThirdBin, peakAt(12.8, .6)},
		"the factor is pinned":         {pinLastBin, risingBy(1)},
		"the factor is circular":       {makeCircular, risingBy(1)},
		"the best end is zero":         {withEdges(0, 1, 2, 3), peakAt(-2, .2)},
	} {
		t.Run(name, func(t *testing.T) {
			advice := adviceAfter(t, c.change, c.effect)

			if len(slices.Concat(advice...)) > 0 {
				t.Errorf("got advice %+v, want none", advice)
			}
		})
	}
}

func TestAWiderRangeKeepsNaturalBounds(t *testing.T) {
	for _, c := range []struct {
		scale     space.Scale
		edges     []float64
		low, high float64
	}{
		{"", []float64{-.1, .1, .35}, -.55, .8},
		{"", []float64{1, 1.75, 2.5}, 1, 4},
		{"", []float64{1.2, 1.75, 2.6}, .3, 4},
		{"", []float64{0, .04, .16}, 0, .32},
		{"", []float64{.2, .5, .8}, .05, 1},
		{"", []float64{.5, .7, 1}, .125, 1},
		{"", []float64{-2.5, -1, 0}, -5, 0},
		{"", []float64{-9, -5, -2.4}, -15.6, 0},
		{"", []float64{0, 90, 180}, 0, 180},
		{"", []float64{0, 128, 255}, 0, 255},
		{"", []float64{0, 110, 220}, 0, 255},
		{"", []float64{20, 60, 100}, 5, 100},
		{"", []float64{-1, 0, 1}, -1, 1},
		{"", []float64{-180, 0, 180}, -180, 180},
		{"", []float64{1, 3, 6}, 1, 11},
		{"", []float64{5, 10, 20}, 2, 35},
		{"", []float64{2000.1, 2000.2, 2000.4}, 1999.8, 2000.7},
		{"", []float64{-math.MaxFloat64, 0, math.MaxFloat64}, -math.MaxFloat64, math.MaxFloat64},
		{space.Log, []float64{.5, 2, 6}, .0417, 72},
		{space.Log, []float64{.001, .01, .1}, 1e-5, 1},
		{space.Log, []float64{8, 16, 32}, 2, 100},
	} {
		f := binnedX(c.edges...)
		f.Scale = c.scale

		low, high := widerRange(&f)

		if low != c.low || high != c.high {
			t.Errorf("%s %v: got %v to %v, want %v to %v", c.scale, c.edges, low, high, c.low, c.high)
		}
	}
}

// The last edge is excluded, so this factor's values are 1 to 4.
func TestTheWiderRangeOfAnIntegerFactorNamesIncludedWholeNumbers(t *testing.T) {
	f := binnedX(1, 3, 5)
	f.Integer = true

	low, high := widerRange(&f)

	checkEqual(t, "lowest value", low, 1)
	checkEqual(t, "highest value", high, 7)
}

func TestAStoredRoundWithARefittedTiltKeepsItsAdvice(t *testing.T) {
	for name, c := range map[string]struct {
		odds []float64
		want []string
	}{
		"rising odds":   {[]float64{.2, .6, 2, 6}, []string{"its highest level, [13,14). Extend it to 18,"}},
		"falling odds":  {[]float64{6, 2, .6, .2}, []string{"its lowest level, [10,11). Extend it to 6,"}},
		"an inner peak": {[]float64{.2, 2, 6, .6}, nil},
		"a slight rise": {[]float64{.2, .6, 5.9, 6}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := spaceWithX()
			r := mustDecide(t, s, newPolicy(), nil, nil, newBudget(2, 500))
			r.Tilt = &space.Tilt{Floor: .2, Scores: 2000, Explained: .3}
			r.Tilt.Factors = []space.TiltedFactor{{Factor: xFactor, Odds: [][]float64{c.odds}}}

			advice := NarrowRanges(s, r)

			if len(advice) != len(c.want) {
				t.Fatalf("got advice %+v, want %q", advice, c.want)
			}
			for i, want := range c.want {
				checkContains(t, advice[i].Sentence, want)
			}
		})
	}
}
