package decide

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// With any strategy and evidence, every training sample has the held level, and the evaluation samples from the target are
// those of a campaign without the hold.
func TestHoldFixesTrainingSamplesOnly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, p := looptest.DrawValid(t, 4, 4), drawPolicy(t)
		p.Strategy = rapid.SampledFrom(Strategies()).Draw(t, "strategy")

		f := rapid.IntRange(0, len(s.Factors)-1).Draw(t, "factor")
		held := space.Predicate{Factor: f, Level: rapid.IntRange(0, len(s.Factors[f].Levels)-1).Draw(t, "level")}
		var previous *space.Round
		for number := 1; number <= 2; number++ {
			e, b := drawEvidence(t, s, 200), space.Budget{Campaign: "c", Number: number, Train: 100, Evaluation: space.EvaluationPlan{Target: 20}, Revision: space.LatestRevision}
			free, err := Decide(s, p, nil, e, b, 42)
			if err != nil {
				return
			}

			b.Hold = space.Slice{held}
			r, err := Decide(s, p, previous, e, b, 42)
			if refused, ok := err.(*invalid.Error); ok && (refused.Field == "hold" || refused.Field == "floor") {
				return
			} else if err != nil {
				t.Fatal(err)
			}

			scenarios := func(r *space.Round, domain sample.Domain) (all []space.Scenario) {
				sampler, err := space.NewSampler(s, r)
				for _, c := range r.Components {
					for i := uint64(0); err == nil && c.Domain == domain && i < c.Quota; i++ {
						all = append(all, space.Scenario{})
						all[len(all)-1], err = sampler.Scenario(domain, c.Number, i)
					}
				}

				if err != nil {
					t.Fatal(err)
				}
				return all
			}

			for _, scenario := range scenarios(&r, sample.Train) {
				if code := scenario.Codes[f]; code != space.Absent && !held.Holds(code) {
					t.Fatalf("round %d has a training sample with level %d", number, code)
				}
			}
			if got := scenarios(&r, sample.Evaluation); len(got) != 20 || !reflect.DeepEqual(got, scenarios(&free, sample.Evaluation)) {
				t.Fatalf("the hold changes the evaluation samples of round %d", number)
			}
			previous = &r
		}
	})
}
