package activity

import (
	"context"
	"sync/atomic"
	"time"

	"hone/internal/wait"
)

// stopTimeout is the time that an interrupted command has for an orderly end.
const stopTimeout = 1500 * time.Millisecond

var holds atomic.Int64

// Hold makes [Run] wait for a user's program, which may be saving its work. The caller must bound that wait.
func Hold() (release func()) {
	holds.Add(1)
	return func() { holds.Add(-1) }
}

// Run calls work, and reports whether that has returned. Once ctx ends, it waits only briefly, unless there is a [Hold].
// If it gives up, work is still running: the caller must touch nothing that work uses, and must end the process. So work
// must tolerate being killed at any time.
func Run(ctx context.Context, work func()) (hasReturned bool) {
	done := make(chan struct{})
	go func() {
		work()
		close(done)
	}()

	select {
	case <-done:
		return true
	case <-ctx.Done():
	}

	// If a program has used up the time, the orderly end gets it again.
	for !wait.Within(stopTimeout, done) {
		if holds.Load() == 0 {
			return false
		}
		for holds.Load() > 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
	return true
}
