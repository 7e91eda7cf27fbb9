package decide

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

func quotasOf(components []space.Component) []uint64 {
	return lists.Map(components, func(c space.Component) uint64 { return c.Quota })
}

// No other allocation of the same total is nearer to the shares.
func TestQuotasAreRoundedUpForTheLargestRemainders(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		thresholds := space.Quantise(looptest.DrawWeights(t))
		total := drawOneOf[uint64](t, "total", 0, 1, 10, 1500, sample.MaxQuota-1)
		components := lists.Tabulate(len(thresholds), func(i int) space.Component {
			return space.Component{Share: space.LevelMass(thresholds, i)}
		})

		new(decision).allocate(components, total)

		leastRoundedUp := uint64(space.Whole)
		mostRoundedDown := uint64(0)
		for _, c := range components {
			exact := c.Share * total // in units of 2^-32; the total is below 2^32, so this does not overflow
			remainder := exact % space.Whole
			switch c.Quota {
			case exact / space.Whole:
				mostRoundedDown = max(mostRoundedDown, remainder)
			case exact/space.Whole + 1:
				leastRoundedUp = min(leastRoundedUp, remainder)
			default:
				t.Fatalf("got quota %d, want %v of %d rounded up or down", c.Quota, fraction(c.Share), total)
			}
		}
		checkEqual(t, "sum of the quotas", totalQuota(components), total)
		checkAtMost(t, "largest remainder that was rounded down", float64(mostRoundedDown), float64(leastRoundedUp))
	})
}

// C6.
func TestQuotaByDividesEachComponentExactlyAmongTheLevels(t *testing.T) {
	s := looptest.Shapes()
	shape := s.Factor("shape")
	e := darkMetalFails(t, 4000)
	unsplit := decideFirstRound(t, e)
	b := newBudget(1, 1500)
	b.QuotaBy = "shape"

	r := mustDecide(t, s, newPolicy(), nil, e, b)

	sampler := newSampler(t, s, r)
	for _, whole := range unsplit.Components {
		parts := lists.Filter(r.Components, func(c space.Component) bool { return c.Slice.Equal(whole.Slice) })
		checkEqual(t, "samples of "+s.Describe(whole.Slice), totalQuota(parts), whole.Quota)
		checkEqual(t, "share of "+s.Describe(whole.Slice), totalShare(parts), whole.Share)
		for _, part := range parts {
			checkRoundedQuota(t, part.Quota, float64(whole.Quota)*space.LevelShare(r.Base[shape], part.By.Level))
			for _, x := range firstScenarios(t, sampler, part, part.Quota) {
				checkEqual(t, "shape of a sample", int(x.Codes[shape]), part.By.Level)
			}
		}
	}
}

// C6, I9.
func TestQuotaByGivesEvenTheRarestLevelAPositiveShare(t *testing.T) {
	s := looptest.OneFactor(4)
	class := looptest.Categorical("class", "common", 1-2e-10, "rare", 1e-10, "never", 0., "also rare", 1e-10)
	s.Factors = append(s.Factors, class)
	e := &evidence.Evidence{}
	for level, failures := range []int64{10, 10, 60, 10} {
		e.Append(realLine(1000, failures, space.Code(level), space.Unknown))
	}
	p := newPolicy()
	p.Floor = 0
	b := newBudget(1, 1500)
	b.QuotaBy = "class"

	r := mustDecide(t, s, p, nil, e, b)

	checkInvariants(t, s, p, nil, r, b)
	notReplayed := lists.Count(r.Components, func(c space.Component) bool { return !c.Replay })
	checkEqual(t, "components of the base and one boost in three classes", notReplayed, 6)
}

// C6, I9.
func TestTheSmallestPinCanBeSplitAmongTheMostLevelsBesideCoverage(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := looptest.OneFactor(3)
	s.Factors = append(s.Factors, uniformFactor("class", space.MaxQuotaLevels))
	p := policyWithPins(pinOf(space.MinShare, "f", "l1"))
	p.Coverage = Coverage{Order: 1, Samples: 1, Share: .5}

	for _, train := range []uint64{1, 100, 1e6, sample.MaxQuota - 1} {
		t.Run(fmt.Sprint(train, " samples"), func(t *testing.T) {
			b := newBudget(1, train)
			b.QuotaBy = "class"

			r := mustDecide(t, s, p, nil, nil, b)

			checkEqual(t, "sum of the shares", totalShare(r.Components), space.Whole)
			checkEqual(t, "sum of the quotas", totalQuota(r.Components), train)
			pinned := float64(totalShare(sliceComponents(r)))
			checkNear(t, "share of the pin, in units of 2^-32", pinned, space.MinShare*space.Whole, 1)
			checkComponentsAreWellFormed(t, s, r)
			for _, c := range coverageComponents(r) {
				checkEqual(t, "samples of a coverage component", c.Quota, uint64(len(c.Cover)))
			}
		})
	}
}

func TestQuotaBySplitsARunOfLevelsIntoExactlyThoseLevels(t *testing.T) {
	const speed = 2
	levelsOneToThree := space.Predicate{Factor: speed, Level: 1, Run: 2}
	b := requestBudget(space.Request{Slice: space.Slice{{Factor: 0, Level: 1}, levelsOneToThree}, Count: 31})
	b.QuotaBy = "speed"

	r := mustDecide(t, looptest.Weather(), nil, nil, nil, b)

	checkEqual(t, "components", len(r.Components), 3)
	for i, c := range r.Components {
		checkEqual(t, "level of the component", c.Fixed().Level(speed), 1+i)
		checkEqual(t, "level of its quota", c.By.Level, 1+i)
	}
	quotas := quotasOf(r.Components)
	checkEqual(t, "samples", lists.Sum(quotas), 31)
	checkAtMost(t, "difference between quotas", float64(slices.Max(quotas)-slices.Min(quotas)), 1)
}

// C6: the gears fail. The weights must still undo the steering.
func TestStatedSharesHoldTheClassesAndSteerWithinThem(t *testing.T) {
	s := pressSpace()
	light, part := s.Factor("light"), s.Factor("part")
	b := newBudget(1, 10_000)
	b.QuotaBy = "part"
	b.StatedShares = true
	b.TargetQuotas = true

	r := mustDecide(t, s, newPolicy(), nil, darkGearFails(), b)

	sampler := newSampler(t, s, r)
	var gears, darkGears, weightOfGears, weightOfDarkGears float64
	for _, c := range r.Components {
		for _, x := range firstScenarios(t, sampler, c, c.Quota) {
			isGear := float64(lists.OneIf(x.Codes[part] == 1))
			isDark := float64(lists.OneIf(x.Codes[light] == 0))
			weight := sampler.ScenarioWeight(c.Domain, c.Number, x)
			gears += isGear
			darkGears += isGear * isDark
			weightOfGears += isGear * weight
			weightOfDarkGears += isGear * isDark * weight
		}
	}
	checkNear(t, "gears", gears, 5000, 1)
	checkAtLeast(t, "dark gears", darkGears, 1500)
	checkNear(t, "weight of the gears", weightOfGears, 5000, 100)
	checkNear(t, "weight of the dark gears", weightOfDarkGears, 1000, 50)
}
