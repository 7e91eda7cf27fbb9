package decide

import (
	"fmt"
	"testing"

	"hone/internal/lists"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// These spaces are too large to enumerate, so a test that ends has shown that Decide does not enumerate them.

// dependentSpace returns a space of 20 factors of 20 levels, with constraints between neighbours. Without hidden
// classes, the shares of each factor depend on the factor before it. With them, those of every fourth factor depend on
// the class.
func dependentSpace(classes int) *space.Space {
	const levels = 20
	s := looptest.Chained(20, levels, func(i int) (int, int) { return i, i + 1 })
	s.Constraints = s.Constraints[:20]
	if classes > 0 {
		s.Classes = arbitraryShares(7, classes)
	}

	makeDependent := func(f, parent, parentLevels, rows int) {
		sharesOf := func(row int) []float64 { return arbitraryShares(uint64(1000*f+row), levels) }
		s.Factors[f].Given = &space.Given{
			Factor: parent,
			Rows:   lists.Tabulate(rows, sharesOf),
			Of:     lists.Tabulate(parentLevels, func(level int) int { return level % rows }),
		}
		for l := range s.Factors[f].Levels {
			s.Factors[f].Levels[l].Target = 0
		}
	}
	for f := 1; f < len(s.Factors); f++ {
		switch {
		case classes == 0:
			makeDependent(f, f-1, levels, levels)
		case f%4 == 1:
			makeDependent(f, space.Hidden, classes, min(classes, 100))
		}
	}
	return s
}

// arbitraryShares returns n positive shares that sum to 1.
func arbitraryShares(seed uint64, n int) []float64 {
	weights := lists.Tabulate(n, func(i int) float64 { return float64(1 + sample.Mix64(seed+uint64(i))%16) })
	sum := lists.Sum(weights)
	return lists.Map(weights, func(weight float64) float64 { return weight / sum })
}

func TestASpaceOfTwentyDependentFactorsCanBeDecided(t *testing.T) {
	t.Parallel()
	for _, classes := range []int{0, 10, 1000} {
		t.Run(fmt.Sprint(classes, " hidden classes"), func(t *testing.T) {
			s := dependentSpace(classes)
			mustBeValid(t, s)
			e := plantedEvidence(t, s, 3000, .1, sliceRates{"f3=l1 f9=l2": .9})

			r := mustDecide(t, s, newPolicy(), nil, e, newBudget(1, 1500))

			checkEqual(t, "training samples", r.Quota(sample.Train), 1500)
		})
	}
}

func TestASpaceWithTheLargestJointTableCanBeDecided(t *testing.T) {
	long.Large(t)
	t.Parallel()
	largest := looptest.Joint(space.MaxClasses)
	mustBeValid(t, largest)
	if _, err := largest.Census(); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		space      *space.Space
		curriculum float64
	}{
		"without a curriculum": {largest, 0},
		// This takes longer, because a curriculum's density is computed at thousands of points.
		"with a curriculum": {looptest.Joint(looptest.Effort(space.MaxClasses/10, space.MaxClasses)), .5},
	} {
		t.Run(name, func(t *testing.T) {
			e := plantedEvidence(t, c.space, 3000, .1, sliceRates{"f3=l1 f6=l2": .9})
			p := newPolicy()
			p.Shares.TrustRegion = .01 // so that the second round searches for its step

			var r *space.Round
			for number := 1; number <= 2; number++ {
				p.Curriculum.Share = c.curriculum * float64(number)
				r = mustDecide(t, c.space, p, r, e, newBudget(number, 1500))

				checkAtLeast(t, "components", float64(len(r.Components)), 2)
			}
		})
	}
}

// The probability of a scenario of 256 factors is below the smallest float64.
func TestAPinCanEndInASpaceWhoseProbabilitiesUnderflow(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := &space.Space{Name: "wide", Version: 1}
	for f := range space.MaxFactors {
		s.Factors = append(s.Factors, uniformFactor(fmt.Sprint("f", f), 20))
	}
	withPin := newPolicy()
	withPin.Pins = []space.Override{pinOf(.2, "f0", "l0")}

	first := mustDecide(t, s, withPin, nil, nil, newBudget(1, 1500))
	second := mustDecide(t, s, newPolicy(), first, nil, newBudget(2, 1500))

	checkFinite(t, first)
	checkFinite(t, second)
}

func TestRatiosOfProbabilitiesStayAccurateWhenTheProbabilitiesUnderflow(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, classes := range []int{0, 4} {
		t.Run(fmt.Sprint(classes, " hidden classes"), func(t *testing.T) {
			s := looptest.Wide(space.MaxFactors, classes)
			mustBeValid(t, s)
			p := newPolicy()
			p.Shares.TrustRegion = .05
			p.Search.Order = 1

			var r *space.Round
			for i, planted := range []string{"f0=l19", "f3=l2"} {
				e := plantedEvidence(t, s, 2500, .05, sliceRates{planted: .9})
				r = mustDecide(t, s, p, r, e, newBudget(i+1, 1500))

				sampler := newSampler(t, s, r)
				checkFinite(t, r)
				checkIncreasing(t, "1e-4 and the effective size of a sample", 1e-4, r.Effective)
				for _, x := range firstScenarios(t, sampler, r.Components[0], 400) {
					checkAtMost(t, "density, which should underflow", sampler.Density(x.Codes), 1e-300)
					checkWeight(t, sampler, 0, x)
				}
				checkEqual(t, "rows of an estimate", mustNewOffPolicy(t, s, e, sampler).pools[0].rows.Used, 2500)
			}

			// I9: the second round's step ends at the edge of the trust region.
			checkIncreasing(t, "step and 1", r.Step, 1)
			checkNear(t, "divergence", r.KL, .05, .001)
		})
	}
}
