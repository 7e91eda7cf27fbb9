package decide

import (
	"fmt"
	"math"
	"os"
	"slices"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// demoRows returns the rows that the demo decided its last round from, with seed 1, but without their failures. Each of
// three model versions has 3,000 rows: half from the target, and half from a mixture with importance weights.
func demoRows(t testing.TB, s *space.Space) (rows []evidence.Line) {
	t.Helper()
	data, err := os.ReadFile("testdata/demo-evidence.bin")
	if err != nil {
		t.Fatal(err)
	}
	e, err := evidence.DecodeEvidence(data)
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Validate(s); err != nil {
		t.Fatal(err)
	}

	for i := range e.Len() {
		l := evidence.LineAt(&e, i)
		for range l.Rows {
			rows = append(rows, evidence.Line{
				Codes:  l.Codes,
				Age:    l.Age,
				Source: l.Source,
				Origin: l.Origin,
				Weight: l.Weight,
				Group:  l.Group,
				Rows:   1,
			})
		}
	}
	return rows
}

// failAtRandom returns evidence in which the given fraction of the rows fails, whatever their scenarios.
func failAtRandom(rows []evidence.Line, rate float64, seed uint64) *evidence.Evidence {
	order := make([]int, len(rows))
	for i := range order { // a Fisher-Yates shuffle
		j := sample.Mix64(seed<<32|uint64(i)) % uint64(i+1)
		order[i] = order[j]
		order[j] = i
	}

	rows = slices.Clone(rows)
	failures := int(math.Round(rate * float64(len(rows))))
	for _, i := range order[:failures] {
		rows[i].Failures = 1
	}
	return sortedEvidence(rows...)
}

func TestRandomFailuresCauseABoostInAtMostOneRoundOfTwenty(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := looptest.Shapes()
	rows := demoRows(t, s)
	b := space.Budget{Campaign: "null", Number: 1, Train: 1500}

	for rate, runs := range map[float64]int{.06: looptest.Effort(30, 200), .25: looptest.Effort(20, 40)} {
		t.Run(fmt.Sprint("failure rate ", rate), func(t *testing.T) {
			withBoosts := 0
			for seed := range uint64(runs) {
				r := mustDecide(t, s, newPolicy(), nil, failAtRandom(rows, rate, seed), b)
				if len(r.Components) > 1 {
					withBoosts++
				}
			}

			t.Logf("%d of %d rounds have boosts", withBoosts, runs)
			checkAtMost(t, "rounds with boosts", float64(withBoosts), .05*float64(runs))
		})
	}
}
