package decide

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// pairCoveragePolicy returns a policy that asks for samples of every pair of levels.
func pairCoveragePolicy() *Policy {
	p := newPolicy()
	p.Coverage.Order = 2
	return p
}

func coverageRows(r *space.Round) int {
	return lists.SumOf(trainingComponents(r), func(c space.Component) int { return len(c.Cover) })
}

// I4, I9.
func TestCoverageCoversAllAllowedPairsOverSeveralRoundsAndThenStops(t *testing.T) {
	s := looptest.Shapes()
	s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "light", "glare"), Share: .25}}
	for name, quotaBy := range withAndWithoutQuotaBy("shape") {
		t.Run(name, func(t *testing.T) {
			counts := mustCountCombinations(t, s, 2)
			var r *space.Round
			for number := 1; number <= 20; number++ {
				b := newBudget(number, 200)
				b.QuotaBy = quotaBy
				b.Evaluation.Mixture = 100

				r = mustDecideWithSeed(t, s, pairCoveragePolicy(), r, nil, b, 5)

				checkRoundWithCoverage(t, s, r, counts)
				if quotaBy == "" {
					checkAtLeast(t, "share of the protected slice", glareOutsideCoverage(s, r), .25-1e-8)
				}
				if coverageRows(r) == 0 {
					break
				}
			}

			checkEqual(t, "coverage rows of the last round", coverageRows(r), 0)
			checkAtLeast(t, "first round without coverage", float64(r.Number), 3)
			// The constraint on foliage forbids six pairs.
			checkAtMost(t, "pairs that lack samples", float64(counts.numUncovered(5)), 6)
		})
	}
}

// checkRoundWithCoverage checks a round of 200 samples, and adds its training samples to counts.
func checkRoundWithCoverage(t *testing.T, s *space.Space, r *space.Round, counts *combinationCounts) {
	t.Helper()
	checkEqual(t, "sum of the training shares", totalShare(trainingComponents(r)), space.Whole)
	checkEqual(t, "training samples", r.Quota(sample.Train), 200)
	checkAtMost(t, "coverage rows", float64(coverageRows(r)), 10)
	if r.Memory.Covered == nil {
		t.Fatalf("round %d does not remember what is covered", r.Number)
	}
	checkEqual(t, "bytes of the remembered counts", len(r.Memory.Covered.Counts), (len(counts.count)+1)/2)

	sampler := newSampler(t, s, r)
	for _, c := range trainingComponents(r) {
		if len(c.Cover) > 0 {
			checkEqual(t, "samples of a coverage component", c.Quota, uint64(len(c.Cover)))
			checkEqual(t, "coverage gives a reason", c.Reason != nil && c.Reason.Sentence != "", true)
		}
		for index, x := range firstScenarios(t, sampler, c, c.Quota) {
			if len(c.Cover) > 0 && !c.Cover[index].Matches(x.Codes) {
				t.Fatalf("sample %d lies outside its row %s", index, s.Describe(c.Cover[index]))
			}
			if c.By != nil && x.Codes[c.By.Factor] != space.Code(c.By.Level) {
				t.Fatalf("sample %d lacks the level %+v of its quota", index, c.By)
			}
			checkWeight(t, sampler, c.Number, x)
			counts.add(x.Codes)
		}
	}
}

// glareOutsideCoverage returns the share of light=glare, the space's protected slice, from its own component and the
// base.
func glareOutsideCoverage(s *space.Space, r *space.Round) (share float64) {
	glare := s.Protected[0].Slice
	inBase := space.LevelShare(r.Base[glare[0].Factor], glare[0].Level)
	for _, c := range trainingComponents(r) {
		switch {
		case len(c.Cover) > 0: // does not count
		case c.Slice.Equal(glare):
			share += fraction(c.Share)
		case len(c.Slice) == 0:
			share += fraction(c.Share) * inBase
		}
	}
	return share
}

func TestTheDensityOfACoverageComponentSumsToOne(t *testing.T) {
	spacesWithRows := 0

	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 4, 3)
		base := space.BaseMarginals(s, .3)
		rows := mustCover(t, s, mustCountCombinations(t, s, 1), base, 2, 6)
		if len(rows) == 0 {
			return
		}
		spacesWithRows++
		coverage := space.Component{Over: space.OverBase, Cover: rows, Share: space.Whole, Quota: uint64(len(rows))}

		sampler := newSampler(t, s, &space.Round{
			Campaign:   "c",
			Number:     1,
			Base:       base,
			Target:     base,
			Components: []space.Component{coverage},
		})

		total := 0.0
		for _, x := range looptest.Enumerate(s, base) {
			if space.Feasible(s, x.Codes) {
				total += sampler.Density(x.Codes)
			}
		}
		checkNear(t, "sum of the density", total, 1, 1e-6)
	})

	checkAtLeast(t, "spaces with anything to cover", float64(spacesWithRows), 10)
}

// Coverage takes samples from the base, which alone was just enough for the slice.
func TestAProtectedSliceGetsAComponentIfCoverageLeavesTooLittleOfTheBase(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := looptest.Shapes()
	p := pairCoveragePolicy()
	glare := looptest.Slice(t, s, "light", "glare")
	inBase, err := space.NewFeasibility(s).Mass(space.BaseMarginals(s, p.Floor), glare)
	if err != nil {
		t.Fatal(err)
	}
	s.Protected = []space.Protected{{Slice: glare, Share: inBase - 1e-4}}

	r := mustDecide(t, s, p, nil, nil, newBudget(1, 1000))

	mustHaveComponent(t, r, glare)
	checkProtectedSlicesAndPinnedFactors(t, s, r, 1e-8)
	checkNoNote(t, r, "without a component")
}

func TestCoverageAndAPinBothGetTheirExactShares(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const train = 10_000
	for _, c := range []struct{ pinned, protected float64 }{{.3, 0}, {.3, .2}, {.64, 0}, {.64, .2}, {.998, 0}} {
		t.Run(fmt.Sprintf("%v pinned, %v protected", c.pinned, c.protected), func(t *testing.T) {
			s := looptest.Shapes()
			s.Factors = s.Factors[:7] // few enough scenarios to enumerate
			if c.protected > 0 {
				s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "light", "low"), Share: c.protected}}
			}
			p := pairCoveragePolicy()
			p.Pins = []space.Override{pinOf(c.pinned, "light", "glare")}
			if c.pinned > .9 {
				p.Shares.Base = .001
			}

			var r *space.Round
			for number := 1; number <= 3; number++ {
				r = mustDecide(t, s, p, r, nil, newBudget(number, train))

				pin := mustHaveComponent(t, r, looptest.Slice(t, s, "light", "glare"))
				checkNear(t, "share of the pin", fraction(pin.Share), c.pinned, 1e-8)
				checkNear(t, "samples of the pin", float64(pin.Quota), train*c.pinned, 1)
				for _, coverage := range coverageComponents(r) {
					rows := float64(len(coverage.Cover))
					checkNear(t, "share of coverage", fraction(coverage.Share), rows/train, 1e-8)
				}
				if number == 1 && coverageRows(r) == 0 {
					t.Error("the first round has no coverage")
				}
				if number != 2 { // the enumeration is slow
					checkProtectedSlicesAndPinnedFactors(t, s, r, 1e-8)
				}
			}
		})
	}
}

func TestARoundThatIsTooSmallForCoverageRemembersWhatIsCovered(t *testing.T) {
	s := looptest.Shapes()
	r := mustDecide(t, s, pairCoveragePolicy(), nil, nil, newBudget(1, 1000))

	for _, train := range []uint64{5, 0, 5} {
		r = mustDecide(t, s, pairCoveragePolicy(), r, nil, newBudget(r.Number+1, train))

		covered := r.Memory.Covered
		if covered == nil || strings.Trim(string(covered.Counts), "\x00") == "" {
			t.Errorf("round %d has forgotten what is covered", r.Number)
		}
	}
}

// C6: a row over so many factors is less likely than any slice, but it still has a level of quota_by and a weight.
func TestCoverageOfManyFactorsHasExactQuotasAndFiniteWeights(t *testing.T) {
	s := looptest.Wide(120, 0)
	last := len(s.Factors) - 1
	s.Constraints = []space.Constraint{forbid(levelSet(0, 1), levelSet(last, 2))}
	p := newPolicy()
	p.Coverage = Coverage{Order: 1, Samples: 5, Share: .1}
	b := newBudget(1, 1000)
	b.QuotaBy = s.Factors[last].Name

	r := mustDecide(t, s, p, nil, nil, b)

	checkEqual(t, "coverage rows", coverageRows(r), 100)
	checkEqual(t, "training samples", r.Quota(sample.Train), 1000)
	sampler := newSampler(t, s, r)
	for _, c := range r.Components {
		for _, x := range firstScenarios(t, sampler, c, min(c.Quota, 5)) {
			checkWeight(t, sampler, c.Number, x)
		}
	}
}

// The samples of a search are not in the training set, so they cover nothing.
func TestCoverageStartsAgainAfterASearch(t *testing.T) {
	s := looptest.Shapes()
	p := newPolicy()
	p.Coverage.Order = 1
	first := mustDecideWithSeed(t, s, p, nil, nil, space.Budget{Number: 1, Train: 2000}, 5)

	for _, afterSearch := range []bool{false, true} {
		b := space.Budget{Number: 2, Train: 2000, AfterSearch: afterSearch}
		second := mustDecideWithSeed(t, s, p, first, nil, b, 5)

		checkEqual(t, "the second round has coverage", len(second.Components) > 1, afterSearch)
	}
}

func TestInvalidCoverageSettingsAreRejected(t *testing.T) {
	for field, coverage := range map[string]Coverage{
		"coverage.order":      {Order: 4, Samples: 5, Share: .1},
		"coverage.samples":    {Order: 2, Samples: 15, Share: .1},
		"coverage.share":      {Order: 2, Samples: 5, Share: math.NaN()},
		"coverage.factors[1]": {Order: 2, Samples: 5, Share: .1, Factors: []string{"a", "a"}},
	} {
		t.Run(field, func(t *testing.T) {
			p := newPolicy()
			p.Coverage = coverage

			checkRejected(t, p.Validate(), field)
		})
	}
}

// Policies that were stored before coverage existed have the zero value.
func TestAPolicyWithoutCoverageSettingsIsValid(t *testing.T) {
	p := newPolicy()
	p.Coverage = Coverage{}

	if err := p.Validate(); err != nil {
		t.Error(err)
	}
}

func TestCoverageOfAFactorThatTheSpaceLacksIsRejected(t *testing.T) {
	p := newPolicy()
	p.Coverage = Coverage{Order: 2, Samples: 5, Share: .1, Factors: []string{"light", "pose"}}

	_, err := Decide(looptest.Shapes(), p, nil, nil, newBudget(1, 100), 1)

	checkRejected(t, err, "coverage.factors")
}
