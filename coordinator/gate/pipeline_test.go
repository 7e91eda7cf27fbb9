package gate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"hone/loop"
	"hone/loop/sample"
)

// smallMemory holds about a hundred of the tests' samples.
const smallMemory = 1 << 20

// meteredLake records the most bytes that were read from bundles and not yet written to packs.
type meteredLake struct {
	*memoryLake
	meter      sync.Mutex
	held, most int
}

func (l *meteredLake) Write(b []byte) (int, error) {
	l.meter.Lock()
	defer l.meter.Unlock()
	l.held += len(b)
	l.most = max(l.most, l.held)
	return len(b), nil
}

func (l *meteredLake) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	in, size, err := l.memoryLake.OpenStaged(ctx, worker, unitID, name)
	return io.NopCloser(io.TeeReader(iotest.OneByteReader(in), l)), size, err // so that nothing is read ahead
}

func (l *meteredLake) PutPack(
	ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error,
) (loop.Object, error) {
	object, err := l.memoryLake.PutPack(ctx, epoch, samples, write)
	l.meter.Lock()
	defer l.meter.Unlock()
	l.held -= int(object.Bytes) - len(sample.AppendEnd(nil))
	return object, err
}

func checkMemoryIsFree(t *testing.T, s *Stage) {
	t.Helper()
	budgets := []*memoryBudget{s.sampleMemory, s.recheckMemory}
	for _, slots := range s.slots {
		budgets = append(budgets, slots.memory)
	}
	for _, b := range budgets {
		if !b.TryAcquire(b.size) {
			t.Fatalf("the budget of %d bytes is not free", b.size)
		}
		b.Release(b.size)
	}
}

func TestConcurrentLargeDeliveriesStayWithinTheMemory(t *testing.T) {
	for _, gates := range [][]string{{"format"}, {"format", "program"}} {
		lake := &meteredLake{memoryLake: newMemoryLake()}
		program := slottedObserver{observer{"program", func(*Sample) {}}}
		stage := New(Options{Lake: lake, Memory: smallMemory, Gates: append(BuiltIn(), program)})
		lookup := lookupOf(world(t), gates...)
		var deliveries []loop.Delivery
		for i := range uint64(4) {
			deliveries = append(deliveries, deliver(t, lake.memoryLake, unitOf(sample.Train, 0, 150*i, 150), members(t)))
		}

		var calls sync.WaitGroup
		results := make([][]loop.Judged, len(deliveries))
		for i, d := range deliveries {
			calls.Go(func() {
				judged, _ := stage.Judge(t.Context(), lookup, 5, []loop.Delivery{d})
				repacked, _ := stage.Repack(t.Context(), 6, judged)
				results[i] = append(judged, repacked...)
			})
		}
		calls.Wait()

		for _, result := range results {
			for _, j := range result {
				if j.Err != nil || len(j.Samples) != 150 {
					t.Fatalf("%v: %d samples, %v", gates, len(j.Samples), j.Err)
				}
				for _, row := range j.Samples {
					readBack(t, lake.memoryLake, row)
				}
			}
		}
		if limit := smallMemory/sampleDivisor + smallMemory/slottedDivisor; lake.most > limit {
			t.Errorf("%v: held %d bytes, want at most %d", gates, lake.most, limit)
		}
		checkMemoryIsFree(t, stage)
	}
}

func TestVerdictsDoNotDependOnTheMemory(t *testing.T) {
	lake := newMemoryLake()
	definition := world(t)
	definition.Gating = &loop.Gating{KeepBytes: 1 << 20}
	delivery := deliver(t, lake, unitOf(sample.Train, 0, 0, 60), members(t, 20, 59))
	want := judgeAll(t, New(Options{Lake: lake}), lookupOf(definition, both...), delivery)[0]

	for _, memory := range []int64{smallMemory, 100 /* less than a sample */} {
		stage := New(Options{Lake: lake, Memory: memory})
		got := judgeAll(t, stage, lookupOf(definition, both...), delivery)[0]

		if !reflect.DeepEqual(got.Verdicts, want.Verdicts) || !reflect.DeepEqual(got.Rejected, want.Rejected) {
			t.Errorf("with %d bytes, the verdicts differ (%v)", memory, got.Err)
		}
		checkMemoryIsFree(t, stage)
	}
}

// C16
func TestALateFaultFailsAWholeLargeDeliveryAndFreesItsMemory(t *testing.T) {
	for want, corrupt := range map[string]func(*memoryLake, *loop.Delivery){
		"digest":        func(_ *memoryLake, d *loop.Delivery) { d.Samples[140].Digest[0]++ },
		errFull.Error(): func(l *memoryLake, _ *loop.Delivery) { l.full = 2 },
	} {
		lake := newMemoryLake()
		stage := New(Options{Lake: lake, Memory: smallMemory})
		delivery := deliver(t, lake, unitOf(sample.Train, 0, 0, 150), members(t))
		corrupt(lake, &delivery)

		j := judgeAll(t, stage, lookupOf(world(t), "format"), delivery)[0]

		if j.Err == nil || !strings.Contains(j.Err.Error(), want) || len(j.Verdicts)+len(j.Samples)+len(j.Packs) > 0 {
			t.Errorf("got %d verdicts and the error %v, want only %q", len(j.Verdicts), j.Err, want)
		}
		checkMemoryIsFree(t, stage)
	}
}

// interruptedLake ends each download after a number of bytes that grows with every attempt.
type interruptedLake struct {
	*memoryLake
	limit int64
}

func (l *interruptedLake) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	in, size, err := l.memoryLake.OpenStaged(ctx, worker, unitID, name)
	l.limit += size / 3
	return io.NopCloser(io.MultiReader(io.LimitReader(in, l.limit), iotest.ErrReader(errors.New("timeout")))), size, err
}

func TestAnInterruptedDownloadOfABundleIsResumed(t *testing.T) {
	lake := &interruptedLake{memoryLake: newMemoryLake()}
	delivery := deliver(t, lake.memoryLake, unitOf(sample.Train, 0, 0, 30), members(t))

	j := judgeAll(t, New(Options{Lake: lake}), lookupOf(world(t), "format"), delivery)[0]

	if j.Err != nil || !bytes.Equal(lake.packs[j.Packs[0].Key], lake.staged["w1/"+delivery.Unit.ID()+"/"+loop.Bundle]) {
		t.Errorf("the pack differs from the bundle (%v)", j.Err)
	}
}
