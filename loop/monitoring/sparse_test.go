package monitoring

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"hone/internal/lists"
)

// sparse returns nights of a camera with a few rows a night, eight factors, and losses that never change.
func sparse(random *rand.Rand, m Measure, nights, rows int) []Night {
	return lists.Tabulate(nights, func(int) (n Night) {
		for range rows {
			loss := random.Float64()
			if m.isRate() {
				loss = float64(random.IntN(20) / 19)
			}
			one := Results{Count: Count{1, loss, loss * loss}}
			one.Cells = []Cell{{Count: one.Count}}
			for factor := range 8 {
				one = one.withLevel(Level{fmt.Sprint("f", factor), fmt.Sprint(random.IntN(3))})
			}
			n.Results = n.Plus(one)
		}
		return n
	})
}

// Otherwise, a fleet of cameras would always have some alerts whose usual value is that of two or three rows.
func TestAFewRowsAreNoUsualValueOfAMetric(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	m := Measure{Metric: "iou"}
	rises := 0
	for range 100 {
		rises += len(findRises(m, sparse(random, m, 60, 1)))
	}
	if rises > 0 {
		t.Errorf("%d false alerts", rises)
	}
}

func BenchmarkSparseYear(b *testing.B) {
	for _, m := range []Measure{{}, {Metric: "iou"}} {
		for _, rows := range []int{1, 10} {
			nights := sparse(rand.New(rand.NewPCG(1, 2)), m, 365, rows)
			b.Run(fmt.Sprintf("metric=%s/rows=%d", m.Metric, rows), func(b *testing.B) {
				for b.Loop() {
					findRises(m, nights)
				}
			})
		}
	}
}
