package replica

import (
	"context"

	"hone/coordinator/state"
)

type requestKey struct{}

// WithRequest returns a context whose proposals enter the audit log (C33). describe is called for each of them.
func WithRequest(ctx context.Context, describe func() state.Request) context.Context {
	return context.WithValue(ctx, requestKey{}, describe)
}

// WithRequestOf returns ctx with the request of another context, for work that outlives that request.
func WithRequestOf(ctx, request context.Context) context.Context {
	return context.WithValue(ctx, requestKey{}, request.Value(requestKey{}))
}

// attribute adds the context's request to a command, unless some nodes could not read it (C25).
func (n *Node) attribute(ctx context.Context, c *state.Command) {
	if describe, ok := ctx.Value(requestKey{}).(func() state.Request); ok && n.EncodingVersion() >= state.Authenticating {
		c.Attribute(describe())
	}
}
