package analytics

import (
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// lowerPriority sets the nice value of this process and shortens its time slice.
//
// A waking process may have to wait until the running process has used up its slice, so a query gets the shortest
// slice, 0.1 ms. Beside an endless query, the p99 wake-up latency is then 11 ms, compared with 22 ms for the default
// slice of 3 ms and 10 ms without the query.
//
// Both settings are per thread; new threads inherit them.
func lowerPriority(nice int32) {
	for range 2 { // a thread may start during the first pass
		threads, _ := os.ReadDir("/proc/self/task")
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil {
				continue
			}
			lowerThreadPriority(id, nice)
		}
	}
}

// lowerThreadPriority does the same for one thread; 0 is the calling thread.
func lowerThreadPriority(thread int, nice int32) {
	if unix.SchedSetAttr(thread, &unix.SchedAttr{Nice: nice, Runtime: 100_000}, 0) != nil {
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, thread, int(nice))
	}
}

// atLowPriority calls do on a dedicated low-priority thread. Threads that DuckDB starts from it inherit the priority.
func atLowPriority(do func()) {
	done := make(chan any)
	go func() {
		defer func() { done <- recover() }()
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		lowerThreadPriority(0, niceness)
		do()
	}()
	if panicValue := <-done; panicValue != nil {
		panic(panicValue)
	}
}
