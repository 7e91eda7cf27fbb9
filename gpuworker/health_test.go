package gpuworker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/wire"
	"hone/loop"
)

// flaky is echo, but fails at some samples. It goes through a unit backwards.
type flaky struct {
	echo
	fails func(index uint64) error
}

func (f flaky) Make(_ context.Context, w Work, emit func(uint64, []loop.Member) error) (err error) {
	for _, s := range slices.Backward(w.Samples) {
		if cause := f.fails(s.Name.Index); cause != nil {
			err = w.Fail(s.Name.Index, cause)
		} else {
			err = emit(s.Name.Index, []loop.Member{{Ext: "txt", Bytes: []byte(line(w.Space, s.Scenario, s.Seed))}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// C4: a sample that fails is delivered with its error, and the rest of its unit counts.
func TestFailedSamplesAreDelivered(t *testing.T) {
	long := strings.Repeat("é", loop.MaxSampleError)
	errs := map[uint64]error{0: errors.New("cut off"), 2: errors.New(""), 4: errors.New("\xff" + long)}
	for _, small := range []int{0, 1 << 16} { // staged, and inside the delivery
		d := newDesk(units(1, 5)...)
		s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.Small = small })
		work(t, s.url(), func(o *AgentOptions) {
			o.Generators = []Generator{flaky{fails: func(i uint64) error { return errs[i] }}}
		})
		d.wait(t, "the unit", func() bool { return len(d.standings)+len(d.failed) > 0 })
		d.mu.Lock()
		want := []string{"0: cut off", "2: " + noReason, "4: ?" + long[:loop.MaxSampleError-2]}
		if len(d.committed) != 2 || !slices.Equal(d.rejected, want) || len(d.failed) > 0 {
			t.Errorf("%d committed, rejected %q, failed %q", len(d.committed), d.rejected, d.failed)
		}
		d.mu.Unlock()
	}
}

// C4: a unit of which every sample fails is delivered only while its generator is known to work.
func TestUnitOfFailedSamples(t *testing.T) {
	const bad = 100 // samples fail from this index on
	good := loop.Unit{Count: 1}
	first := func(count int) loop.Unit { return loop.Unit{First: bad, Count: count} }
	retry := loop.Unit{First: 2 * bad, Count: 2 * maxStreak, Attempt: 1}
	for name, c := range map[string]struct {
		units     []loop.Unit
		delivered bool // the last one
	}{
		"nothing was ever made":     {[]loop.Unit{first(1)}, false},
		"nor before a retry":        {[]loop.Unit{retry}, false},
		"a single sample":           {[]loop.Unit{good, first(1)}, true},
		"a retry":                   {[]loop.Unit{good, retry}, true},
		"an outage":                 {[]loop.Unit{good, first(maxStreak)}, false},
		"a retry during an outage":  {[]loop.Unit{good, first(maxStreak), retry}, false},
		"a retry after that outage": {[]loop.Unit{first(maxStreak), good, retry}, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk()
			d.dropsFailed = true
			work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) {
				o.Generators = []Generator{flaky{fails: func(i uint64) error {
					if i >= bad {
						return errors.New("no answer")
					}
					return nil
				}}}
			})

			delivered := false
			for i, u := range c.units {
				u.Campaign, u.Round = "c", 1
				d.mu.Lock()
				before := len(d.standings)
				d.pending = append(d.pending, u)
				d.changed()
				d.mu.Unlock()
				d.wait(t, "the unit's end", func() bool {
					delivered = len(d.standings) > before
					return len(d.standings)+len(d.failed) > i
				})
			}

			if delivered != c.delivered {
				t.Errorf("delivered: %v", delivered)
			}
		})
	}
}

func TestErrorsOfADeliveryAreChecked(t *testing.T) {
	u := loop.Unit{Campaign: "c", Round: 1, First: 10, Count: 2}
	rows, err := wire.EncodeRows([]loop.Staged{{Index: 10}, {Index: 11, Length: 1024}})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		errs []wire.SampleError
		ok   bool
	}{
		{[]wire.SampleError{{Index: 10, Error: "why"}}, true},
		{nil, false},
		{[]wire.SampleError{{Index: 10, Error: ""}}, false},
		{[]wire.SampleError{{Index: 10, Error: strings.Repeat("x", loop.MaxSampleError+1)}}, false},
		{[]wire.SampleError{{Index: 10, Error: "why"}, {Index: 11, Error: "it has bytes"}}, false},
		{[]wire.SampleError{{Index: 10, Error: "why"}, {Index: 9, Error: "before the unit"}}, false},
		{[]wire.SampleError{{Index: 10, Error: "why"}, {Index: 12, Error: "after the unit"}}, false},
	} {
		sent := wire.Delivery{Worker: "w", Generator: wire.Generator{Name: "g", Version: "1"}, Rows: rows, Units: []wire.FinishedUnit{{Unit: u.ID(), Errors: c.errs}}}
		if _, err := sent.Parse(); (err == nil) != c.ok {
			t.Errorf("%v: %v", c.errs, err)
		}
	}
}
