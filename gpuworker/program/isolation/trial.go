package isolation

import "context"

// Trial observes calls that must leave nothing in the project, not even a cache or a log.
type Trial struct {
	// Inspect is called after each attempt, with {dir} and the paths of the other files that it has written.
	Inspect func(dir string, written []string, exit Exit)
	// OnHarm is called if a call has reached the user's files.
	OnHarm func(error)
}

type trialKey struct{}

// WithTrial returns a context under which a generator's calls are trials.
func WithTrial(ctx context.Context, t *Trial) context.Context {
	return context.WithValue(ctx, trialKey{}, t)
}

// TrialOf returns the trial of a context, or nil.
func TrialOf(ctx context.Context) *Trial {
	t, _ := ctx.Value(trialKey{}).(*Trial)
	return t
}

func (p *Project) reportHarm(t *Trial) {
	if harm := p.stopped(); t != nil && harm != nil {
		t.OnHarm(harm)
	}
}
