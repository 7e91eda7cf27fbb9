package mediareader

import (
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

const (
	// minShare is enough for Python, the libraries and a few slices of an ordinary volume.
	minShare = 256 << 20
	// maxMemory bounds the memory for one file, however much the machine has.
	maxMemory = 8 << 30
)

// budget divides memory among the processes.
type budget struct {
	// processes may run at once, each with share bytes. One that runs alone may have single bytes.
	processes, share, single int64
	// slots has a unit for each process.
	slots *semaphore.Weighted
}

var currentBudget atomic.Pointer[budget]

func init() { LimitMemory(maxMemory, maxMemory) }

// LimitMemory sets the bytes that the processes share, and those that one may have while no other runs. It affects the
// whole program. Only Linux enforces the limits.
func LimitMemory(shared, single int64) {
	processes := max(1, min(shared/minShare, int64(runtime.GOMAXPROCS(0))))
	single = min(max(single, minShare), maxMemory)
	currentBudget.Store(&budget{
		processes: processes,
		share:     min(max(shared/processes, minShare), single),
		single:    single,
		slots:     semaphore.NewWeighted(processes),
	})
}
