package gpuworker

import (
	"context"
	"errors"
	"testing"
	"time"

	"hone/loop"
)

// broken fails every unit.
type broken struct{}

func (broken) Describe() loop.Generator { return loop.Generator{Name: "broken", Version: "1"} }

func (broken) Make(context.Context, Work, func(uint64, []loop.Member) error) error {
	return errors.New("a texture is missing")
}

// crashed is a program that has its next unit early, dies at the first, and is not started again for an hour.
type crashed struct {
	broken
	units chan struct{} // has room for one
}

func (crashed) Ahead()               {}
func (crashed) DownUntil() time.Time { return time.Now().Add(time.Hour) }

func (c crashed) Make(ctx context.Context, _ Work, _ func(uint64, []loop.Member) error) error {
	select {
	case c.units <- struct{}{}:
		<-ctx.Done() // it waits for a process
		return context.Cause(ctx)
	default:
		return errors.New("exit status 3")
	}
}

// While one generator rests, here for an hour, the worker's only slot makes the units of another.
func TestFailureIdlesOnlyItsGenerator(t *testing.T) {
	for name, c := range map[string]struct {
		generator Generator
		pause     time.Duration
		units     int // of the failing generator, which are leased first
	}{
		"it fails":                  {broken{}, time.Hour, 2},
		"its process is down":       {crashed{units: make(chan struct{}, 1)}, time.Millisecond, 3},
		"more than can wait for it": {crashed{units: make(chan struct{}, 1)}, time.Millisecond, 8},
	} {
		t.Run(name, func(t *testing.T) {
			all := units(c.units+20, 5)
			d := newDesk(all...)
			d.dropsFailed = true
			d.generator = func(u loop.Unit) string {
				if u.First < all[c.units].First {
					return "broken"
				}
				return "echo"
			}
			w := work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) {
				o.MinBackoff, o.MaxBackoff, o.Generators = c.pause, c.pause, []Generator{c.generator, echo{}}
			})
			d.wait(t, "the other generator's units", func() bool { return len(d.committed) == 100 })
			d.wait(t, "credits for the slot and the unit ahead", func() bool { return c.units > 3 || d.sessions["1"].free == 2 })
			if err := w.stop(); err != nil {
				t.Fatal(err)
			}

			d.wait(t, "the worker's end", func() bool { return len(d.left) == 1 })
			d.mu.Lock()
			defer d.mu.Unlock()

			if len(d.failed) != 1 || d.unmade < c.units-1 {
				t.Errorf("failed %q, and %d given back; want one failure, and the others given back untried", d.failed, d.unmade)
			}
		})
	}
}
