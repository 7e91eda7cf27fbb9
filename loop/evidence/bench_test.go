package evidence

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/space"
)

// BenchmarkSort puts a million lines into order, of which no two are alike: 20 factors of 5 levels.
func BenchmarkSort(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	e := Evidence{Codes: make([][]space.Code, 20)}
	for range 1_000_000 {
		for f := range e.Codes {
			e.Codes[f] = append(e.Codes[f], space.Code(rng.IntN(5)))
		}
		e.From, e.Age, e.Source, e.Origin = append(e.From, 0), append(e.Age, uint8(rng.IntN(3))), append(e.Source, evidenceSources[rng.IntN(2)]), append(e.Origin, Real)
		e.Weight, e.Group = append(e.Weight, MicroUnits+int64(rng.IntN(1000))), append(e.Group, 0)
		e.Rows, e.Failures, e.Loss = append(e.Rows, 1), append(e.Failures, int64(rng.IntN(10)/9)), append(e.Loss, 0)
	}

	for b.Loop() {
		b.StopTimer()
		c := e
		c.Codes = slices.Clone(e.Codes)
		for f := range c.Codes {
			c.Codes[f] = slices.Clone(e.Codes[f])
		}
		c.Age, c.Source, c.Origin, c.Weight, c.Group = slices.Clone(e.Age), slices.Clone(e.Source), slices.Clone(e.Origin), slices.Clone(e.Weight), slices.Clone(e.Group)
		b.StartTimer()
		c.Sort()
	}
}
