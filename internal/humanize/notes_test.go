package humanize

import (
	"slices"
	"strings"
	"testing"
)

// Few outcomes are a fault only in a round that no scores steer.
func TestNotes(t *testing.T) {
	stored := []string{
		"The newest model has 50 rows of evidence, fewer than the policy's minimum of 2000: no slices were searched. The tilt has no such minimum.",
		"Of net on field the newest model has 7 rows of evidence, fewer than the policy's minimum of 2000: it was not searched.",
		"The campaign holds light=low in all training samples.",
	}
	shown := Notes(stored, true)
	for i, want := range []string{"than the 50 of the newest model. To boost failing slices as well, post 2000", "than the 7 of net on field.", stored[2]} {
		if !strings.Contains(shown[i], want) {
			t.Errorf("%q, want %q", shown[i], want)
		}
	}

	if got := Notes(stored, false); !slices.Equal(got, stored) || stored[0] == shown[0] {
		t.Errorf("without a tilt: %q", got)
	}
}

func TestNotesAreReworded(t *testing.T) {
	for stored, want := range map[string]string{
		"light is known of 67% of the rows. Of these 21% fail, of the others 39% fail: what slices with light say does not hold for all.":    "light has a value in 67% of the rows. Of those rows 21% fail, and of the rest 39% fail, so findings about light do not apply to the rest.",
		"No outcomes on real examples verify that the scores help, and scores with the wrong sign would harm the model: post such outcomes.": "The campaign learns from no outcomes on real examples",
	} {
		if got := Notes([]string{stored}, false)[0]; !strings.HasPrefix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
