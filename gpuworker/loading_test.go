package gpuworker

import (
	"context"
	"slices"
	"testing"
	"time"

	"hone/loop"
)

// declaring says what its samples have.
type declaring struct{ echo }

func (declaring) Outputs() []string { return []string{"image.png", "mask.png"} }
func (declaring) Need() loop.Need   { return loop.Need{Batch: 32, Memory: 9000} }

// A generator's loading time is reported once, separately from the unit's time. Its declared outputs and requirements
// arrive with the hello.
func TestLoadingIsToldApart(t *testing.T) {
	d := newDesk(units(2, 1)...)
	var loading, millis []int64
	d.verdict = func(_ int, v loop.Delivery) (loop.Standing, error, bool) {
		// The two deliveries may arrive at the same time.
		d.mu.Lock()
		defer d.mu.Unlock()
		loading = append(loading, v.Loading)
		millis = append(millis, v.Millis)
		return loop.Standing{}, nil, false
	}

	var outputs []string
	var need loop.Need
	d.join = func(w loop.Worker) error {
		outputs, need = w.Outputs["echo"], w.Needs["echo"]
		return nil
	}
	s := serve(t, d, "127.0.0.1:0", nil)
	load := time.Hour
	w := work(t, s.url(), func(o *AgentOptions) {
		o.Generators = []Generator{declaring{echo{before: func(_ context.Context, w Work, _ func(uint64, []loop.Member) error) error {
			w.Begin(load)
			load = 0
			return nil
		}}}}
	})

	d.wait(t, "all committed", func() bool { return len(d.committed) == 2 })
	if err := w.stop(); err != nil {
		t.Fatal(err)
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	slices.Sort(loading) // either may be delivered first
	if !slices.Equal(loading, []int64{0, time.Hour.Milliseconds()}) || slices.Max(millis) >= time.Hour.Milliseconds() {
		t.Errorf("loaded for %v ms, and took %v ms", loading, millis)
	}
	if !slices.Equal(outputs, []string{"image.png", "mask.png"}) {
		t.Errorf("declares %v", outputs)
	}
	if want := (declaring{}).Need(); need != want {
		t.Errorf("needs %+v, not %+v", need, want)
	}
}
