package decide

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/space"
)

// notesWith returns the round's notes that contain all of the parts: without parts, every note. No other test code
// reads Round.Notes.
func notesWith(r *space.Round, parts ...string) []string {
	return lists.Filter(r.Notes, func(note string) bool {
		isMissing := func(part string) bool { return !strings.Contains(note, part) }
		return !slices.ContainsFunc(parts, isMissing)
	})
}

// checkNote checks that one of the round's notes contains all of the parts.
func checkNote(t testing.TB, r *space.Round, parts ...string) {
	t.Helper()
	if len(notesWith(r, parts...)) == 0 {
		t.Errorf("round %d: got notes %q, want one with %q", r.Number, notesWith(r), parts)
	}
}

func checkNoNote(t testing.TB, r *space.Round, text string) {
	t.Helper()
	if got := notesWith(r, text); len(got) > 0 {
		t.Errorf("round %d: got notes %q, want none with %q", r.Number, got, text)
	}
}

// CheckNote is checkNote for the tests in package decide_test.
var CheckNote = checkNote
