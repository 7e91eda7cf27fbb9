package fleet

import (
	"strings"
	"testing"

	"hone/api/spec"
)

const rentable = `
pools:
  - {name: h100, count: 20, price: 3}
  - {name: l40s, count: 40, price: 0.8}
  - {name: spot, type: h100, count: 10, price: 1.25, preemptions: 0.05}
generators: [{name: g, seconds: {h100: 0.74, l40s: 1.7}, loading: 90}]
campaigns:
  - {name: night, generator: g, samples: 100000, deadline: 3h}
  - {name: hotfix, generator: g, samples: 2000, starts: 1h, deadline: 20m, priority: high}
`

// Machines that come and go with the work cost far less than those that are always there, and
// deadlines are kept all the same. What is cheapest for its work is found out: here spot machines.
func TestAutoscaledMachines(t *testing.T) {
	play := func(document string) Result {
		f, err := spec.ParseFleet([]byte(document))
		if err != nil {
			t.Fatal(err)
		}
		a, err := SimulateSpec("", &f, 1, nil)
		if err != nil || a.Missed > 0 {
			t.Fatalf("%d deadlines missed, %v", a.Missed, err)
		}
		return a
	}
	owned, rented := play(rentable), play(strings.ReplaceAll(rentable, "count", "rented: true, count"))
	if r := rented.Cost / owned.Cost; r > .7 {
		t.Errorf("rented machines cost %.2f times as much", r)
	}

	most := map[string]float64{}
	for _, p := range rented.Pools {
		most[p.Name] = sum(p.Generating)
	}
	if most["spot"] < 2*most["l40s"] || most["l40s"] < 10*most["h100"] {
		t.Errorf("card hours by pool: %v", most)
	}
}

func sum(of []float64) (all float64) {
	for _, x := range of {
		all += x
	}
	return all
}
