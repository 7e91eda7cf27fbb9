package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"

	"hone/api/spec"
)

const described = `
pools:
  - {name: owned, type: H100, count: 4, price: 3}
  - {name: spot, type: H100, count: 0, price: 1, preemptions: 0.5}
generators: [{name: g, seconds: 1, loading: 60}]
campaigns:
  - {name: large, generator: g, samples: 20000}
  - {name: small, generator: g, samples: 400, starts: 30m, deadline: 10m}
`

func ask(t *testing.T, more map[string]int) Result {
	t.Helper()
	f, err := spec.ParseFleet([]byte(described))
	if err != nil {
		t.Fatal(err)
	}

	changed, err := f.With(&spec.FleetChange{More: more})
	if err != nil {
		t.Fatal(err)
	}
	a, err := SimulateSpec("", &changed, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Twice the cards take half the time and cost the same; spot machines save money and little else
// changes.
func TestWhatIf(t *testing.T) {
	now, twice, spot := ask(t, nil), ask(t, map[string]int{"owned": 4}), ask(t, map[string]int{"owned": -2, "spot": 2})
	if r := now.Seconds / twice.Seconds; r < 1.8 || r > 2.1 {
		t.Errorf("twice the cards are %.2f times as fast", r)
	}
	if r := twice.Cost / now.Cost; r < .95 || r > 1.1 {
		t.Errorf("twice the cards cost %.2f times as much", r)
	}
	if r := spot.Cost / now.Cost; r < .6 || r > .75 {
		t.Errorf("with half of them at a third of the price it costs %.2f times as much", r)
	}
	if c := now.Campaigns[1]; now.Missed != 0 || c.Late || c.Ends < 1800 || c.Deadline != 2400 {
		t.Errorf("the small campaign: %+v", c)
	}
}

// Machines that cost nothing cost nothing, and the answer can still be written.
func TestPriceOfZero(t *testing.T) {
	free, err := spec.ParseFleet([]byte(strings.ReplaceAll(described, "price: 3", "price: 0")))
	if err != nil {
		t.Fatal(err)
	}

	a, err := SimulateSpec("", &free, 1, nil)
	if err != nil || a.Cost != 0 || a.Seconds < 5000 {
		t.Errorf("%v after %v s, %v", a.Cost, a.Seconds, err)
	}
	if _, err := json.Marshal(a); err != nil { // as it would where something is divided by it
		t.Error(err)
	}
}

// The GPU time of the timeline's steps adds up to the total.
func TestTimeline(t *testing.T) {
	f := troubled(3)
	got, err := Simulate(f, own())
	if err != nil {
		t.Fatal(err)
	}

	var all Utilisation
	steps := 0
	for _, pool := range got.Timeline.Pools {
		steps = max(steps, len(pool))
		for _, u := range pool {
			all.Online += u.Online
			all.Loading += u.Loading
			all.Generating += u.Generating
		}
	}

	if c := got.GPUTime; all.Online != c.Online || all.Loading != c.Loading || all.Generating != c.Generating {
		t.Errorf("step by step %+v, in all %+v", all, c)
	}
	if want := int(math.Ceil(got.End.Seconds() / got.Timeline.Step.Seconds())); steps != want || steps > maxSteps {
		t.Errorf("%d steps of %v for %v", steps, got.Timeline.Step, got.End)
	}
}

func TestPlayStops(t *testing.T) {
	f := troubled(1)
	f.Stopped = func() error { return context.Canceled }
	if _, err := Simulate(f, own()); !errors.Is(err, context.Canceled) {
		t.Errorf("stopped with %v", err)
	}
}

func TestGateCPUIncludesRejectedSamples(t *testing.T) {
	f, err := spec.ParseFleet([]byte(described + "gates: {seconds: 0.2, rejects: 0.2}"))
	if err != nil {
		t.Fatal(err)
	}

	result, err := SimulateSpec("", &f, 1, nil)
	if want := 25500 * 0.2; err != nil || math.Abs(result.GateCPU-want) > 1e-6 {
		t.Errorf("got %v s, %v; want %v s", result.GateCPU, err, want)
	}
}
