package child

import "context"

type callFilesKey struct{}

// WithCallFiles chooses whether a script's samples carry the files of their whole call: see package callfiles.
func WithCallFiles(ctx context.Context, areKept bool) context.Context {
	return context.WithValue(ctx, callFilesKey{}, areKept)
}

// KeepsCallFiles returns the argument of [WithCallFiles], or false.
func KeepsCallFiles(ctx context.Context) bool {
	areKept, _ := ctx.Value(callFilesKey{}).(bool)
	return areKept
}
