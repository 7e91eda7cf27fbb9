package route

import (
	"context"
	"net/http"
	"strings"
)

// A read sees every acknowledged change, unless its request allows less.

// consistency is what a request allows.
type consistency struct{ stale, cached bool }

type consistencyKey struct{}

// WithConsistency returns the request with a context that says how current its response must be.
func WithConsistency(r *http.Request) *http.Request {
	stale := r.URL.Query().Get("consistency") == "stale"
	cached := stale || strings.Contains(r.Header.Get("Cache-Control"), "max-stale")
	return r.WithContext(context.WithValue(r.Context(), consistencyKey{}, consistency{stale, cached}))
}

// IsStale reports whether the request has ?consistency=stale, so that any node may serve it from what it has.
func IsStale(ctx context.Context) bool {
	allowed, _ := ctx.Value(consistencyKey{}).(consistency)
	return allowed.stale
}

// AcceptsCached reports whether the request may get a cached summary that lacks the latest changes. The web UI, which
// polls, allows that with the header Cache-Control: max-stale.
func AcceptsCached(ctx context.Context) bool {
	allowed, _ := ctx.Value(consistencyKey{}).(consistency)
	return allowed.cached
}
