package await

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitEndsAtItsDeadlineWithTheLastValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type campaign struct{ Round *int }
		began := time.Now()

		err := Poll(func() error {
			minutes := int(time.Since(began).Minutes())
			return That(false, campaign{&minutes}, errors.New("refused"))
		})

		const want = `last saw {"Round":5}; refused`
		if err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	})
}

func TestAWaitEndsWhenItsConditionHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		polls := 0
		For(t, "the third poll", func() error {
			polls++
			return That(polls >= 3, polls)
		})
		if polls != 3 {
			t.Errorf("got %d polls, want 3", polls)
		}
	})
}

// failureRecorder keeps the message of a failure, and lets the test go on.
type failureRecorder struct {
	testing.TB
	message string
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
}

func TestAReceiveFailsOnlyIfTheChannelStaysEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := &failureRecorder{TB: t}
		numbers := make(chan int, 1)
		numbers <- 7
		if got := Receive(recorder, numbers); got != 7 || recorder.message != "" {
			t.Errorf("got %d and the failure %q, want only 7", got, recorder.message)
		}

		Receive(recorder, numbers)

		const want = "waited 5m0s for a <-chan int, which stayed open and empty"
		if recorder.message != want {
			t.Errorf("got the failure %q, want %q", recorder.message, want)
		}
	})
}
