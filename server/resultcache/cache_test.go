package resultcache

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/loop"
)

// slowQuery is a query that takes at least a second, and whose result is the sequence that it read.
type slowQuery struct {
	results Cache
	runs    atomic.Int64
	err     error
	longer  time.Duration
}

func (q *slowQuery) ask(ctx context.Context, key string, now Revision, atLeast uint64) (uint64, error) {
	return Get(ctx, &q.results, key, now, atLeast, func(ctx context.Context) (uint64, error) {
		q.runs.Add(1)
		time.Sleep(time.Second + q.longer)
		return now.Sequence, errors.Join(q.err, ctx.Err())
	})
}

// poll asks once a second, and fails if an answer is not immediate. It returns the last.
func (q *slowQuery) poll(t *testing.T, seconds int, at func(second int) Revision) (last uint64) {
	t.Helper()
	for second := range seconds {
		began := time.Now()
		var err error
		if last, err = q.ask(t.Context(), "k", at(second), 0); err != nil || time.Since(began) > 0 {
			t.Fatalf("second %d: waited %s, %v", second, time.Since(began), err)
		}
		time.Sleep(time.Second)
	}
	return last
}

func TestNoQueryRunsWhileNothingChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q slowQuery
		var pages sync.WaitGroup
		for range 20 {
			pages.Go(func() {
				if got, err := q.ask(t.Context(), "k", Revision{Inputs: "a", Sequence: 1}, 0); got != 1 || err != nil {
					t.Errorf("%d, %v", got, err)
				}
			})
		}

		pages.Wait()
		q.poll(t, 3600, func(int) Revision { return Revision{Inputs: "a", Sequence: 1} })
		if q.runs.Load() != 1 {
			t.Errorf("%d queries", q.runs.Load())
		}

		// Changes elsewhere cause one query per recheckAfter.
		if q.poll(t, 200, func(s int) Revision { return Revision{Inputs: "a", Sequence: uint64(2 + s)} }); q.runs.Load() != 2 {
			t.Errorf("%d queries", q.runs.Load())
		}
	})
}

func TestAChangingResultIsRefreshedWithoutWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q slowQuery
		_, _ = q.ask(t.Context(), "k", Revision{}, 0)
		last := q.poll(t, 110, func(s int) Revision { return Revision{Inputs: fmt.Sprint(s), Sequence: uint64(s)} })
		if runs := q.runs.Load(); runs < 9 || runs > 12 || last < 110-15 {
			t.Errorf("%d queries, the last at second %d", runs, last)
		}
		if got, _ := q.ask(t.Context(), "k", Revision{Inputs: "x", Sequence: 500}, 500); got != 500 {
			t.Errorf("at_least 500 got sequence %d", got)
		}

		time.Sleep(time.Minute)
		if got, _ := q.ask(t.Context(), "k", Revision{Inputs: "y", Sequence: 600}, 0); got != 600 {
			t.Errorf("after a minute without requests, got sequence %d", got)
		}
	})
}

func TestAnExpensiveResultIsRefreshedLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := slowQuery{longer: 9 * time.Second}
		_, _ = q.ask(t.Context(), "k", Revision{}, 0)
		if q.poll(t, 1050, func(s int) Revision { return Revision{Inputs: fmt.Sprint(s), Sequence: uint64(s)} }); q.runs.Load() < 21 || q.runs.Load() > 22 {
			t.Errorf("%d queries of 10 s in 1,050 s", q.runs.Load())
		}
		if q.poll(t, 1050, func(s int) Revision { return Revision{Inputs: fmt.Sprint(-s), Sequence: 2000}.Slowly() }); q.runs.Load() < 32 || q.runs.Load() > 34 {
			t.Errorf("%d queries after as long again, slowly", q.runs.Load())
		}
		time.Sleep(computeTimeout) // for the last query to end
	})
}

func TestAComputationOutlivesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q slowQuery
		gone, cancel := context.WithCancel(t.Context())
		cancel()

		for i := range maxComputing + 5 {
			if _, err := q.ask(gone, fmt.Sprint(i), Revision{Inputs: "a", Sequence: 1}, 0); !errors.Is(err, loop.ErrUnavailable) {
				t.Fatal(err)
			}
		}

		time.Sleep(2 * time.Second)
		if got, err := q.ask(t.Context(), "0", Revision{Inputs: "a", Sequence: 1}, 0); got != 1 || err != nil || q.runs.Load() != maxComputing {
			t.Errorf("%d, %v, after %d queries", got, err, q.runs.Load())
		}

		for i := range 2 * maxResults {
			_, _ = q.ask(t.Context(), fmt.Sprint(i), Revision{Inputs: "a", Sequence: 1}, 0)
		}
		if len(q.results.slots) != maxResults {
			t.Errorf("%d results are kept", len(q.results.slots))
		}
	})
}

func TestAFailedQueryIsRetriedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := slowQuery{err: errors.New("timeout")}
		for range 3 {
			if _, err := q.ask(t.Context(), "k", Revision{Inputs: "a", Sequence: 1}, 0); err == nil || q.runs.Load() != 1 {
				t.Fatalf("%v after %d queries", err, q.runs.Load())
			}
		}

		q.err = nil
		time.Sleep(refreshAfter + staleGrace)
		if _, err := q.ask(t.Context(), "k", Revision{Inputs: "a", Sequence: 1}, 0); err != nil {
			t.Error(err)
		}
	})
}

func TestAResultOutlastsAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q slowQuery
		_, _ = q.ask(t.Context(), "k", Revision{Inputs: "a", Sequence: 1}, 0)
		q.err = loop.ErrUnavailable
		if last := q.poll(t, 20, func(int) Revision { return Revision{Inputs: "b", Sequence: 2} }); last != 1 {
			t.Errorf("sequence %d", last)
		}
		time.Sleep(2 * time.Second) // for the last attempt to end
	})
}

// A token that is revoked during a computation must not sign out the other visitors who share its results.
func TestRejectedCredentialsAreNotCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &slowQuery{err: api.NewProblem(http.StatusUnauthorized, "the token was revoked")}
		if _, err := q.ask(t.Context(), "k", Revision{}, 0); err == nil {
			t.Fatal("the first caller got no error")
		}
		q.err = nil
		if _, err := q.ask(t.Context(), "k", Revision{}, 0); err != nil {
			t.Errorf("the next caller: %v", err)
		}
	})
}

// A computation that ran out of time or was cancelled is no internal error, and says nothing about the next one.
func TestAnInterruptedComputationIsRetryable(t *testing.T) {
	for _, q := range []*slowQuery{{longer: computeTimeout}, {err: context.DeadlineExceeded}, {err: context.Canceled}} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := q.ask(t.Context(), "k", Revision{Sequence: 1}, 0); api.ProblemFrom(err).Status != http.StatusServiceUnavailable {
				t.Errorf("%v: status %d", err, api.ProblemFrom(err).Status)
			}
			q.err, q.longer = nil, 0
			if _, err := q.ask(t.Context(), "k", Revision{Sequence: 1}, 0); err != nil {
				t.Errorf("the next request: %v", err)
			}
		})
	}
}
