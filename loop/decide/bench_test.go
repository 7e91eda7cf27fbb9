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

// BenchmarkDecide decides a round of the demo in its steady state: 9,000 evaluation rows, four failing slices, and a
// previous round.
func BenchmarkDecide(b *testing.B) {
	s := looptest.Shapes()
	e := plantedEvidence(b, s, 9000, .05, sliceRates{
		"background=metal light=low":                       .7,
		"occlusion=strong rotation=r225":                   .6,
		"background=stripes light=day blur=motion":         .6,
		"background=checker light=glare contrast=infrared": .6,
	})
	budget := newBudget(1, 1500)
	budget.Evaluation = space.EvaluationPlan{Target: 1500, Mixture: 1500}
	first := mustDecide(b, s, newPolicy(), nil, e, budget)
	budget.Number = 2
	b.ReportAllocs()

	for b.Loop() {
		mustDecide(b, s, newPolicy(), first, e, budget)
	}
}

var decideLines = flag.Int("decide-lines", 1_000_000, "how many lines BenchmarkDecideMany decides from")

// BenchmarkDecideMany decides from many lines of 20 factors. Each scenario has an outcome of one model version, or of
// three.
func BenchmarkDecideMany(b *testing.B) {
	s := &space.Space{Name: "many", Version: 1}
	for f := range 20 {
		s.Factors = append(s.Factors, uniformFactor(fmt.Sprint("f", f), 5))
	}

	for name, versions := range map[string]int{"once": 1, "answered by three": 3} {
		b.Run(name, func(b *testing.B) {
			e := manyLines(s, *decideLines/versions, versions)

			for b.Loop() {
				r := mustDecide(b, s, newPolicy(), nil, e, newBudget(1, 100_000))
				if len(r.Components) < 2 {
					b.Fatal("the search found no slice")
				}
			}
		})
	}
}

// manyLines returns one row for each random scenario and model version. One pair of levels fails in half of its rows,
// and the rest in 5%.
func manyLines(s *space.Space, scenarios, versions int) *evidence.Evidence {
	random := rand.New(rand.NewPCG(1, 1))
	e := &evidence.Evidence{}
	for scenario := range scenarios {
		l := syntheticLine(1, 0)
		for range s.Factors {
			l.Codes = append(l.Codes, space.Code(random.IntN(5)))
		}
		if versions > 1 {
			l.Group = uint32(scenario + 1)
		}

		for version := range versions {
			l.Age = uint8(version)
			l.Failures = int64(random.IntN(20) / 19)
			if l.Codes[3] == 1 && l.Codes[7] == 2 {
				l.Failures = int64(random.IntN(2))
			}
			e.Append(l)
		}
	}

	e.Sort()
	return e
}

// BenchmarkDecideWoven shows that the cost of Decide is proportional to the numbers of factors and hidden classes.
func BenchmarkDecideWoven(b *testing.B) {
	for _, classes := range []int{0, 10, 1000} {
		b.Run(fmt.Sprintf("classes=%d", classes), func(b *testing.B) {
			s := dependentSpace(classes)
			e := plantedEvidence(b, s, 3000, .1, sliceRates{"f3=l1 f9=l2": .9})

			for b.Loop() {
				mustDecide(b, s, newPolicy(), nil, e, newBudget(1, 1500))
			}
		})
	}
}

// BenchmarkMake decides the longest list of requests, which should take well under a second.
func BenchmarkMake(b *testing.B) {
	s := looptest.OneFactor(3)
	for i := range 9 {
		s.Factors = append(s.Factors, looptest.Categorical(fmt.Sprintf("f%c", 'b'+i), "a", .5, "b", .25, "c", .25))
	}
	requests := make([]space.Request, space.MaxRequests)
	for i := range requests {
		requests[i].Count = 1
		requests[i].Slice = space.Slice{
			{Factor: 1, Level: i % 3},
			{Factor: 2, Level: i / 3 % 3},
			{Factor: 3, Level: i / 9 % 3},
			{Factor: 4, Level: i / 27 % 3},
		}
	}

	for b.Loop() {
		mustDecide(b, s, nil, nil, nil, requestBudget(requests...))
	}
}
