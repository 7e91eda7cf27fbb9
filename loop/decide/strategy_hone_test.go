package decide

import (
	"math"
	"os"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// demoEvidence is what the demo's loop decided its last round from (seed 1):
// 3,000 rows each of three model versions, half drawn from the target and half
// from a mixture with its importance weights, one line per row.
func demoEvidence(t testing.TB, s *space.Space) (rows []evidence.Line) {
	t.Helper()
	object, err := os.ReadFile("testdata/demo-evidence.bin")
	if err != nil {
		t.Fatal(err)
	}

	e, err := evidence.DecodeEvidence(object)
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Validate(s); err != nil {
		t.Fatal(err)
	}

	for i := range e.Len() {
		l := evidence.LineAt(&e, i)
		for range l.Rows {
			rows = append(rows, evidence.Line{Codes: l.Codes, Age: l.Age, Source: l.Source, Origin: l.Origin, Weight: l.Weight, Group: l.Group, Rows: 1})
		}
	}
	return rows
}

// The null calibration: on the demo's evidence, where failures have nothing to do with the
// scenario, at most one decision in twenty boosts anything.
func TestNullEvidenceBoostsNothing(t *testing.T) {
	t.Parallel()
	s := looptest.Shapes()
	rows := demoEvidence(t, s)
	for rate, permutations := range map[float64]int{.06: looptest.Effort(30, 200), .25: looptest.Effort(20, 40)} {
		boosted, slices := 0, 0
		for n := range permutations {
			// Fisher-Yates: the first rate·len(rows) of a shuffled order fail.
			order := make([]int, len(rows))
			for i := range order {
				j := int(sample.Mix64(uint64(n)<<32|uint64(i)) % uint64(i+1))
				order[i], order[j] = order[j], i
			}

			e := &evidence.Evidence{}
			fails := make([]int64, len(rows))
			for _, i := range order[:int(math.Round(rate*float64(len(rows))))] {
				fails[i] = 1
			}

			for i, l := range rows {
				l.Failures = fails[i]
				e.Append(l)
			}

			e.Sort()
			r, err := Decide(s, policy(), nil, e, space.Budget{Campaign: "null", Number: 1, Train: 1500}, 1)
			if err != nil {
				t.Fatal(err)
			}
			if found := len(r.Components) - 1; found > 0 {
				boosted++
				slices += found
			}
		}

		t.Logf("failure rate %v: %d of %d decisions boosted %d slices", rate, boosted, permutations, slices)
		if float64(boosted) > .05*float64(permutations) {
			t.Errorf("failure rate %v: %d of %d decisions boosted something", rate, boosted, permutations)
		}
	}
}
