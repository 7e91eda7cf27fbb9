// Package gcpacing adapts Go's garbage collector to a process's rate of allocation.
package gcpacing

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"hone/internal/wait"
)

// The heap may accumulate garbageWindow's worth of allocations, up to a limit or the live heap size, whichever is greater.
const garbageWindow = 10 * time.Second

// The limits on that garbage, in bytes. A project's own server shares its process with a run or a night, where each
// decoded photograph is several megabytes of garbage.
const (
	ServerGarbage  = 64 << 20
	ProjectGarbage = 256 << 20
)

// Run tunes Go's garbage collector to the allocation rate until ctx ends, unless GOGC is set. It is meant for
// a process that is mainly a coordinator. A busy one allocates quickly on a small live heap: by default the collector
// would run several times a second, each time shrinking the stacks of thousands of worker goroutines, which grow again
// with the next frame. An idle one would keep as much headroom as it has live heap.
func Run(ctx context.Context, maxGarbageBytes uint64) error {
	if os.Getenv("GOGC") != "" {
		<-ctx.Done()
		return nil
	}

	const defaultPercent = 100
	defer debug.SetGCPercent(defaultPercent)

	heapMetrics := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(heapMetrics)
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()

	percent := uint64(defaultPercent)
	for {
		before := heapMetrics[1].Value.Uint64()
		if !wait.For(ctx, ticker.C) {
			return nil
		}

		metrics.Read(heapMetrics)

		// Convert the garbage that may accumulate into a GOGC percentage, and apply it only if it has changed markedly.
		live := max(1, heapMetrics[0].Value.Uint64())
		allocated := heapMetrics[1].Value.Uint64() - before // in the last second
		garbage := min(allocated*uint64(garbageWindow/time.Second), max(maxGarbageBytes, live))
		next := min(1000, max(25, 100*garbage/live))
		if next < percent*3/4 || next > percent*4/3 {
			percent = next
			debug.SetGCPercent(int(percent))
		}
	}
}
