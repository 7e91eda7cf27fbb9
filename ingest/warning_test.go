package ingest

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"hone/loop"
)

func TestScoresThatResembleLossesGetAWarning(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, test := range []struct {
		name  string
		rows  int
		draw  func() float64
		warns bool
	}{
		{"absolute errors", 1000, func() float64 { return math.Abs(random.NormFloat64()) }, true},
		{"tiny squared errors", 100, func() float64 { return math.Pow(1e-6*random.NormFloat64(), 2) }, true},
		{"cross-entropies", 1000, random.ExpFloat64, true},
		{"too few to tell", 99, random.ExpFloat64, false},
		{"ranks", 1000, random.Float64, false},
		{"signed influences", 1000, random.NormFloat64, false},
		{"a rare indicator", 2000, func() float64 { return math.Floor(1.1 * random.Float64()) }, false},
	} {
		b := builder{isScores: true}
		for range test.rows {
			b.outcomes = append(b.outcomes, loop.Outcome{Score: test.draw()})
		}
		if warning := b.warnings(); strings.Contains(warning, "policy tail") != test.warns {
			t.Errorf("%s: the warning is %q", test.name, warning)
		}
	}
}
