package campaigncmd

import (
	"strings"
	"testing"

	"hone/api"
)

// I4: other rules explain a different round, but not altered evidence.
func TestAReplaySaysThatAnEarlierReleaseDecidedARound(t *testing.T) {
	for want, replay := range map[string]api.Replay{
		"was decided by an earlier release": {EarlierRules: true},
		"identical":                         {EarlierRules: true, Identical: true},
		"not recomputed":                    {EarlierRules: true, Problem: "the evidence object is altered"},
		"DIFFERENT":                         {},
	} {
		var text strings.Builder

		writeReplays(&text, []api.Replay{replay})

		if !strings.Contains(text.String(), want) {
			t.Errorf("%+v is shown as\n%s\nwithout %q", replay, &text, want)
		}
	}
}
