package web

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"hone/api"
	"hone/loop"
	"hone/server/resultcache"
)

// How long a page waits for its slow parts. Their computations continue, so a later update has them.
const (
	firstPaintPatience = 40 * time.Millisecond
	updatePatience     = 3 * time.Second
)

// deferred is a part of a page that may need SQL, for the component "pending". While it is being computed, it has
// neither a Value nor a Problem.
type deferred[T any] struct {
	Value   *T
	Problem string
	// Retry is the URL of the page that waits for it, for browsers without scripts.
	Retry string
}

// slowParts loads the deferred parts of a page concurrently.
type slowParts struct {
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
	retry  string
}

// slowParts starts the time that the page may wait.
func (r *request) slowParts() *slowParts {
	patience := firstPaintPatience
	if r.query("wait") != "" {
		patience = requestTimeout
	} else if r.Live {
		patience = updatePatience
	}
	s := &slowParts{retry: r.with("wait", "1")}
	s.ctx, s.cancel = context.WithTimeout(r.Context(), patience)
	return s
}

// wait returns when all parts are loaded, or known to be late.
func (s *slowParts) wait() {
	s.group.Wait()
	s.cancel()
}

// load fills a part in. get must call a route that caches its result, or [remember].
func (d *deferred[T]) load(s *slowParts, get func(context.Context) (T, error)) {
	d.Retry = s.retry
	s.group.Go(func() {
		switch value, err := get(s.ctx); {
		case err == nil:
			d.Value = &value
		case s.ctx.Err() == nil && !errors.Is(err, loop.ErrUnavailable):
			d.Problem = api.ProblemFrom(err).Error()
		}
	})
}

// remember shares the result of an expensive API call between visitors with the same role. key identifies the call. The
// result is used until now changes, and for up to ten seconds more. It must not be modified.
func remember[T any](ctx context.Context, r *request, now resultcache.Revision, key []any, get func(context.Context) (T, error)) (T, error) {
	return resultcache.Get(ctx, r.results, resultKey[T](r, key), now, 0, get)
}

// upToDate is like [remember], for a result that needs no SQL and that a visitor may just have changed: a first paint
// gets it as of the given sequence, and only updates may lag.
func upToDate[T any](ctx context.Context, r *request, sequence uint64, key []any, get func(context.Context) (T, error)) (T, error) {
	atLeast := sequence
	if r.Live {
		atLeast = 0
	}
	return resultcache.Get(ctx, r.results, resultKey[T](r, key), asOf(sequence), atLeast, get)
}

func resultKey[T any](r *request, key []any) string {
	var none T
	return fmt.Sprintf("%s %T %#v", r.transport.audience, none, key)
}

// immutable is the revision of a result that its key determines.
var immutable resultcache.Revision

// asOf returns the revision of a result that any later sequence may change.
func asOf(sequence uint64) resultcache.Revision {
	return resultcache.Revision{Inputs: strconv.FormatUint(sequence, 10), Sequence: sequence}
}
