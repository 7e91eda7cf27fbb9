package space_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// cube returns a space of numeric factors from 0 to 1, each with one bin.
func cube(factors int) *space.Space {
	s := &space.Space{Name: "cube"}
	for f := range factors {
		levels := []space.Level{{Name: "all", Target: 1, High: 1}}
		s.Factors = append(s.Factors, space.Factor{Name: fmt.Sprint("x", f), Kind: space.Numeric, Levels: levels})
	}
	return s
}

// roundFrom returns a round of one training component, which starts at a point of the Kronecker sequence.
func roundFrom(s *space.Space, start uint64) *space.Round {
	r := vectorRound(s, 0, space.Component{Share: space.Whole})
	space.AssignKronecker(s, r, start)
	return r
}

// focusOnFirstFactor keeps draws with the probability (keep[i]+1)/256: i is 0 up to a threshold, and 1 beyond it.
func focusOnFirstFactor(r *space.Round, threshold uint32, keep ...uint8) *space.Round {
	tree := space.FocusTree{
		Child:  []uint16{1, 0, 0},
		Factor: []uint16{0, 0, 0},
		Value:  []uint32{threshold, 0, space.FocusScores - 1},
	}
	r.Focus = &space.Focus{Trees: []space.FocusTree{tree}, Keep: keep}
	r.Curriculum = r.Base
	r.Components[0].Over = space.OverCurriculum
	return r
}

func firstScenarios(t *testing.T, s *space.Space, r *space.Round, domain sample.Domain, n int) []space.Scenario {
	t.Helper()
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	scenarios := make([]space.Scenario, n)
	for i := range scenarios {
		scenarios[i], err = sampler.Scenario(domain, 0, uint64(i))
		if err != nil {
			t.Fatal(err)
		}
	}
	return scenarios
}

// smallestDistance returns the distance between the two closest scenarios of a cube.
func smallestDistance(scenarios []space.Scenario) float64 {
	smallest := math.Inf(1)
	for i, a := range scenarios {
		for _, b := range scenarios[:i] {
			squares := 0.0
			for f := range a.Fractions {
				difference := (float64(a.Fractions[f]) - float64(b.Fractions[f])) / space.Whole
				squares += difference * difference
			}
			smallest = min(smallest, squares)
		}
	}
	return math.Sqrt(smallest)
}

// Every scenario has a cube to itself, of a tenth of its share of the volume. Random points are far closer.
func TestKroneckerKeepsTheScenariosOfAllRoundsApart(t *testing.T) {
	const rounds, perRound = 10, 150
	for factors := 1; factors <= 8; factors++ {
		s := cube(factors)
		var all []space.Scenario
		for number := range rounds {
			r := roundFrom(s, 1+uint64(number)*perRound)
			r.Number = number + 1
			all = append(all, firstScenarios(t, s, r, sample.Train, perRound)...)
		}

		if volume := math.Pow(smallestDistance(all), float64(factors)) * float64(len(all)); volume < 0.1 {
			t.Errorf("%d factors: the closest scenarios have %.3g of their share of the volume", factors, volume)
		}
	}
}

func TestKroneckerLeavesNoTwoFactorsCorrelated(t *testing.T) {
	const factors, n = 12, 200
	s := cube(factors)
	for _, start := range []uint64{1, 12_345, 1 << 40} {
		scenarios := firstScenarios(t, s, roundFrom(s, start), sample.Train, n)
		for f := range factors {
			for g := range f {
				agree := 0
				for _, x := range scenarios {
					if x.Fractions[f]>>31 == x.Fractions[g]>>31 {
						agree++
					}
				}
				if agree < 0.38*n || agree > 0.62*n {
					t.Errorf("start %d: factors %d and %d are in the same half in %d of %d", start, f, g, agree, n)
				}
			}
		}
	}
}

// C5: the rig has conditional factors, and constraints on its numeric factors. The focus is on the first of those.
func TestKroneckerDrawsFollowTheDensity(t *testing.T) {
	const n = 40_000
	s := looptest.Rig()
	for name, r := range map[string]*space.Round{
		"plain":        roundFrom(s, 1),
		"mild focus":   focusOnFirstFactor(roundFrom(s, 77), 255, 255, 150),
		"strong focus": focusOnFirstFactor(roundFrom(s, 5000), 511, 9, 199),
	} {
		counts := map[[6]space.Code]float64{}
		for _, x := range firstScenarios(t, s, r, sample.Train, n) {
			counts[[6]space.Code(x.Codes)]++
		}

		sampler, _ := space.NewSampler(s, r)
		for codes, count := range counts {
			// The density of a focus has an estimated normaliser.
			if want := n * sampler.Density(codes[:]); math.Abs(count-want) > 4*math.Sqrt(want+1)+want/50 {
				t.Errorf("%s: scenario %v is drawn %v times, want %.0f", name, codes, count, want)
			}
		}
	}
}

func TestFocusKeepsAsManyKroneckerPointsAsItsDensityAllows(t *testing.T) {
	const n = 2000
	s := cube(3)
	plain := firstScenarios(t, s, roundFrom(s, 1), sample.Train, n)
	focused := firstScenarios(t, s, focusOnFirstFactor(roundFrom(s, 1), 127, 19, 59), sample.Train, n)

	kept := 0
	for i := range plain {
		if slices.Equal(plain[i].Fractions, focused[i].Fractions) {
			kept++
		}
	}

	// The halves have the densities 0.5 and 1.5, so a quarter of the points must move.
	if math.Abs(float64(kept)/n-0.75) > 0.01 {
		t.Errorf("%d of %d points are kept", kept, n)
	}
}

// The slice that the focus avoids is too rare to lower the estimated mean, so no scenario exceeds that mean.
func TestFocusDrawsEvenIfNoScenarioExceedsTheMean(t *testing.T) {
	s := cube(1)
	s.Factors[0].Levels = []space.Level{
		{Name: "rare", Target: 0.00002, High: 1},
		{Name: "usual", Target: 0.99998, Low: 1, High: 2},
	}
	firstScenarios(t, s, focusOnFirstFactor(roundFrom(s, 1), 255, 0, 99), sample.Train, 100_000)
}

// C7: evaluation samples stay independent of the training samples.
func TestKroneckerGivesEachTrainingComponentItsOwnPoints(t *testing.T) {
	s := looptest.Rig()
	r := vectorRound(s, 0,
		space.Component{},
		space.Component{Cover: []space.Slice{looptest.Slice(t, s, "glove", "no")}},
		space.Component{Slice: looptest.Slice(t, s, "glove", "yes")},
		space.Component{Domain: sample.Probe},
		space.Component{Domain: sample.Evaluation},
	)
	space.AssignKronecker(s, r, 501)

	for i, want := range []uint64{501, 0, 1501, 0, 0} {
		if got := r.Components[i].KroneckerStart; got != want {
			t.Errorf("component %d starts at %d, want %d", i, got, want)
		}
	}
}

func TestSpaceWithOnlyStickyNumericFactorsNeedsNoKronecker(t *testing.T) {
	s := cube(1)
	s.Factors[0].Sticky = 4
	if roundFrom(s, 1).Components[0].KroneckerStart != 0 {
		t.Error("the round follows the Kronecker sequence")
	}
}

// I4, C5, golden: these scenarios are identical on any machine and for ever, with a focus and without the sequence too.
func TestKroneckerVectors(t *testing.T) {
	vectors := map[string][]space.Scenario{}
	for _, s := range []*space.Space{looptest.Rig(), cube(9)} {
		for _, start := range []uint64{0, 1, 1 << 40} {
			name := fmt.Sprint(s.Name, " from ", start)
			vectors[name] = firstScenarios(t, s, roundFrom(s, start), sample.Train, 4)
			focused := focusOnFirstFactor(roundFrom(s, start), 63, 199, 19)
			vectors[name+", focused"] = firstScenarios(t, s, focused, sample.Train, 8)
		}
	}
	looptest.Golden(t, "kronecker.json", vectors)
}

func BenchmarkKronecker(b *testing.B) {
	s := cube(5)
	for _, start := range []uint64{0, 1} {
		for _, r := range []*space.Round{roundFrom(s, start), focusOnFirstFactor(roundFrom(s, start), 31, 255, 20)} {
			b.Run(fmt.Sprintf("start=%d/focus=%v", start, r.Focus != nil), func(b *testing.B) {
				sampler, _ := space.NewSampler(s, r)
				for i := range b.N {
					if _, err := sampler.Scenario(sample.Train, 0, uint64(i)); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
