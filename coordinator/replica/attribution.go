package replica

import (
	"cmp"
	"context"

	"hone/coordinator/state"
)

// The HTTP server describes each API request in its context. Propose copies that description into the command, so that
// the state machine can write the audit log and assign new resources to the request's owner.

// requestKey is the context key of a func() state.Request.
type requestKey struct{}

// WithRequest returns a context whose proposals enter the audit log (C33). describe is called for each of them.
func WithRequest(ctx context.Context, describe func() state.Request) context.Context {
	return context.WithValue(ctx, requestKey{}, describe)
}

// WithRequestOf returns ctx with the request of another context, for work that outlives that request.
func WithRequestOf(ctx, request context.Context) context.Context {
	return context.WithValue(ctx, requestKey{}, request.Value(requestKey{}))
}

// batchKey is the context key of a []context.Context, one for each post of an Append.
type batchKey struct{}

// WithRequests returns a context for one Append of several requests' posts, in their order. Each post then carries its
// request's claim.
func WithRequests(ctx context.Context, requests []context.Context) context.Context {
	return context.WithValue(ctx, batchKey{}, requests)
}

// ShouldAudit reports whether a context has a request.
func ShouldAudit(ctx context.Context) bool { return ctx.Value(requestKey{}) != nil }

// attribute adds the context's request to a command. It skips checkpoints, which change nothing.
func (n *Node) attribute(ctx context.Context, c *state.Command) {
	if c.Checkpoint == nil && ShouldAudit(ctx) {
		describe := ctx.Value(requestKey{}).(func() state.Request)
		request := describe()
		fallback := request.Author
		if request.Role == "" { // no token proves the author, so the command's own comes first
			request.Author = ""
		}
		c.Attribute(request)
		c.By.Author = cmp.Or(c.By.Author, fallback)
	}

	if c.Append == nil { // late results are deduplicated in the context of their posts
		return
	}
	requests, _ := ctx.Value(batchKey{}).([]context.Context)
	for i, request := range requests {
		if describe, ok := request.Value(requestKey{}).(func() state.Request); ok {
			c.Append.Posts[i].Claim = describe().Claim
		}
	}
}
