package decide

import (
	"fmt"
	"slices"

	"hone/internal/lists"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// decideFollowing calls decide with the space whose target follows the budget's observations, if it has any. Nobody
// has reviewed that target, so it must not stop a campaign: if no round can be drawn from it, the declared one applies.
func decideFollowing(
	s *space.Space, b space.Budget, decide func(*space.Space) (space.Round, error),
) (space.Round, error) {
	decideWithNotes := func(s *space.Space, notes ...roundnote.Note) (space.Round, error) {
		round, err := decide(s)
		if err == nil {
			d := decision{budget: b, round: &round}
			d.record(notes...)
			d.record(notesOnPhotographs(&b)...)
			d.record(notesOnReleases(&b)...)
		}
		return round, err
	}

	if b.Observed == nil {
		return decideWithNotes(s)
	}
	if s.Approve == space.ApproveRequired {
		return decideWithNotes(s, roundnote.TargetNeedsApproval.With(s.Name))
	}

	var round space.Round
	followed, ignored, err := space.Following(s, b.Observed)
	if err == nil {
		round, err = decideWithNotes(followed, notesOnIgnored(s, ignored)...)
	}
	if err != nil {
		return decideWithNotes(s, roundnote.TargetNotDrawable.With(err))
	}
	return round, nil
}

// notesOnIgnored names the first of the observed levels that the declared target excludes.
func notesOnIgnored(s *space.Space, ignored []space.Predicate) []roundnote.Note {
	if len(ignored) == 0 {
		return nil
	}

	const maxNamed = 5
	describe := func(p space.Predicate) string { return s.Describe(space.Slice{p}) }
	names := lists.Map(lists.Head(ignored, maxNamed), describe)
	if len(ignored) > maxNamed {
		names = append(names, fmt.Sprintf("%d more", len(ignored)-maxNamed))
	}
	return []roundnote.Note{roundnote.ObservedButExcluded.With(display.Join(names))}
}

// FollowedObservations returns the observations that a round's target follows, or nil if it has the declared target.
// b is the round's budget, or nil.
func FollowedObservations(r *space.Round, b *space.Budget) *space.RecentObservations {
	keepsDeclared := func(note roundnote.Note) bool {
		return roundnote.IsOneOf(note, []*roundnote.Kind{roundnote.TargetNeedsApproval, roundnote.TargetNotDrawable})
	}
	if b == nil || slices.ContainsFunc(r.CodedNotes, keepsDeclared) {
		return nil
	}
	return b.Observed
}
