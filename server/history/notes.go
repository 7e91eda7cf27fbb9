package history

import (
	"context"
	"fmt"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/verdicts"
)

// maxNamedVersions is the number of unsealed versions that a sentence names.
const maxNamedVersions = 5

// UnsealedNote names the versions that have outcomes but are not sealed, the latest first, or returns "".
func (l *Line) UnsealedNote() string {
	if len(l.Unsealed) == 0 {
		return ""
	}
	names := lists.Map(l.Unsealed, func(version string) string { return l.Name + "@" + version })
	slices.Reverse(names)
	return fmt.Sprintf("Not sealed, so neither used nor judged: %s. A job that is not running any more has crashed: "+
		"run it again, or seal its version with hone model seal.",
		humanize.List(humanize.Abbreviate(names, maxNamedVersions)))
}

// Notes says what the rules of alerts cannot judge yet. s is nil if the line has no series, and pairs are its
// [Reader.Pairs].
func (l *Line) Notes(s *Series, pairs []monitoring.Pair) (notes []string) {
	if s == nil {
		return []string{fmt.Sprintf("No sealed version of %s has outcomes on real examples with the column correct, "+
			"so Hone cannot tell whether the model gets worse.", l.Name)}
	}

	add := func(format string, values ...any) { notes = append(notes, fmt.Sprintf(format, values...)) }
	last := &s.Nights[len(s.Nights)-1]
	rows := lists.SumOf(s.Nights, func(n Night) float64 { return n.Rows })
	switch {
	case len(s.Nights) == 1:
		add("Model %s has one evaluation on %s, and none to compare it with.", l.Name, s.Title())
	case rows <= monitoring.MinRows:
		add("Model %s has %.0f outcomes on %s. A rise in failures is judged after the first %d.",
			l.Name, rows, s.Title(), monitoring.MinRows)
	case len(s.Nights) < shortHistory:
		add("Model %s has %d evaluations on %s, so only a large rise in failures is found.",
			l.Name, len(s.Nights), s.Title())
	}

	if behind := len(l.Versions) - 1 - last.Version; behind > 0 {
		add("The latest results on %s are those of %s@%s, which is %s old.",
			s.Title(), l.Name, l.Versions[last.Version].Name, humanize.Count(behind, "version"))
	}
	if older := l.Predecessor(last.Version); older >= 0 && pairs[last.Version].Examples == 0 {
		add("Versions %s and %s of %s share no real examples, "+
			"so a worse model cannot be told from harder examples.",
			l.Versions[older].Name, l.Versions[last.Version].Name, l.Name)
	}
	if len(l.Space.FailureLimits) == 0 {
		add("Space %s has no failure_limits, so a slow decline raises no alert.", l.Space.Name)
	}
	return notes
}

// DriftNotes says so if a line's space has no observations, since no rule then reports a harder mixture.
func (r *Reader) DriftNotes(ctx context.Context, l *Line) ([]string, error) {
	source, err := r.source(ctx, l)
	if err != nil {
		return nil, err
	}
	found, err := verdicts.Rows[bool](ctx, source, queries.Text("anyObservation", source.Schema))
	if err != nil || len(found) > 0 {
		return nil, err
	}
	return []string{fmt.Sprintf("Space %s has no observations, so a shift towards harder examples raises no alert. "+
		"To count real outcomes as observations, post them with observed_by.", l.Space.Name)}, nil
}

// shortHistory is the number of nights below which the usual swings are mostly assumed.
const shortHistory = 7
