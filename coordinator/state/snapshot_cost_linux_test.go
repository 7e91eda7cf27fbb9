package state

import (
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"
)

// threadCPUTime includes the thread's assists of the garbage collector. Other load on the machine has little effect.
func threadCPUTime(b *testing.B) time.Duration {
	const thread = 1 // RUSAGE_THREAD
	var usage syscall.Rusage
	wantNoError(b, syscall.Getrusage(thread, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// slowestApply applies a number of typical entries, and returns the CPU time of the slowest.
func slowestApply(b *testing.B, s *State, r *rand.Rand, entries int) (slowest time.Duration) {
	for range entries {
		e := typicalEntry(s, r)
		start := threadCPUTime(b)
		s.Apply(e)
		slowest = max(slowest, threadCPUTime(b)-start)
	}
	return slowest
}

// reportPauses reports the medians of how long a snapshot blocks Apply, and of the slowest Apply directly after it,
// while it is being encoded, and without a snapshot.
func reportPauses(b *testing.B, s *State) {
	const snapshots, entries = 9, 20
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	r := rand.New(rand.NewPCG(5, 6))
	slowestApply(b, s, r, entries) // warms up

	var quiet, taking, after, during []time.Duration
	for range snapshots {
		quiet = append(quiet, slowestApply(b, s, r, entries))
		runtime.GC()

		start := threadCPUTime(b)
		snapshot := s.Snapshot()
		taking = append(taking, threadCPUTime(b)-start)
		after = append(after, slowestApply(b, s, r, entries))

		encoded := make(chan error)
		go func() { encoded <- snapshot.Encode(io.Discard) }()
		during = append(during, slowestApply(b, s, r, 10*entries))
		wantNoError(b, <-encoded)
	}

	b.ReportMetric(medianMicroseconds(taking), "µs/snapshot")
	b.ReportMetric(medianMicroseconds(after), "µs/after")
	b.ReportMetric(medianMicroseconds(during), "µs/during")
	b.ReportMetric(medianMicroseconds(quiet), "µs/quiet")
}

func medianMicroseconds(durations []time.Duration) float64 {
	slices.Sort(durations)
	return float64(durations[len(durations)/2].Microseconds())
}

// BenchmarkSnapshot measures the pauses that a snapshot of the largest state causes (C23).
func BenchmarkSnapshot(b *testing.B) {
	for _, layout := range indexLayouts {
		b.Run(string(layout), func(b *testing.B) {
			s := largestState(b, layout)
			for b.Loop() {
				reportPauses(b, s)
			}
		})
	}
}
