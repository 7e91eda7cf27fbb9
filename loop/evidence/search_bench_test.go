package evidence

import (
	"math"
	"math/rand/v2"
	"testing"

	"hone/loop/space"
)

// BenchmarkCover searches a table of 30,000 rows and 13 factors, ranking slices as
// decisions do and as surveys do.
func BenchmarkCover(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	effects := make([]float64, 13*8)
	for i := range effects {
		effects[i] = .3 * rng.NormFloat64()
	}

	r := clips(rng, 30_000, 1, 13, 8, func(codes []space.Code, _ float64) float64 {
		x := -2.
		for f, code := range codes {
			x += effects[8*f+int(code)]
		}
		return bernoulli(rng, 1/(1+math.Exp(-x)))
	})
	r.Group = nil

	for name, shrinks := range map[string]bool{"by standard score": false, "by what to expect": true} {
		b.Run(name, func(b *testing.B) {
			found := 0
			for b.Loop() {
				counts := r.newSliceCounts(&Survey{}, DefaultSearch())
				counts.shrinks = shrinks
				found = len(counts.Cover(restFailsLess, nil))
			}
			b.ReportMetric(float64(found), "findings")
		})
	}
}
