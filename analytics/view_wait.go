package analytics

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"hone/api"
	"hone/internal/wait"
)

// Sequence returns the last change that the view has applied, or 0 if there is none.
func (v *View) Sequence() uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.sequence
}

// highestSequence returns the view's highest sequence in this process. The catalogue is at least that far.
func (v *View) highestSequence() uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.highest
}

// Wait blocks until the view has applied the sequence. Like every read, it returns a [StalledError] if the view is
// stalled.
func (v *View) Wait(ctx context.Context, sequence uint64) error {
	_, err := v.wait(ctx, sequence)
	return err
}

// wait blocks until the view has reached both the sequence and its own high-water mark, so that a read during a rebuild
// is never older than an earlier one. It returns the sequence reached.
func (v *View) wait(ctx context.Context, sequence uint64) (uint64, error) {
	select {
	case <-v.opened:
	case <-v.lifetime.Done():
		return 0, ErrClosed
	case <-ctx.Done():
		return 0, fmt.Errorf("analytics: the view is not open yet: %w", ctx.Err())
	}

	registered := false
	for {
		v.mu.Lock()
		reached := v.sequence
		want := max(sequence, v.highest)
		advanced := v.advanced
		closed := v.closed
		lastErr := v.lastErr
		timeout := v.hungAfter
		if lastErr != nil {
			timeout = v.o.Queries.Hold - time.Since(v.failingSince)
		}
		v.mu.Unlock()

		// A healthy view gets hungAfter to make progress. A failing one gets the rest of QueryLimits.Hold, and is
		// then stalled.
		switch {
		case closed:
			return 0, ErrClosed
		case reached >= want:
			return reached, nil
		case lastErr != nil && timeout <= 0:
			return 0, &StalledError{lastErr}
		}

		// A registered waiter ends the batching delay (see sleepForBatch), until wait returns.
		if !registered {
			registered = true
			defer v.addWaiter()()
		}

		select {
		case <-advanced:
		case <-v.lifetime.Done():
			return 0, ErrClosed
		case <-time.After(timeout):
			// If nothing was published meanwhile, the view hangs: record that as its failure.
			v.mu.Lock()
			if v.advanced == advanced && v.lastErr == nil {
				v.lastErr = fmt.Errorf("the view has applied no change for %v: check the node's access to the lake",
					timeout)
				v.failingSince = time.Now()
			}
			v.mu.Unlock()
		case <-ctx.Done():
			err := fmt.Errorf("analytics: at sequence %d, waiting for %d: %w", reached, want, ctx.Err())
			if lastErr != nil {
				err = fmt.Errorf("%w; the view is stalled by: %w", err, lastErr)
			}
			return 0, err
		}
	}
}

// StalledError means that a read cannot be served because the view is stalled: it has failed to follow the catalogue
// for QueryLimits.Hold, or a reader has waited a minute for its next transaction. A view that only lags makes
// readers wait.
type StalledError struct{ Reason error }

func (e *StalledError) Error() string { return "new rows cannot be read: " + e.Reason.Error() }

// Unwrap makes every route respond with the cause and status 503, so that a training job outlasts a short outage.
func (e *StalledError) Unwrap() []error {
	return []error{api.NewProblem(http.StatusServiceUnavailable, e.Error()), e.Reason}
}

// copyFailureTTL is how long a query's failure to get a copy is reported. Only a later query can show that the failure
// is over, and there may be none.
const copyFailureTTL = 2 * time.Minute

// Failure says why the view or its copy for analysts cannot be updated, or returns "".
func (v *View) Failure() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.lastErr != nil && time.Since(v.failingSince) >= v.o.Queries.Hold:
		return "the view cannot be updated: " + v.lastErr.Error()
	case v.copyErr != nil && time.Since(v.copyFailedAt) < copyFailureTTL:
		return "SQL queries fail: " + v.copyErr.Error()
	}
	return ""
}

// addWaiter registers a reader that waits for changes, until end is called.
func (v *View) addWaiter() (end func()) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.waiting++
	wait.Signal(v.waiterAdded)

	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.waiting--
	}
}
