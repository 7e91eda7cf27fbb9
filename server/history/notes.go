package history

import (
	"context"
	"fmt"
	"slices"

	"hone/analytics/verdicts"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// maxNamedVersions is the number of unsealed versions that a sentence names.
const maxNamedVersions = 5

// UnsealedNote names the versions that have outcomes but are not sealed, the latest first, or returns "".
func (l *Line) UnsealedNote() string { return l.unsealedNote(l.Unsealed) }

// UnsealedNote is like [Line.UnsealedNote], without the versions that are watched by their dated results.
func (h *History) UnsealedNote() string {
	return h.line.unsealedNote(lists.Filter(h.line.Unsealed, func(version string) bool { return h.dated[version] == nil }))
}

func (l *Line) unsealedNote(versions []string) string {
	if len(versions) == 0 {
		return ""
	}
	names := lists.Map(versions, func(version string) string { return l.Name + "@" + version })
	slices.Reverse(names)
	return fmt.Sprintf("Not sealed, so neither used nor judged: %s. A job that is not running any more has crashed: "+
		"run it again, or seal its version with hone model seal. Results with captured_at are watched without a seal.",
		humanize.List(humanize.Abbreviate(names, maxNamedVersions)))
}

// DriftNotes says so if a line's space has no observations, since a harder mixture is then reported late.
func (r *Reader) DriftNotes(ctx context.Context, l *Line) ([]string, error) {
	source, err := r.source(ctx, l)
	if err != nil {
		return nil, err
	}
	found, err := verdicts.Rows[bool](ctx, source, queries.Text("anyObservation", source.Schema))
	if err != nil || len(found) > 0 {
		return nil, err
	}
	return []string{fmt.Sprintf("Space %s has no observations, "+
		"so a shift towards harder examples raises an alert only after a large loss of accuracy. "+
		"To count real outcomes as observations, post them with observed_by.", l.Space.Name)}, nil
}
