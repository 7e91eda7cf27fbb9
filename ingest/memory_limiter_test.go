package ingest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func testMeter() *memoryLimiter {
	m := newMemoryLimiter(&Options{MaxInFlight: 10 << 20, MaxMemory: 100 << 20, CommitTimeout: time.Minute})
	return &m
}

// The first post gets what it asks for, and the others share what there is beside it: where that
// is used up they wait, each until it is the first or there is room.
func TestPostsWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := testMeter()
		first, second, third := m.open(t.Context(), nil, 0, -1), m.open(t.Context(), nil, 0, -1), m.open(t.Context(), nil, 0, -1)
		if err := errors.Join(second.charge(6<<20), third.charge(4<<20), first.charge(50<<20)); err != nil {
			t.Fatal(err)
		}

		order := make(chan *body)
		for _, b := range []*body{third, second} {
			go func() {
				if err := b.charge(20 << 20); err != nil {
					t.Error(err)
				}
				order <- b
			}()
		}

		synctest.Wait()
		for _, want := range []*body{second, third} {
			select {
			case <-order:
				t.Fatal("a post did not wait")
			default:
			}
			m.posts[0].close()
			if <-order != want {
				t.Error("a post that came later went first")
			}
		}

		third.close()
		if len(m.posts) != 0 {
			t.Errorf("%d posts are left", len(m.posts))
		}
	})
}

// A large post does not begin before there is room for all of it; small ones pass by.
func TestLargePostsGetBackpressure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := testMeter()
		first, large, small := m.open(t.Context(), nil, 0, 4<<20), m.open(t.Context(), nil, 0, 4<<20), m.open(t.Context(), nil, 0, 1000)
		if err := errors.Join(first.charge(0), small.charge(0)); err != nil {
			t.Fatal(err)
		}

		begun := make(chan error)
		go func() { begun <- large.charge(0) }()
		synctest.Wait()
		if large.admitted {
			t.Error("a large post began beside another one")
		}
		first.close()
		if err := <-begun; err != nil {
			t.Error(err)
		}
	})
}

// A post that has waited too long is told to retry, as are all waiting posts when the server stops. A post that
// exceeds the total limit is rejected.
func TestPostsDoNotWaitForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := testMeter()
		first := m.open(t.Context(), nil, 0, -1)
		if err := first.charge(10 << 20); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		if err := m.open(t.Context(), nil, 0, -1).charge(11 << 20); !errors.Is(err, errBusy) || time.Since(began) != time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}

		ctx, stop := context.WithCancel(t.Context())
		stop()
		if err := m.open(ctx, nil, 0, -1).charge(11 << 20); !errors.Is(err, errBusy) || time.Since(began) != time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if err := first.charge(100 << 20); !errors.Is(err, errMemoryLimit) {
			t.Error(err)
		}
	})
}
