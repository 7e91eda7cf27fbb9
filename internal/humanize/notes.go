package humanize

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// tooFewRows matches the stored note that an objective was not searched for slices.
var tooFewRows = regexp.MustCompile(`^(?:The|Of (.+) the) newest model has (\d+) rows of evidence, fewer than the policy's minimum of (\d+): `)

// Notes returns a round's notes for display. A campaign that scores steer needs only a few outcomes, which need no
// factors, so a tilted round does not present their number as a fault. Stored notes must replay unchanged, and JSON
// output keeps them.
func Notes(stored []string, tilted bool) []string {
	notes := slices.Clone(stored)
	for i, note := range notes {
		if m := tooFewRows.FindStringSubmatch(note); m != nil && tilted {
			notes[i] = fmt.Sprintf("Sample scores steer this round, and need no more outcomes than the %s of %s. To boost failing slices as well, post %s or more with factors.",
				m[2], cmp.Or(m[1], "the newest model"), m[3])
		}
	}
	return notes
}
