package fleet

import (
	"math"
	"testing"
	"time"
)

// The cases can be solved by hand.
func TestBound(t *testing.T) {
	seconds := func(a, b int) map[string]time.Duration {
		return map[string]time.Duration{"A": time.Duration(a) * time.Second, "B": time.Duration(b) * time.Second}
	}

	one := Generator{Name: "one", PerSample: seconds(1, 2)}
	two := Generator{Name: "two", PerSample: seconds(4, 2)}
	pools := []Pool{{Type: "A", Count: 1}, {Type: "B", Count: 1}}
	campaign := func(generator string, samples uint64) Campaign {
		return Campaign{Name: generator, Generator: generator, Quotas: []uint64{samples}, UnitSize: 1}
	}
	for name, c := range map[string]struct {
		fleet Fleet
		want  float64 // seconds
	}{
		"one worker":   {Fleet{Pools: pools[:1], Generators: []Generator{one}, Campaigns: []Campaign{campaign("one", 10)}}, 10},
		"two types":    {Fleet{Pools: pools, Generators: []Generator{one}, Campaigns: []Campaign{campaign("one", 15)}}, 10},
		"each its own": {Fleet{Pools: pools, Generators: []Generator{one, two}, Campaigns: []Campaign{campaign("one", 10), campaign("two", 5)}}, 10},
		// A makes 30 in 30 s; then both share what is left: B has done 20 of two by 40 s.
		"one helps the other": {Fleet{Pools: pools, Generators: []Generator{one, two}, Campaigns: []Campaign{campaign("one", 30), campaign("two", 20)}}, 30 + 10.*2/3},
		"an overhead":         {Fleet{Pools: pools[:1], Generators: []Generator{{Name: "one", PerSample: seconds(1, 2), Overhead: .5}}, Campaigns: []Campaign{campaign("one", 10)}}, 15},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := MakespanBound(&c.fleet)
			if err != nil || math.Abs(got.Seconds()-c.want) > 1e-6 {
				t.Errorf("%v, %v; want %v s", got, err, c.want)
			}
		})
	}
}
