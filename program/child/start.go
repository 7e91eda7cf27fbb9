package child

import "context"

type plainStartKey struct{}

// WithPlainStart has a script's calls start as its user would start them: cold, and without the seed of package warm.
func WithPlainStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, plainStartKey{}, true)
}

// HasPlainStart reports whether a context derives from [WithPlainStart].
func HasPlainStart(ctx context.Context) bool { return ctx.Value(plainStartKey{}) != nil }
