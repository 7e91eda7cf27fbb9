package lists

import (
	"sync"
	"sync/atomic"
)

// ParallelFor returns a loop that calls do for each part, on at most limit goroutines, and waits for them.
func ParallelFor(limit int) func(parts int, do func(part int)) {
	return func(parts int, do func(part int)) {
		var next atomic.Int64
		var running sync.WaitGroup
		for range min(limit, parts) {
			running.Go(func() {
				for part := int(next.Add(1)) - 1; part < parts; part = int(next.Add(1)) - 1 {
					do(part)
				}
			})
		}
		running.Wait()
	}
}
