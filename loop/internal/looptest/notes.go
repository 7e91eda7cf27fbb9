package looptest

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/space"
)

// NotesWith returns the round's notes that contain all of the parts: without parts, every note.
func NotesWith(r *space.Round, parts ...string) []string {
	return lists.Filter(r.Notes, func(note string) bool {
		isMissing := func(part string) bool { return !strings.Contains(note, part) }
		return !slices.ContainsFunc(parts, isMissing)
	})
}

// CheckNote checks that one of the round's notes contains all of the parts.
func CheckNote(t testing.TB, r *space.Round, parts ...string) {
	t.Helper()
	if len(NotesWith(r, parts...)) == 0 {
		t.Errorf("round %d: got notes %q, want one with %q", r.Number, NotesWith(r), parts)
	}
}
