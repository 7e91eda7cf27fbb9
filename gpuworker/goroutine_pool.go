package gpuworker

import "sync/atomic"

// goroutinePool reuses goroutines, because growing a new stack costs more than most tasks.
type goroutinePool struct {
	jobs chan func()
	idle atomic.Int32
	// done is closed to make idle goroutines exit.
	done chan struct{}
}

// maxIdleGoroutines is the maximum number of idle goroutines kept.
const maxIdleGoroutines = 256

func newGoroutinePool() *goroutinePool {
	return &goroutinePool{jobs: make(chan func()), done: make(chan struct{})}
}

// do runs job at once, on an idle goroutine or a new one.
func (c *goroutinePool) do(job func()) {
	select {
	case c.jobs <- job:
	default:
		go c.work(job)
	}
}

func (c *goroutinePool) work(job func()) {
	for {
		job()
		if c.idle.Add(1) > maxIdleGoroutines {
			c.idle.Add(-1)
			return
		}

		select {
		case job = <-c.jobs:
			c.idle.Add(-1)
		case <-c.done:
			return
		}
	}
}
