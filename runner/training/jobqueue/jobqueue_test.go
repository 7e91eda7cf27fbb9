package jobqueue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hone/internal/lists"
)

func TestTasksShareTheSlotsAndArePreparedOneAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var preparedAt, startedAt [4]time.Duration
		var slots [4]int
		tasks := lists.Tabulate(4, func(i int) Task {
			prepare := func(context.Context) error {
				preparedAt[i] = time.Since(began)
				return nil
			}
			run := func(_ context.Context, slot int) error {
				startedAt[i] = time.Since(began)
				slots[i] = slot
				time.Sleep(time.Duration(i+1) * time.Hour)
				return nil
			}
			return Task{prepare, run}
		})

		if err := Run(t.Context(), tasks, 2, nil); err != nil {
			t.Fatal(err)
		}

		got := fmt.Sprint(preparedAt, startedAt, slots)
		if want := "[0s 0s 0s 1h0m0s] [0s 0s 1h0m0s 2h0m0s] [0 1 0 1]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestAfterAFailureRunningTasksFinishAndNoOtherStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := errors.New("out of memory")
		events := make(chan string, 4)
		task := func(name string, duration time.Duration, result error) Task {
			return Task{
				Prepare: func(context.Context) error { return nil },
				Run: func(context.Context, int) error {
					time.Sleep(duration)
					events <- name
					return result
				},
			}
		}
		tasks := []Task{task("long", time.Hour, nil), task("failing", time.Minute, failure), task("queued", 0, nil)}

		err := Run(t.Context(), tasks, 2, func(error) { events <- "announced" })

		got := lists.Tabulate(len(events), func(int) string { return <-events })
		if !errors.Is(err, failure) || !slices.Equal(got, []string{"failing", "announced", "long"}) {
			t.Errorf("got %v after %v", err, got)
		}
	})
}
