package gpuworker

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
	"hone/loop/sample"
)

// renderer waits a minute in a queue for every call, and then takes 10 s for a final sample and 1 s for any other.
type renderer struct {
	lazy
	calls []string
}

func (*renderer) Ahead() {}

func (r *renderer) Make(_ context.Context, w Work, _ func(uint64, []loop.Member) error) error {
	time.Sleep(time.Minute)
	w.Begin(0)

	call := w.Settings.String()
	for _, s := range w.Samples {
		call += fmt.Sprint(" ", s.Name.Index)
		if time.Sleep(time.Second); w.Settings["fidelity"] == "final" {
			time.Sleep(9 * time.Second)
		}
	}

	r.calls = append(r.calls, call)
	return nil
}

func TestUnitWithMixedSettingsIsMadeInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Work{Space: &loop.Space{}, Settings: loop.Settings{"fidelity": "draft", "size": "96"}}
		for i := range 5 {
			w.Samples = append(w.Samples, Sample{Name: loop.Name{Domain: sample.Train, Index: uint64(i)}, Scenario: loop.Scenario{Codes: []loop.Code{loop.Code(i % 2)}}})
		}

		rules := loop.SettingsRules{{Slice: loop.Slice{{Level: 1}}, Settings: loop.Settings{"fidelity": "final"}}, {Split: "evaluation", Settings: loop.Settings{"size": "384"}}}
		g, spent := &renderer{}, &unitTimer{began: time.Now(), onChange: func() {}}
		spent.setTimeout(30*time.Second, func() { t.Error("the time in the queue counts towards the timeout") })
		spent.suspend()
		if err := makeParts(t.Context(), g, bySettings(&w, rules), nil, spent, nil); err != nil {
			t.Fatal(err)
		}
		if want := []string{"fidelity=draft, size=96 0 2 4", "fidelity=final, size=96 1 3"}; !slices.Equal(g.calls, want) {
			t.Errorf("%q, want %q", g.calls, want)
		}
		if took, _ := spent.end(); took != 23*time.Second {
			t.Errorf("the unit is charged %s, want 23s", took)
		}
	})
}
