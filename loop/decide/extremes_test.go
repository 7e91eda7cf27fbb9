package decide

import (
	"fmt"
	"math"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// mostRowsAllowed returns the largest valid evidence on three levels. The last fails twice as often as the others.
func mostRowsAllowed() *evidence.Evidence {
	return evidenceByLevel(3, evidence.MaxTotalRows/3, failing(1e9, 1e9, 2e9))
}

func TestOnlyAPlantedLevelIsBoostedOnExtremeEvidence(t *testing.T) {
	const most = space.MaxLevels
	alternating := func(level int) int64 { return int64(level % 2) }
	onlyTheLast := func(level int) int64 { return int64(level/(most-1)) * 39 }
	for name, c := range map[string]struct {
		levels   int
		evidence *evidence.Evidence
		boosts   int
	}{
		"no evidence":                {3, nil, 0},
		"no failures":                {3, evidenceByLevel(3, 5000, failing(0)), 0},
		"only failures":              {3, evidenceByLevel(3, 5000, failing(5000)), 0},
		"one row":                    {3, evidenceByLevel(1, 1, failing(0)), 0},
		"one level":                  {1, evidenceByLevel(1, 5000, failing(700)), 0},
		"10,000 levels":              {most, evidenceByLevel(most, 40, alternating), 0},
		"10,000 levels, one planted": {most, evidenceByLevel(most, 40, onlyTheLast), 1},
		"a trillion rows":            {3, mostRowsAllowed(), 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := looptest.OneFactor(c.levels)
			mustBeValid(t, s)
			p := newPolicy()
			p.MinimumRows = 1

			var previous *space.Round
			for number := 1; number <= 2; number++ {
				b := newBudget(number, 1500)
				r := mustDecide(t, s, p, previous, c.evidence, b)

				checkInvariants(t, s, p, previous, r, b)
				checkEqual(t, "components beside the base", len(r.Components)-1, c.boosts)
				previous = r
			}
		})
	}
}

func TestEveryStrategyDecidesAndSimulatesFiniteNumbersOnExtremeEvidence(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const most = space.MaxLevels
	three := looptest.OneFactor(3)
	withUnusedLevel := looptest.OneFactor(5)
	withUnusedLevel.Factors[0].Levels[0].Target = 0
	withUnusedLevel.Factors[0].Levels[1].Target = .4
	falling := func(level int) int64 { return int64(2900 / (level + 1)) }
	cycling := func(level int) int64 { return int64(level % 40) }

	for name, c := range map[string]struct {
		space    *space.Space
		evidence *evidence.Evidence
	}{
		"no evidence":              {three, &evidence.Evidence{}},
		"one row":                  {three, evidenceByLevel(1, 1, failing(0))},
		"one failure":              {three, evidenceByLevel(1, 1, failing(1))},
		"no failures":              {three, evidenceByLevel(3, 5000, failing(0))},
		"only failures":            {three, evidenceByLevel(3, 5000, failing(5000))},
		"one level":                {looptest.OneFactor(1), evidenceByLevel(1, 5000, failing(700))},
		"a level without a target": {withUnusedLevel, evidenceByLevel(5, 3000, falling)},
		"10,000 levels":            {looptest.OneFactor(most), evidenceByLevel(most, 40, cycling)},
		"a trillion rows":          {three, mostRowsAllowed()},
	} {
		for _, strategy := range Strategies() {
			t.Run(name+"/"+strategy, func(t *testing.T) {
				p := newPolicy()
				p.Strategy = strategy
				p.MinimumRows = 1
				p.Curriculum.Share = .3
				b := newBudget(1, 1500)
				b.Evaluation = space.EvaluationPlan{Target: 50, Mixture: 50, Probe: 50}

				first := mustDecide(t, c.space, p, nil, c.evidence, b)
				b.Number = 2
				second := mustDecide(t, c.space, p, first, c.evidence, b)
				simulation := NewSimulation(c.space)
				outcomes := mustNewOffPolicy(t, c.space, c.evidence)
				if err := simulation.Add(outcomes, nil, []*space.Round{second}, []*space.Round{first}); err != nil {
					t.Fatal(err)
				}

				checkFinite(t, first)
				checkFinite(t, second)
				for _, round := range simulation.Rounds {
					checkSimulatedNumbersAreFinite(t, round)
				}
			})
		}
	}
}

func checkSimulatedNumbersAreFinite(t *testing.T, round SimulatedRound) {
	t.Helper()
	numbers := []float64{round.KL, round.Beyond, round.Candidate.Effective, round.Current.Effective}
	for _, y := range round.Yields {
		if y.Candidate != nil {
			numbers = append(numbers, y.Candidate.Rate.Lower, y.Candidate.Rate.Expected, y.Candidate.Rate.Upper)
		}
	}
	for i, x := range numbers {
		checkBetween(t, fmt.Sprintf("number %d of %v", i, numbers), x, 0, math.MaxFloat64)
	}
}

// Such a level never occurs in deployment, so its failures have no value.
func TestALevelWithoutATargetShareIsNeverDrawn(t *testing.T) {
	s := looptest.OneFactor(4)
	s.Factors[0].Levels[0].Target = 0
	s.Factors[0].Levels[1].Target = .5
	e := evidenceByLevel(4, 3000, failing(2900, 30))

	for _, floor := range []float64{0, .2} {
		for name, quotaBy := range withAndWithoutQuotaBy("f") {
			t.Run(fmt.Sprintf("floor %v, %s", floor, name), func(t *testing.T) {
				p := newPolicy()
				p.Floor = floor
				b := newBudget(1, 1500)
				b.QuotaBy = quotaBy

				r := mustDecide(t, s, p, nil, e, b)

				checkNoComponent(t, r, levelSlice(0, 0))
				checkEqual(t, "the base draws the level", space.LevelMass(r.Base[0], 0) > 0, false)
			})
		}
	}
}

// infeasibleFailures returns a space, and evidence whose only frequent failures lie in slices that it cannot generate.
func infeasibleFailures(t *testing.T) (*space.Space, *evidence.Evidence) {
	s := looptest.OneFactor(20)
	s.Factors = append(s.Factors,
		looptest.Categorical("g", "no", .5, "yes", .5),
		looptest.Categorical("h", "a", .5, "b", .5),
		looptest.Categorical("k", "rare", .0005, "common", .9995),
	)
	s.Factors[2].When = new(levelSet(1, 1))
	s.Constraints = []space.Constraint{
		implies(levelSet(0, 0), levelSet(3, 0)),
		forbid(levelSet(0, 1), levelSet(1, 1)),
	}
	mustBeValid(t, s)

	var lines []evidence.Line
	for level := range space.Code(20) {
		lines = append(lines, realLine(300, 3, level, 0, space.Absent, 1))
	}
	lines = append(lines,
		realLine(400, 390, 0, space.Unknown, space.Unknown, space.Unknown), // almost forbidden: f=l0 needs k=rare
		realLine(400, 390, 1, 1, 0, 1),                                     // forbidden
		realLine(400, 390, 5, 0, 1, 1),                                     // impossible: h is absent if g=no
	)
	return s, sortedEvidence(lines...)
}

func TestAFailingSliceThatCannotBeGeneratedIsNotBoosted(t *testing.T) {
	s, e := infeasibleFailures(t)
	p := newPolicy()
	p.Floor = 0
	b := newBudget(1, 1500)

	r := mustDecide(t, s, p, nil, e, b)

	checkInvariants(t, s, p, nil, r, b)
	for _, c := range r.Components {
		isAlmostForbidden := c.Slice.Level(0) == 0
		isForbidden := c.Slice.Level(0) == 1 && c.Slice.Level(1) == 1
		if isAlmostForbidden || isForbidden {
			t.Errorf("%s is boosted", s.Describe(c.Slice))
		}
	}
}

func TestQuotaByIsRejectedIfOneOfItsLevelsIsAlmostForbidden(t *testing.T) {
	s, e := infeasibleFailures(t)
	p := newPolicy()
	p.Floor = 0
	b := newBudget(1, 1500)
	b.QuotaBy = "f"

	_, err := Decide(s, p, nil, e, b, 1)

	checkRejected(t, err, "quota_by", "f=l0")
}
