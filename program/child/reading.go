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

// OutputBehaviours returns those of [WithOutputVersion], and by default those of the latest version.
func OutputBehaviours(ctx context.Context) behaviours.Output {
	output, _ := ctx.Value(outputVersionKey{}).(behaviours.Output)
	return output
}
