package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsEndWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c, began := make(chan int, 1), time.Now()
		if !Sleep(ctx, time.Second) || !Send(ctx, c, 1) || !For(ctx, c) || time.Since(began) != time.Second {
			t.Error("a wait failed, or took too long, before the context was done")
		}
		if Sleep(ctx, time.Hour) || Send(ctx, make(chan int), 1) || For(ctx, c) || time.Since(began) != time.Minute {
			t.Error("a wait did not end with the context")
		}
	})
}

func TestClosing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(c) })
		if Closed(c) || Within(time.Second, c) {
			t.Error("an open channel counts as closed")
		}
		if !Within(time.Hour, c) || !Closed(c) {
			t.Error("a closed channel counts as open")
		}
	})
}

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Backoff{Min: time.Second, Max: 10 * time.Second}
		for _, bound := range []time.Duration{1, 2, 4, 8, 10, 10} {
			began := time.Now()
			if !b.Wait(t.Context()) {
				t.Fatal("ended")
			}
			if d := time.Since(began); d < bound*time.Second/2 || d > bound*time.Second {
				t.Errorf("waited %v, want half to all of %d s", d, bound)
			}
		}

		b.Reset()
		began := time.Now()
		b.Wait(t.Context())
		if d := time.Since(began); d > time.Second {
			t.Errorf("waited %v after a reset", d)
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if b.Wait(ctx) {
			t.Error("waited for nothing")
		}
	})
}
