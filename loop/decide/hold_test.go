package decide

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

func TestAHoldFixesALevelInTrainingSamplesOnly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 4)
		p := drawPolicy(t)
		p.Strategy = drawOneOf(t, "strategy", Strategies()...)
		factor := rapid.IntRange(0, len(s.Factors)-1).Draw(t, "factor")
		level := rapid.IntRange(0, len(s.Factors[factor].Levels)-1).Draw(t, "level")

		var previous *space.Round
		for number := 1; number <= 2; number++ {
			e := drawEvidence(t, s, 200)
			b := newBudget(number, 100)
			b.Evaluation.Target = 20
			withoutHold, err := Decide(s, p, nil, e, b, propertySeed)
			if err != nil {
				return
			}
			b.Hold = levelSlice(factor, level)

			r, err := Decide(s, p, previous, e, b, propertySeed)
			if isRejectionOf(err, "hold", "floor") {
				return
			}
			if err != nil {
				t.Fatal(err)
			}

			for _, x := range scenariosOf(t, s, &r, sample.Train) {
				if code := x.Codes[factor]; code != space.Absent {
					checkEqual(t, "level of a training sample", code, space.Code(level))
				}
			}
			evaluation := scenariosOf(t, s, &r, sample.Evaluation)
			checkEqual(t, "evaluation samples", len(evaluation), 20)
			if !reflect.DeepEqual(evaluation, scenariosOf(t, s, &withoutHold, sample.Evaluation)) {
				t.Fatalf("the hold changes the evaluation samples of round %d", number)
			}
			previous = &r
		}
	})
}
