package decide

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

func binned(name string, edges ...float64) space.Factor {
	f := space.Factor{Name: name, Kind: space.Numeric}
	for i, low := range edges[:len(edges)-1] {
		f.Levels = append(f.Levels, space.Level{Name: fmt.Sprintf("[%g,%g)", low, edges[i+1]), Low: low, High: edges[i+1], Target: 1 / float64(len(edges)-1)})
	}
	return f
}

// strokes has a class, a font, and the numeric factor x at index 2.
func strokes(edges ...float64) *space.Space {
	s := looptest.UniformSpace("class", 5, "font", 6)
	s.Factors = append(s.Factors, binned("x", edges...))
	return s
}

// adviceByRound plays a campaign of four rounds of 500 samples, all of which are scored anew before each decision, and
// returns the advice of rounds 2 to 4. A score is the effect, a font's effect, and standard normal noise.
func adviceByRound(t *testing.T, s *space.Space, p *Policy, seed uint64, effect func(class space.Code, x float64) float64) (out [][]NarrowRange) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 2))
	var previous *space.Round
	var e *evidence.Evidence
	var made []space.Scenario
	for number := 1; ; number++ {
		r, err := Decide(s, p, previous, e, space.Budget{Campaign: "c", Number: number, Train: 500, QuotaBy: "class", Revision: space.LatestRevision}, seed)
		if err != nil {
			t.Fatal(err)
		}
		if previous = &r; number > 1 {
			out = append(out, NarrowRanges(s, &r))
		}
		if number == 4 {
			return out
		}

		sampler, err := space.NewSampler(s, &r)
		if err != nil {
			t.Fatal(err)
		}

		for _, c := range r.Components {
			for i := range c.Quota {
				x, err := sampler.Scenario(sample.Train, c.Number, i)
				if err != nil {
					t.Fatal(err)
				}
				made = append(made, x)
			}
		}

		scores := evidence.SampleScores{Model: "m@1", Scored: int64(len(made)), Codes: make([][]space.Code, len(s.Factors))}
		for _, x := range made {
			for f, code := range x.Codes {
				scores.Codes[f] = append(scores.Codes[f], code)
			}
			value, _ := s.Value(2, x)
			scores.Values = append(scores.Values, effect(x.Codes[0], value)+.3*float64(x.Codes[1])+random.NormFloat64())
		}

		scores.Sort()
		e = &evidence.Evidence{Scores: []evidence.SampleScores{scores}}
	}
}

func peakAt(best, curvature float64) func(space.Code, float64) float64 {
	return func(_ space.Code, x float64) float64 { return -curvature * (x - best) * (x - best) }
}

// Advice comes in most rounds if the best value lies beyond the range, and hardly ever if it lies inside, or if the
// factor has no effect. Run with -v for the rates.
func TestNarrowRangesHaveFewFalseAlarms(t *testing.T) {
	const seeds = 40
	for name, c := range map[string]struct {
		effect      func(space.Code, float64) float64
		least, most float64
	}{
		"beyond the range, 0.5 deviations a level":  {func(_ space.Code, x float64) float64 { return .5 * x }, .85, 1},
		"beyond the range, 0.25 deviations a level": {func(_ space.Code, x float64) float64 { return .25 * x }, .1, 1},
		"no effect":                   {peakAt(0, 0), 0, .01},
		"in the middle":               {peakAt(12, .3), 0, 0},
		"between the last two levels": {peakAt(13, .3), 0, .02},
		"a plateau up to the end":     {func(_ space.Code, x float64) float64 { return min(x, 12) }, 0, .02},
		"in the middle, by class":     {func(class space.Code, x float64) float64 { return peakAt(11+float64(class)/2, .5)(class, x) }, 0, .02},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			advised := 0
			for seed := range uint64(seeds) {
				for _, advice := range adviceByRound(t, strokes(10, 11, 12, 13, 14), policy(), seed, c.effect) {
					advised += len(advice)
				}
			}

			t.Logf("advice in %d of %d rounds", advised, 3*seeds)
			if rate := float64(advised) / (3 * seeds); rate < c.least || rate > c.most {
				t.Errorf("a rate of %.3f, want %v to %v", rate, c.least, c.most)
			}
		})
	}
}

func TestNarrowRanges(t *testing.T) {
	rising := func(_ space.Code, x float64) float64 { return x }
	forbid := func(level int, classes ...int) func(*space.Space, *Policy) {
		return func(s *space.Space, _ *Policy) {
			s.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: classes}, {Factor: 2, Levels: []int{level}}}}}
		}
	}

	for name, c := range map[string]struct {
		change    func(*space.Space, *Policy)
		effect    func(space.Code, float64) float64
		low, high float64
		says      string // empty for no advice
	}{
		"upper end":             {nil, rising, 10, 18, "its highest level, [13,14). Extend it to 18,"},
		"lower end":             {nil, peakAt(8, .2), 6, 14, "its lowest level, [10,11). Extend it to 6,"},
		"both ends":             {nil, peakAt(12, -.6), 6, 18, "Extend it to 6 and 18,"},
		"one end is far better": {nil, func(_ space.Code, x float64) float64 { return []float64{1.5, 0, 0, 3}[int(x)-10] }, 10, 18, "Extend it to 18,"},
		"two levels":            {func(s *space.Space, _ *Policy) { s.Factors[2] = binned("x", 10, 11, 12) }, rising, 10, 14, "[11,12)"},
		"one class": {nil, func(class space.Code, x float64) float64 {
			if class == 3 {
				return 2 * x
			}
			return peakAt(12, .6)(class, x)
		}, 10, 18, "[13,14), for class=3."},
		"the end is allowed for one class": {forbid(3, 0, 1, 2, 4), func(_ space.Code, x float64) float64 { return 2 * x }, 10, 18, "[13,14)"},
		"the end is retired":               {change: forbid(3, 0, 1, 2, 3, 4), effect: rising},
		"the neighbour is retired":         {change: forbid(2, 0, 1, 2, 3, 4), effect: peakAt(12.8, .6)},
		"a higher level inside":            {effect: func(_ space.Code, x float64) float64 { return []float64{0, 3, 0, 1.5}[int(x)-10] }},
		"the best level is banned": {change: func(_ *space.Space, p *Policy) {
			p.Bans = []space.Override{{Slice: map[string]string{"x": "[12,13)"}}}
		}, effect: peakAt(12.8, .6)},
		"pinned":    {change: func(s *space.Space, _ *Policy) { looptest.PinnedSpace(s, "x", "[13,14)") }, effect: rising},
		"circular":  {change: func(s *space.Space, _ *Policy) { s.Factors[2].Scale = space.Circular }, effect: rising},
		"from zero": {change: func(s *space.Space, _ *Policy) { s.Factors[2] = binned("x", 0, 1, 2, 3) }, effect: peakAt(-2, .2)},
	} {
		s, p := strokes(10, 11, 12, 13, 14), policy()
		if c.change != nil {
			c.change(s, p)
		}

		rounds := adviceByRound(t, s, p, 1, c.effect)
		switch got := rounds[len(rounds)-1]; {
		case c.says == "" && len(slices.Concat(rounds...)) > 0:
			t.Errorf("%s: %+v", name, rounds)
		case c.says != "" && (len(got) != 1 || got[0].Factor != "x" || got[0].Low != c.low || got[0].High != c.high || !strings.Contains(got[0].Sentence, c.says)):
			t.Errorf("%s: %+v, want %v to %v and %q", name, got, c.low, c.high, c.says)
		}
	}
}

func TestWiderRangeKeepsNaturalBounds(t *testing.T) {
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
		f := binned("x", c.edges...)
		f.Scale = c.scale
		if low, high := widerRange(&f); low != c.low || high != c.high {
			t.Errorf("%s %v: %v to %v, want %v to %v", c.scale, c.edges, low, high, c.low, c.high)
		}
	}
}

func TestAdviceOnAnIntegerFactorNamesIncludedWholeNumbers(t *testing.T) {
	f := binned("x", 1, 3, 5)
	f.Integer = true

	if low, high := widerRange(&f); low != 1 || high != 7 {
		t.Errorf("the values 1 to 4 widen to %v to %v", low, high)
	}
}
