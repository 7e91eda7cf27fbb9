package child

import "context"

type plainStartKey struct{}

// WithPlainStart has a script's calls start as its user would start them: cold, and without the seed of package warm.
func WithPlainStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, plainStartKey{}, true)
}

// HasPlainStart reports whether a context derives from [WithPlainStart].
func HasPlainStart(ctx context.Context) bool { return ctx.Value(plainStartKey{}) != nil }

type coldStartKey struct{}

// WithColdStart has a script's calls start cold, but with their seed, so that they give the same samples.
func WithColdStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, coldStartKey{}, true)
}

// HasColdStart reports whether a context derives from [WithColdStart].
func HasColdStart(ctx context.Context) bool { return ctx.Value(coldStartKey{}) != nil }
