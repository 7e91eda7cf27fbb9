package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
	"hone/loop/sample"
)

// batcher takes a second per call, and rejects odd indices.
type batcher struct {
	slots, batch int
	// fault, if set, replaces the result of a call with the sample of index 13.
	fault func(verdicts []loop.Verdict) ([]loop.Verdict, error)

	mu    sync.Mutex
	calls [][]uint64
}

func (*batcher) Name() string { return "batcher" }
func (g *batcher) Slots() int { return g.slots }
func (g *batcher) Batch() int { return g.batch }

func (g *batcher) Judge(ctx context.Context, s *Sample) (bool, string, []loop.Score, error) {
	v, err := g.JudgeBatch(ctx, []*Sample{s})
	if err != nil {
		return false, "", nil, err
	}
	return v[0].Accepted, v[0].Reason, v[0].Scores, nil
}

func (g *batcher) JudgeBatch(ctx context.Context, samples []*Sample) (verdicts []loop.Verdict, _ error) {
	var indices []uint64
	for _, s := range samples {
		if slices.Contains(indices, s.Name.Index) || len(samples) > max(1, g.batch) {
			return nil, errors.New("an invalid batch")
		}
		indices = append(indices, s.Name.Index)
		verdicts = append(verdicts, loop.Verdict{Accepted: s.Name.Index%2 == 0, Reason: "odd", Scores: []loop.Score{{Name: "index", Value: float64(s.Name.Index)}}})
	}

	g.mu.Lock()
	g.calls = append(g.calls, indices)
	g.mu.Unlock()

	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if g.fault != nil && slices.Contains(indices, 13) {
		return g.fault(verdicts)
	}
	return verdicts, nil
}

func wantOwnVerdicts(t *testing.T, judged ...loop.Judged) {
	t.Helper()
	for _, j := range judged {
		if j.Err != nil || len(j.Verdicts) != j.Delivery.Unit.Count {
			t.Errorf("%s: %d verdicts, %v", j.Delivery.Unit.ID(), len(j.Verdicts), j.Err)
		}
		for _, v := range j.Verdicts {
			if v.Accepted != (v.Index%2 == 0) || len(v.Scores) != 1 || v.Scores[0] != (loop.Score{Name: "batcher.index", Value: float64(v.Index)}) {
				t.Errorf("sample %d has the verdict %+v", v.Index, v)
			}
		}
	}
}

// Batches span deliveries, are spread over all slots, and raise the measured throughput.
func TestBatches(t *testing.T) {
	for _, c := range []struct{ slots, batch, units, unit, seconds, largest int }{
		{slots: 2, batch: 1, units: 2, unit: 4, seconds: 4, largest: 1},
		{slots: 2, batch: 16, units: 60, unit: 3, seconds: 7, largest: 16},
		{slots: 4, batch: 64, units: 1, unit: 68, seconds: 2, largest: 17},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, g := newMemoryLake(), &batcher{slots: c.slots, batch: c.batch}
			stage := New(Options{Lake: s, Gates: []Gate{g}})
			var deliveries []loop.Delivery
			for i := range c.units {
				deliveries = append(deliveries, deliver(t, s, unitOf(sample.Train, 0, uint64(i*c.unit), c.unit), members(t)))
			}

			began := time.Now()
			wantOwnVerdicts(t, judgeAll(t, stage, lookupOf(world(t), "batcher"), deliveries...)...)
			largest := len(slices.MaxFunc(g.calls, func(a, b []uint64) int { return len(a) - len(b) }))

			// The first call of a slot may have any size, as its samples are still arriving.
			if took := time.Since(began); took > time.Duration(c.seconds)*time.Second || largest > c.largest || stage.Slots()["batcher"] != c.slots*c.batch {
				t.Errorf("%+v: %s, with batches of up to %d", c, took, largest)
			}
			if interval := stage.Interval("batcher", "shapes"); interval > time.Second/time.Duration(c.slots*max(1, c.largest/4)) {
				t.Errorf("%+v: the interval is %s", c, interval)
			}
		})
	}
}

// Equal indices of different components or domains never share a batch, since a program answers by index.
func TestBatchHasDistinctIndices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, g := newMemoryLake(), &batcher{slots: 1, batch: 64}
		began := time.Now()
		wantOwnVerdicts(t, judgeAll(t, New(Options{Lake: s, Gates: []Gate{g}}), lookupOf(world(t), "batcher"),
			deliver(t, s, unitOf(sample.Train, 0, 0, 10), members(t)), deliver(t, s, unitOf(sample.Evaluation, 0, 0, 10), members(t)))...)
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("%s for the calls %v", took, g.calls)
		}
	})
}

// An urgent delivery gets the next free slot, and shares it with no other campaign.
func TestBatchesKeepPriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, g := newMemoryLake(), &batcher{slots: 1, batch: 8}
		stage, definition := New(Options{Lake: s, Gates: []Gate{g}}), world(t)
		lookup := func(string, int) (*loop.Definition, []string, error) { return definition, []string{"batcher"}, nil }
		other := unitOf(sample.Train, 0, 100, 3)
		other.Campaign = "urgent"
		bulk, urgent := deliver(t, s, unitOf(sample.Train, 0, 0, 40), members(t)), deliver(t, s, other, members(t))
		urgent.Priority = 1
		var running sync.WaitGroup
		running.Go(func() { wantOwnVerdicts(t, judgeAll(t, stage, lookup, bulk)...) })
		synctest.Wait()
		wantOwnVerdicts(t, judgeAll(t, stage, lookup, urgent)...)
		running.Wait()
		if second := slices.Sorted(slices.Values(g.calls[1])); !slices.Equal(second, []uint64{100, 101, 102}) {
			t.Errorf("the calls are %v", g.calls)
		}
	})
}

// A sample on which the gate fails costs the others in its batch nothing, and its redelivery fails no further batch.
func TestPoisonSampleInABatch(t *testing.T) {
	for name, fault := range map[string]func([]loop.Verdict) ([]loop.Verdict, error){
		"error":           func(v []loop.Verdict) ([]loop.Verdict, error) { return v, errors.New("no end of it") },
		"panic":           func([]loop.Verdict) ([]loop.Verdict, error) { panic("crash") },
		"another's count": func(v []loop.Verdict) ([]loop.Verdict, error) { return v[1:], nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, g := newMemoryLake(), &batcher{slots: 1, batch: 32, fault: fault}
			stage := New(Options{Lake: s, Gates: []Gate{g}})
			var deliveries []loop.Delivery
			for i := range 4 {
				deliveries = append(deliveries, deliver(t, s, unitOf(sample.Train, 0, uint64(6*i), 6), members(t)))
			}

			for round := range 2 {
				g.calls = nil
				judged := judgeAll(t, stage, lookupOf(world(t), "batcher"), deliveries...)
				wantOwnVerdicts(t, judged[0], judged[1], judged[3])
				if j := judged[2]; j.Err == nil || errors.As(j.Err, new(*loop.Error)) || len(j.Verdicts) > 0 {
					t.Errorf("%s: the poisoned delivery has %d verdicts, %v", name, len(j.Verdicts), j.Err)
				}
				if round == 1 && slices.ContainsFunc(g.calls, func(call []uint64) bool { return len(call) > 1 && slices.Contains(call, 13) }) {
					t.Errorf("%s: the calls of the redelivery are %v", name, g.calls)
				}
			}
		})
	}
}

// Cancelling one delivery does not fail another whose samples are in the same batch.
func TestCancelledDeliveryInABatch(t *testing.T) {
	for cancelled := range 2 {
		t.Run(fmt.Sprint(cancelled), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, g := newMemoryLake(), &batcher{slots: 1, batch: 32}
				stage, lookup := New(Options{Lake: s, Gates: []Gate{g}}), lookupOf(world(t), "batcher")
				ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond) // during the second call
				defer cancel()

				var running sync.WaitGroup
				for i, count := range []int{1, 6, 6} {
					d := deliver(t, s, unitOf(sample.Train, 0, uint64(6*i), count), members(t))
					running.Go(func() {
						if i != cancelled+1 {
							wantOwnVerdicts(t, judgeAll(t, stage, lookup, d)...)
						} else if _, err := stage.Judge(ctx, lookup, 5, []loop.Delivery{d}); err == nil {
							t.Error("the cancelled delivery was judged")
						}
					})
					synctest.Wait()
				}

				running.Wait()
				if slots := stage.slots["batcher"]; len(g.calls[1]) != 12 || slots.used != 0 || slots.inBatches != 0 {
					t.Errorf("the calls are %v; %d slots are in use", g.calls, slots.used)
				}
			})
		})
	}
}
