package analytics

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/loop"
	"hone/tests/long"
)

// load plays queries in virtual time.
type load struct {
	t       *testing.T
	turns   queryLimiter
	running atomic.Int32
}

// query plays one that computes for a while, and then sends rows for a while. It returns how long it waited.
func (l *load) query(computes, sends time.Duration) time.Duration {
	arrived := time.Now()
	k := l.turns.enqueue()
	defer k.release()

	pass := func(ctx context.Context, d time.Duration) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	for err := errPreempted; errors.Is(err, errPreempted); {
		if err = k.wait(l.t.Context()); err != nil {
			l.t.Error(err)
			break
		}

		err = k.run(l.t.Context(), func(ctx context.Context) error {
			if n := l.running.Add(1); int(n) > 2*l.turns.concurrency {
				l.t.Errorf("%d queries run at once", n)
			}
			defer l.running.Add(-1)

			if err := pass(ctx, computes); err != nil || sends == 0 {
				return err
			}
			if err := k.protect(ctx); err != nil {
				return err
			}
			if err := pass(ctx, sends); err != nil {
				l.t.Error("a query was preempted while it sent rows")
			}
			return nil
		})
	}

	return time.Since(arrived) - computes - sends
}

// A short query waits for a trial of those that came just before it, and not for their end.
func TestShortQueriesGetThrough(t *testing.T) {
	for name, c := range map[string]struct {
		slow            int
		computes, sends time.Duration
		after, waits    time.Duration
	}{
		"right after six slow ones":   {6, 30 * time.Second, 0, time.Millisecond, 3 * slowAfter},
		"later":                       {6, 30 * time.Second, 0, 9 * time.Second, 0},
		"beside forty":                {40, 30 * time.Second, 0, 45 * time.Second, 0},
		"beside six with slow reader": {6, 50 * time.Millisecond, 5 * time.Minute, 9 * time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &load{t: t, turns: queryLimiter{concurrency: 2}}
				var slow sync.WaitGroup
				for range c.slow {
					slow.Go(func() { l.query(c.computes, c.sends) })
				}
				<-time.After(c.after)
				if waited := l.query(50*time.Millisecond, 0); waited > c.waits {
					t.Errorf("it waited %v, want at most %v", waited, c.waits)
				}
				slow.Wait()
			})
		})
	}
}

// Every query ends, for any mix of queries and although short ones keep arriving: no later than if all earlier queries
// had run one after another.
func TestNoQueryStarves(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			l := &load{t: t, turns: queryLimiter{concurrency: 1 + int(seed%3)}}
			var mix, short sync.WaitGroup
			var over atomic.Bool
			for range 2 * l.turns.concurrency {
				short.Go(func() {
					for began := time.Now(); !over.Load() && time.Since(began) < 10*time.Minute; {
						l.query(300*time.Millisecond, 0)
					}
				})
			}

			serial := time.Duration(0)
			for range 12 {
				computes, sends := time.Duration(random.IntN(8000))*time.Millisecond, time.Duration(random.IntN(2))*3*time.Second
				serial += computes + sends + 4*slowAfter
				limit := serial
				mix.Go(func() {
					if waited := l.query(computes, sends); waited > limit {
						t.Errorf("seed %d: a query waited %v, want at most %v", seed, waited, limit)
					}
				})
				<-time.After(time.Duration(1+random.IntN(1000)) * time.Millisecond)
			}

			mix.Wait()
			over.Store(true)
			short.Wait()
			if n := len(l.turns.tickets); n != 0 {
				t.Errorf("seed %d: %d tickets are left", seed, n)
			}
		})
	}
}

// queued is how many queries run or wait.
func (l *queryLimiter) queued() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.tickets)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// With real processes: while more queries than there are places never end, or are not read, short
// ones are answered in every form, and so is the coordinator. What was preempted sends its rows once.
func TestQueriesBesideSlowOnes(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	w.addSpace(shapes())
	v := w.run(t.TempDir(), func(o *Options) { o.Queries.AtOnce, o.Queries.Time = 1, time.Hour }).latest(w)
	ctx, stop := context.WithCancel(t.Context())
	var slow sync.WaitGroup
	defer slow.Wait()
	defer stop()

	const rows = 200_000
	read := make(chan struct{})
	var streams sync.WaitGroup
	for range 2 {
		streams.Go(func() {
			lines := 0
			err := v.Stream(ctx, "SELECT * FROM range(200000)", 0, api.CSV, writerFunc(func(p []byte) (int, error) {
				<-read
				lines += bytes.Count(p, []byte("\n"))
				return len(p), nil
			}))
			if err != nil || lines != rows+1 {
				t.Errorf("%d lines, %v", lines, err)
			}
		})
	}

	for v.limiter.queued() < 2 {
		runtime.Gosched()
	}

	slow.Go(func() {
		if _, err := v.Query(ctx, `SELECT count(*) FROM range(100000000000) a, range(1000) b`, 0, 0); !errors.Is(err, context.Canceled) {
			t.Errorf("the endless query: %v", err)
		}
	})

	for v.limiter.queued() < 3 {
		runtime.Gosched()
	}

	// On a busy machine even these are slow. They then get a longer turn, and still end.
	if answer, err := v.Query(ctx, "SELECT 1", 0, 0); err != nil || len(answer.Rows) != 1 {
		t.Errorf("query: %v, %v", answer, err)
	}
	var text strings.Builder
	if err := v.Stream(ctx, "SELECT 1 AS a", 0, api.CSV, &text); err != nil || text.String() != "a\n1\n" {
		t.Errorf("stream: %q, %v", text.String(), err)
	}
	if err := v.Records(ctx, "SELECT 1", nil, 0, io.Discard); err != nil {
		t.Errorf("records: %v", err)
	}
	if _, _, err := v.Evidence(ctx, loop.EvidenceQuery{Space: "shapes"}); err != nil {
		t.Errorf("evidence: %v", err)
	}

	close(read)
	streams.Wait()
}
