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

// This file keeps slow queries from delaying a page. A view declares each slow part as a [deferred] and loads the parts
// with a [deferredLoader], which stops waiting after a timeout. A late part is rendered as a placeholder. Its query
// continues in a result cache (see [cached]), from which a later live update gets the result.

// How long the first rendering of a page (its first paint) and a live update wait for the deferred parts.
const (
	firstPaintTimeout = 40 * time.Millisecond
	updateTimeout     = 3 * time.Second
)

// deferred is a part of a page that may need SQL. While it is being computed, it has neither a Value nor a Problem, and
// the template component "pending" shows a placeholder.
type deferred[T any] struct {
	Value   *T
	Problem string
	// Retry is the page's URL with wait=1, which waits for the part. It is for browsers without scripts.
	Retry string
}

// deferredLoader loads the deferred parts of a page concurrently, with one timeout for all of them.
type deferredLoader struct {
	ctx      context.Context
	cancel   context.CancelFunc
	group    sync.WaitGroup
	retryURL string
}

// deferredLoader returns a loader for the request's page, and starts its timeout.
func (r *request) deferredLoader() *deferredLoader { return r.patientLoader(firstPaintTimeout) }

// patientLoader is like [request.deferredLoader], for parts that are worth a later first paint.
func (r *request) patientLoader(timeout time.Duration) *deferredLoader {
	if r.query("wait") != "" {
		timeout = requestTimeout
	} else if r.Live {
		timeout = updateTimeout
	}
	loader := &deferredLoader{retryURL: r.with("wait", "1")}
	loader.ctx, loader.cancel = context.WithTimeout(r.Context(), timeout)
	return loader
}

// wait returns when every part has loaded, failed or timed out.
func (l *deferredLoader) wait() {
	l.group.Wait()
	l.cancel()
}

// load starts filling in the part with the result of fetch. fetch must use [cached], or call an API route that caches
// its result, so that the work is not lost on a timeout. A timeout or an unavailable server leaves the part pending.
func (d *deferred[T]) load(loader *deferredLoader, fetch func(context.Context) (T, error)) {
	d.Retry = loader.retryURL
	loader.group.Go(func() {
		value, err := fetch(loader.ctx)
		switch {
		case err == nil:
			d.Value = &value
		case loader.ctx.Err() == nil && !errors.Is(err, loop.ErrUnavailable):
			d.Problem = api.ProblemFrom(err).Error()
		}
	})
}

// cached returns the result of an expensive API call from a cache that visitors with the same role share. key
// identifies the call. The result is reused until revision changes, and for up to ten seconds more. It must not be
// modified.
func cached[T any](
	ctx context.Context, r *request, revision resultcache.Revision, key []any, fetch func(context.Context) (T, error),
) (T, error) {
	return resultcache.Get(ctx, r.results, resultKey[T](r, key), revision, 0, fetch)
}

// cachedAtLeast is like [cached], for a result that is cheap and that a visitor may just have changed. A first
// paint gets a result that reflects at least the given sequence; only live updates may get an older one.
func cachedAtLeast[T any](
	ctx context.Context, r *request, sequence uint64, key []any, fetch func(context.Context) (T, error),
) (T, error) {
	atLeast := sequence
	if r.Live {
		atLeast = 0
	}
	return resultcache.Get(ctx, r.results, resultKey[T](r, key), revisionAt(sequence), atLeast, fetch)
}

// resultKey returns the cache's key for a call. It includes the audience, which identifies the visitors who may share
// results, and the type of the result, so that calls of different types may use the same key.
func resultKey[T any](r *request, key []any) string {
	var zero T
	return fmt.Sprintf("%s %T %#v", r.transport.audience, zero, key)
}

// immutable is the revision of a result that depends only on its key, and so is never recomputed.
var immutable resultcache.Revision

// revisionAt returns the revision of a result that becomes outdated whenever the state's sequence number advances.
func revisionAt(sequence uint64) resultcache.Revision {
	return resultcache.Revision{Inputs: strconv.FormatUint(sequence, 10), Sequence: sequence}
}
