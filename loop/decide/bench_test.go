package decide

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// BenchmarkDecide is a round of the demo in its steady state: three versions of
// 3,000 evaluation rows, four slices that fail, a previous round to step from.
func BenchmarkDecide(b *testing.B) {
	s := looptest.Shapes()
	worse := map[string]float64{"background=metal light=low": .7, "occlusion=strong rotation=r225": .6,
		"background=stripes light=day blur=motion": .6, "background=checker light=glare contrast=infrared": .6}
	e := sized(b, s, 9000, .05, worse)
	budget := space.Budget{Campaign: "c", Number: 1, Train: 1500, Evaluation: space.EvaluationPlan{Target: 1500, Mixture: 1500}}
	first, err := Decide(s, policy(), nil, e, budget, 1)
	if err != nil {
		b.Fatal(err)
	}

	budget.Number = 2
	b.ReportAllocs()
	b.ResetTimer()

	for range b.N {
		if _, err := Decide(s, policy(), &first, e, budget, 1); err != nil {
			b.Fatal(err)
		}
	}
}

var decideLines = flag.Int("decide-lines", 1_000_000, "how many lines BenchmarkDecideMany decides from")

// BenchmarkDecideMany decides from lines of 20 factors: of scenarios that are there once, and of three versions that
// answered the same questions.
func BenchmarkDecideMany(b *testing.B) {
	s := &space.Space{Name: "many", Version: 1}
	for f := range 20 {
		s.Factors = append(s.Factors, space.Factor{Name: fmt.Sprint("f", f), Kind: space.Categorical, Levels: make([]space.Level, 5)})
		for l := range s.Factors[f].Levels {
			s.Factors[f].Levels[l] = space.Level{Name: fmt.Sprint("l", l), Target: .2}
		}
	}

	for name, versions := range map[string]int{"once": 1, "answered by three": 3} {
		b.Run(name, func(b *testing.B) {
			rng, e := rand.New(rand.NewPCG(1, 1)), &evidence.Evidence{}
			for group := range *decideLines / versions {
				l := evidence.Line{Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 1}
				for range s.Factors {
					l.Codes = append(l.Codes, space.Code(rng.IntN(5)))
				}

				for version := range versions {
					if l.Failures = int64(rng.IntN(20) / 19); l.Codes[3] == 1 && l.Codes[7] == 2 {
						l.Failures = int64(rng.IntN(2))
					}
					if l.Age = uint8(version); versions > 1 {
						l.Group = uint32(group + 1)
					}
					e.Append(l)
				}
			}

			e.Sort()
			for b.Loop() {
				r, err := Decide(s, policy(), nil, e, space.Budget{Campaign: "c", Number: 1, Train: 100_000}, 1)
				if err != nil || len(r.Components) < 2 {
					b.Fatal(err, r.Components)
				}
			}
		})
	}
}
