package child

import (
	"context"

	"hone/dataio/behaviours"
)

type outputVersionKey struct{}

// WithOutputVersion has a script's output read as in an earlier release, so that an experiment that began then gets the
// same samples.
func WithOutputVersion(ctx context.Context, version behaviours.OutputVersion) context.Context {
	return context.WithValue(ctx, outputVersionKey{}, version.Behaviours())
}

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

// OutputBehaviours returns those of [WithOutputVersion], and by default those of the latest version.
func OutputBehaviours(ctx context.Context) behaviours.Output {
	output, _ := ctx.Value(outputVersionKey{}).(behaviours.Output)
	return output
}
