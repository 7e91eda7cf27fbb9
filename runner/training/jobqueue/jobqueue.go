// Package jobqueue runs the trainings of hone run in order, in a limited number of slots.
//
// After a failure no further task starts, but those that are running may finish: they may have run for hours.
package jobqueue

import (
	"context"
	"sync"
	"time"

	"hone/internal/wait"
)

// Task is one training. The context of both functions ends when any task has failed.
type Task struct {
	// Prepare returns when the task can run. It is called once the previous task has started, and takes no slot.
	Prepare func(ctx context.Context) error
	// Run gets the number of its slot, from 0.
	Run func(ctx context.Context, slot int) error
}

// Run returns the first failure, once no task is running. If tasks outlast a failure by a second, it calls announce.
func Run(ctx context.Context, tasks []Task, slots int, announce func(cause error)) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	freeSlots := make(chan int, slots)
	for slot := range slots {
		freeSlots <- slot
	}

	var running sync.WaitGroup
	for _, task := range tasks {
		slot, err := task.admit(ctx, freeSlots)
		if err != nil {
			stop(err)
			break
		}
		running.Go(func() {
			if err := task.Run(ctx, slot); err != nil {
				stop(err)
			}
			freeSlots <- slot // only now, so that no task starts after a failure
		})
	}

	finished := make(chan struct{})
	go func() {
		running.Wait()
		close(finished)
	}()
	if !wait.For(ctx, finished) && !wait.Within(time.Second, finished) {
		announce(context.Cause(ctx))
	}
	<-finished
	return context.Cause(ctx)
}

// admit prepares a task, and takes a slot for it.
func (t Task) admit(ctx context.Context, freeSlots <-chan int) (slot int, _ error) {
	if err := t.Prepare(ctx); err != nil {
		return 0, err
	}

	select {
	case slot = <-freeSlots:
	case <-ctx.Done():
	}
	return slot, ctx.Err()
}
