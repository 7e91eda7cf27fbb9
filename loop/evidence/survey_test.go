package evidence

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mathext"

	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/loop/statistics"
	"hone/tests/long"
)

// clips draws rows in groups, as frames come in clips. The first half of the
// factors is constant within a clip, the others vary by frame; levels are of
// falling frequency. The error of a row is drawn given its codes and a number of
// its clip's.
func clips(rng *rand.Rand, groups, size, factors, levels int, draw func(codes []space.Code, clip float64) float64) *Rows {
	r := &Rows{Space: &space.Space{Name: "clips"}, Codes: make([][]space.Code, factors)}
	for f := range factors {
		factor := space.Factor{Name: fmt.Sprint("f", f), Kind: space.Categorical}
		for l := range levels {
			factor.Levels = append(factor.Levels, space.Level{Name: fmt.Sprint("l", l)})
		}
		r.Space.Factors = append(r.Space.Factors, factor)
	}

	codes := make([]space.Code, factors)
	for g := range groups {
		clip := rng.Float64()
		for i := range size {
			for f := range factors {
				if i == 0 || f >= factors/2 {
					codes[f] = space.Code(min(rng.IntN(levels), rng.IntN(levels)))
				}
				r.Codes[f] = append(r.Codes[f], codes[f])
			}
			r.Error, r.Group = append(r.Error, draw(codes, clip)), append(r.Group, uint32(g))
		}
	}
	return r
}

// betaRate is the failure rate of a clip, of which a part of u of all clips have
// a lower one: beta-distributed, so that rows of a clip correlate by rho.
func betaRate(mean, rho float64) func(u float64) float64 {
	a, b := mean*(1-rho)/rho, (1-mean)*(1-rho)/rho
	table := make([]float64, 2000)
	for i := range table {
		table[i] = mathext.InvRegIncBeta(a, b, (float64(i)+.5)/float64(len(table)))
	}
	return func(u float64) float64 { return table[int(u*float64(len(table)))] }
}

func bernoulli(rng *rand.Rand, p float64) float64 {
	if rng.Float64() < p {
		return 1
	}
	return 0
}

// Rows of a group are not independent: where no factor has anything to do with
// failures, whole clips that fail are no slices. One that takes the rows for
// independent finds many.
func TestClipsAreNotSlices(t *testing.T) {
	long.Large(t)
	t.Parallel()
	beta05, beta2, rare2 := betaRate(.1, .05), betaRate(.1, .2), betaRate(.03, .2)
	for name, rate := range map[string]func(u float64) float64{
		"correlation .05":        beta05,
		"correlation .2":         beta2,
		"rare failures":          rare2,
		"one clip in twenty bad": func(u float64) float64 { return .04 + .76*math.Floor(1.05-u) },
	} {
		t.Run(name, func(t *testing.T) {
			repetitions := looptest.Effort(16, 80)
			some, naive := 0, 0
			for seed := range uint64(repetitions) {
				rng := rand.New(rand.NewPCG(seed, 1))
				r := clips(rng, 200, 40, 8, 5, func(_ []space.Code, clip float64) float64 { return bernoulli(rng, rate(clip)) })
				s, err := r.Survey(DefaultSearch())
				if err != nil {
					t.Fatal(err)
				}
				if s.Groups != 200 || s.Correlation < .02 {
					t.Fatalf("%d groups, correlation %v", s.Groups, s.Correlation)
				}
				if len(s.Findings) > 0 {
					some++
				}

				if seed < 5 {
					r.Group = nil
					s, err := r.Survey(DefaultSearch())
					if err != nil {
						t.Fatal(err)
					}
					naive += len(s.Findings)
				}
			}

			t.Logf("%d of %d surveys found something; taking rows for independent finds %.1f slices each", some, repetitions, float64(naive)/5)
			if float64(some) > .16*float64(repetitions) {
				t.Errorf("%d of %d surveys of nothing found something", some, repetitions)
			}
			if naive == 0 {
				t.Error("the rows are too tame: nothing is found though groups are ignored")
			}
		})
	}
}

// Slices that are there are found, whether a clip lies in them as a whole or with
// some of its frames.
func TestSlicesOfClipsAreFound(t *testing.T) {
	long.Large(t)
	t.Parallel()
	rate := betaRate(.06, .05)
	for name, planted := range map[string]space.Slice{"whole clips": {{Factor: 0, Level: 1}, {Factor: 1, Level: 1}}, "both": {{Factor: 1, Level: 1}, {Factor: 4, Level: 1}}, "frames": {{Factor: 4, Level: 1}, {Factor: 5, Level: 1}}} {
		t.Run(name, func(t *testing.T) {
			const repetitions = 10
			found := 0
			for seed := range uint64(repetitions) {
				rng := rand.New(rand.NewPCG(seed, 7))
				r := clips(rng, 200, 40, 8, 5, func(codes []space.Code, clip float64) float64 {
					p := rate(clip)
					if planted.Matches(codes) {
						p *= 5
					}
					return bernoulli(rng, p)
				})
				s, err := r.Survey(DefaultSearch())
				if err != nil {
					t.Fatal(err)
				}

				at := slices.IndexFunc(s.Findings, func(f Finding) bool { return f.Slice.Equal(planted) })
				if at < 0 {
					continue
				}

				found++
				f := s.Findings[at]
				if !(f.Effective < float64(f.Rows)) || !(f.Lower < f.Rate && f.Rate < f.Upper) || f.Lift < 2 || f.Q > .05 {
					t.Errorf("%+v", f)
				}
			}

			t.Logf("found in %d of %d", found, repetitions)
			if found < 7 {
				t.Errorf("found in %d of %d", found, repetitions)
			}
		})
	}
}

// Where what fails has been shuffled, nothing is found: neither with failures,
// rare or frequent, nor with losses of a heavy tail, nor with many ties.
func TestShuffledErrorsAreNotSlices(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for name, draw := range map[string]func(rng *rand.Rand) float64{
		"failures":        func(rng *rand.Rand) float64 { return bernoulli(rng, .06) },
		"rare failures":   func(rng *rand.Rand) float64 { return bernoulli(rng, .003) },
		"many failures":   func(rng *rand.Rand) float64 { return bernoulli(rng, .6) },
		"lognormal loss":  func(rng *rand.Rand) float64 { return math.Exp(2 * rng.NormFloat64()) },
		"Pareto loss":     func(rng *rand.Rand) float64 { return math.Pow(rng.Float64(), -1/1.1) },
		"loss mostly 0":   func(rng *rand.Rand) float64 { return bernoulli(rng, .05) * rng.ExpFloat64() },
		"loss in [0.9,1]": func(rng *rand.Rand) float64 { return .9 + .1*rng.Float64() },
	} {
		t.Run(name, func(t *testing.T) {
			repetitions := looptest.Effort(16, 40)
			some := 0
			for seed := range uint64(repetitions) {
				rng := rand.New(rand.NewPCG(seed, 3))
				r := clips(rng, 4000, 1, 8, 5, func([]space.Code, float64) float64 { return draw(rng) })
				r.Group = nil
				s, err := r.Survey(DefaultSearch())
				if err != nil {
					t.Fatal(err)
				}
				if len(s.Findings) > 0 {
					some++
				}
			}

			t.Logf("%s: %d of %d surveys found something", name, some, repetitions)
			if float64(some) > .16*float64(repetitions) {
				t.Errorf("%d of %d surveys of nothing found something", some, repetitions)
			}
		})
	}
}

// Slices of the reported detectable size are found with about the reported power, and so are slices of half that size
// given the reported number of additional rows.
func TestDetectableSlicesAreDetected(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const rate, levels = .05, 40

	// A factor of one planted level, of so many rows, among others.
	plant := func(rng *rand.Rand, rows, inside int, lift float64) *Rows {
		r := clips(rng, rows, 1, 6, 5, func([]space.Code, float64) float64 { return bernoulli(rng, rate) })
		r.Group = nil
		factor := space.Factor{Name: "planted"}
		for l := range levels {
			factor.Levels = append(factor.Levels, space.Level{Name: fmt.Sprint(l)})
		}

		r.Space.Factors = append(r.Space.Factors, factor)
		column := make([]space.Code, rows)
		for i := range column {
			if column[i] = space.Code(1 + rng.IntN(levels-1)); i < inside {
				column[i] = 0
				r.Error[i] = bernoulli(rng, lift*rate)
			}
		}

		r.Codes = append(r.Codes, column)
		return r
	}

	const rows = 10_000
	s, err := plant(rand.New(rand.NewPCG(1, 1)), rows, 0, 1).Survey(DefaultSearch())
	if err != nil || len(s.Detectable) != 2 || s.More < rows || s.More > 2*rows {
		t.Fatalf("%v: %+v", err, s)
	}

	for _, d := range s.Detectable {
		for _, test := range []struct{ rows, inside int }{{rows, d.Rows}, {rows + s.More, d.Rows}} {
			repetitions := looptest.Effort(16, 40)
			found := 0
			for seed := range uint64(repetitions) {
				r := plant(rand.New(rand.NewPCG(seed, 5)), test.rows, test.inside, d.Lift)
				s, err := r.Survey(DefaultSearch())
				if err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(s.Findings, func(f Finding) bool { return f.Slice.Level(6) == 0 }) {
					found++
				}
			}

			t.Logf("lift %v, %d of %d rows: found in %d of %d", d.Lift, test.inside, test.rows, found, repetitions)
			if float64(found) < .6*float64(repetitions) {
				t.Errorf("lift %v, %d of %d rows: found in %d of %d", d.Lift, test.inside, test.rows, found, repetitions)
			}
		}
	}
}

// Every level of every factor matters a little, so that thousands of slices truly fail
// more or less: what is expected of those that stand out holds, groups or not, though
// more of them failed than will again.
func TestWhatIsExpectedHolds(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const factors, levels = 5, 4
	for name, size := range map[string]int{"rows": 1, "groups": 10} {
		t.Run(name, func(t *testing.T) {
			inside, naive, all, excess := 0, 0, 0, 0.0
			for seed := range uint64(looptest.Effort(24, 40)) {
				rng := rand.New(rand.NewPCG(seed, 9))
				effects := make([][]float64, factors)
				for f := range effects {
					for range levels {
						effects[f] = append(effects[f], .3*rng.NormFloat64())
					}
				}

				chance := func(codes []space.Code, clip float64) float64 {
					x := -2 + map[bool]float64{true: 2 * (clip - .5)}[size > 1]
					for f, code := range codes {
						x += effects[f][code]
					}
					return 1 / (1 + math.Exp(-x))
				}
				r := clips(rng, 6000/size, size, factors, levels, func(codes []space.Code, clip float64) float64 { return bernoulli(rng, chance(codes, clip)) })
				if size == 1 {
					r.Group = nil
				}

				// A much larger sample serves as the ground truth.
				more := clips(rng, 40_000, 1, factors, levels, chance)
				s, err := r.Survey(DefaultSearch())
				if err != nil {
					t.Fatal(err)
				}

				for _, f := range s.Findings {
					truth, n := 0.0, 0.0
					for i, p := range more.Error {
						if lineInSlice(more.Codes, f.Slice, i) {
							truth, n = truth+p, n+1
						}
					}

					truth /= n
					all++
					excess += f.Rate - truth
					if f.Lower <= truth && truth <= f.Upper {
						inside++
					}
					if lower, upper := statistics.Wilson(f.Rate*f.Effective, f.Effective); lower <= truth && truth <= upper {
						naive++
					}
				}
			}

			t.Logf("%d findings, %d of whose intervals hold the truth, and %d of those of what was counted, which is %.3f too high", all, inside, naive, excess/float64(all))
			if part := float64(inside) / float64(all); all < 50 || part < .9 || part > .99 {
				t.Errorf("%d of %d intervals hold the truth", inside, all)
			}
		})
	}
}

// The ends of the scale: no rows, no failures, nothing else, one row, one factor
// that is never known, no factor at all.
func TestSurveyAtTheExtremes(t *testing.T) {
	sp := &space.Space{Factors: []space.Factor{looptest.Categorical("f", "a", .5, "b", .5)}}
	column := func(n int, code space.Code) [][]space.Code {
		return [][]space.Code{slices.Repeat([]space.Code{code}, n)}
	}
	for name, r := range map[string]*Rows{
		"no rows":         {Space: sp, Codes: [][]space.Code{nil}},
		"no factor":       {Space: &space.Space{}, Error: []float64{0, 1, 0}},
		"no failures":     {Space: sp, Codes: column(50, 0), Error: make([]float64, 50)},
		"nothing else":    {Space: sp, Codes: column(50, 0), Error: slices.Repeat([]float64{1}, 50)},
		"one row":         {Space: sp, Codes: column(1, 0), Error: []float64{1}},
		"never known":     {Space: sp, Codes: column(50, space.Unknown), Error: append(make([]float64, 49), 1)},
		"one group":       {Space: sp, Codes: column(50, 0), Error: append(make([]float64, 40), 1, 1, 1, 1, 1, 1, 1, 1, 1, 1), Group: make([]uint32, 50)},
		"equal losses":    {Space: sp, Codes: column(50, 0), Error: slices.Repeat([]float64{2.5}, 50)},
		"one tiny loss":   {Space: sp, Codes: column(50, 0), Error: append(make([]float64, 49), math.SmallestNonzeroFloat64)},
		"one huge loss":   {Space: sp, Codes: column(50, 0), Error: append(make([]float64, 49), math.MaxFloat64)},
		"groups of one":   {Space: sp, Codes: column(3, 0), Error: []float64{0, 1, 0}, Group: []uint32{2, 0, 1}},
		"two whole clips": {Space: sp, Codes: column(4, 0), Error: []float64{1, 1, 0, 0}, Group: []uint32{1, 1, 0, 0}},
	} {
		s, err := r.Survey(DefaultSearch())
		if err != nil || len(s.Findings) > 0 {
			t.Errorf("%s: %v, %+v", name, err, s)
		}
		r.Screen()
		r.Draft()
	}

	bad := DefaultSearch()
	bad.Order = space.MaxOrder + 1
	for name, test := range map[string]struct {
		rows   Rows
		search Search
	}{
		"NaN":      {Rows{Space: sp, Codes: column(1, 0), Error: []float64{math.NaN()}}, DefaultSearch()},
		"negative": {Rows{Space: sp, Codes: column(1, 0), Error: []float64{-1}}, DefaultSearch()},
		"group":    {Rows{Space: sp, Codes: column(1, 0), Error: []float64{1}, Group: []uint32{1}}, DefaultSearch()},
		"order":    {Rows{Space: sp}, bad},
	} {
		if s, err := test.rows.Survey(test.search); err == nil {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

// A score that tells failures by itself is no condition, and a column in other
// words no second one.
func TestUnfitFactors(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	r := clips(rng, 2000, 1, 4, 3, func(codes []space.Code, _ float64) float64 {
		return bernoulli(rng, []float64{.05, .3, .05}[codes[0]])
	})
	for i, e := range r.Error {
		r.Codes[1][i] = space.Code(e)           // the outcome
		r.Codes[3][i] = (r.Codes[2][i] + 1) % 3 // the third one by other names
	}

	unfit, _ := r.Screen()
	if len(unfit) != 2 || unfit[1] == "" || unfit[3] != "it says the same as f2" {
		t.Errorf("%v", unfit)
	}
	rest := r.Without(unfit)
	if len(rest.Codes) != 2 || rest.Space.Factors[1].Name != "f2" || len(r.Space.Factors) != 4 {
		t.Errorf("%d columns, %+v", len(rest.Codes), rest.Space.Factors)
	}

	s, err := rest.Survey(DefaultSearch())
	if err != nil || len(s.Findings) != 1 || !s.Findings[0].Slice.Equal(space.Slice{{Factor: 0, Level: 1}}) {
		t.Errorf("%v: %+v", err, s.Findings)
	}
}

// A slice that passes the test, but that as many other rows would often miss, is listed
// apart from those that they would show again.
func TestUncertainSlicesAreListedApart(t *testing.T) {
	levels := looptest.OneFactor(20)
	r := &Rows{Space: levels, Codes: make([][]space.Code, 1)}
	for level := range 20 {
		rows, failures := 200, 10
		switch level {
		case 3:
			failures = 80
		case 7:
			rows, failures = 40, 8
		}

		for i := range rows {
			r.Codes[0] = append(r.Codes[0], space.Code(level))
			r.Error = append(r.Error, 0)
			if i < failures {
				r.Error[len(r.Error)-1] = 1
			}
		}
	}

	s, err := r.Survey(DefaultSearch())
	if err != nil || len(s.Findings) != 1 || len(s.Uncertain) != 1 {
		t.Fatalf("%v: %+v, uncertain %+v", err, s.Findings, s.Uncertain)
	}
	sure, unsure := s.Findings[0], s.Uncertain[0]
	if sure.Slice[0].Level != 3 || unsure.Slice[0].Level != 7 || sure.Again < .99 || unsure.Again >= .7 || unsure.Q > .05 {
		t.Errorf("%+v, uncertain %+v", sure, unsure)
	}
}

// Findings have an expected loss even if the losses of the remaining rows have no variance.
func TestExpectationWithoutVariance(t *testing.T) {
	prior := statistics.FitPrior([]statistics.Cells{{Count: 9, N: 4, K: 1}}, .3, 0, nil)
	first := &Cell{prior: prior, expected: .4, variance: .01}
	f := findingBuilder{counter: &SliceCounts{}, earlierCells: []*Cell{first}}
	n := findingRows{rows: 6, byEarlierCell: []statistics.Cells{{N: 4, K: 2}, {N: 2, K: 1}}}
	if mean, deviation, _ := f.posterior(first, &n, 1); !(mean > 0 && mean < 1 && deviation > 0) {
		t.Errorf("expect %v ± %v", mean, deviation)
	}
}
