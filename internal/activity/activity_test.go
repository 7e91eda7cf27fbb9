package activity

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyASilentStepIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		time.AfterFunc(9*time.Second, Begin("Preparing"))
		time.AfterFunc(5*time.Second, Begin("Reading"))
		CountFile()

		var lines []string
		printed := time.Now()
		Report(ctx, func() time.Duration { return time.Since(printed) }, func(line string) {
			lines = append(lines, line)
			printed = time.Now()
		})

		want := []string{"Reading (4s, 1 file operation so far).", "Preparing (8s, 1 file operation so far)."}
		if !slices.Equal(lines, want) {
			t.Errorf("got %q", lines)
		}
	})
}

func TestAnInterruptedCommandWaitsOnlyForAUsersProgram(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			slow, stop := context.WithTimeout(t.Context(), 5*time.Second)
			defer stop()

			hasReturned := Run(ctx, func() {
				if isHeld {
					defer Hold()()
				}
				<-slow.Done()
			})

			if hasReturned != isHeld {
				t.Errorf("held: %v, returned: %v", isHeld, hasReturned)
			}
		})
	}
}
