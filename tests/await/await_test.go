package await

import (
	"errors"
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
