package humanize

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// tooFewRows matches the stored note that an objective was not searched for slices.
var tooFewRows = regexp.MustCompile(
	`^(?:The|Of (.+) the) newest model has (\d+) rows of evidence, fewer than the policy's minimum of (\d+): `)

// reworded has clearer versions of other stored notes.
var reworded = []struct {
	stored *regexp.Regexp
	shown  string
}{
	// A decision sees only the outcomes that its campaign learns from, so it knows nothing of held-out ones.
	{regexp.MustCompile(`^No outcomes on real examples verify that the scores help, .*`),
		"The campaign learns from no outcomes on real examples, so its rounds cannot detect scores that harm the model; held-out outcomes never affect a round. " +
			"Compare the model with a control on held-out data, or test the scores with hone.check_scores."},
	{
		regexp.MustCompile(
			`^(.+) is known of (\S+) of the rows(.*)\. Of these (.+), of the others (.+): what slices with .* say does not hold for all\.$`),
		"$1 has a value in $2 of the rows$3. Of those rows $4, and of the rest $5, so findings about $1 do not apply to the rest.",
	},
}

// Notes returns a round's notes for display. tilted says that sample scores steered the round. Such a campaign needs
// only a few outcomes, which need no factors, so their small number is not presented as a fault. The notes are reworded
// only here because stored notes must replay unchanged; JSON output keeps them too.
func Notes(stored []string, tilted bool) []string {
	notes := slices.Clone(stored)
	for i, note := range notes {
		for _, r := range reworded {
			notes[i] = r.stored.ReplaceAllString(notes[i], r.shown)
		}
		if m := tooFewRows.FindStringSubmatch(note); m != nil && tilted {
			notes[i] = fmt.Sprintf(
				"Sample scores steer this round, and need no more outcomes than the %s of %s. To boost failing slices as well, post %s or more with factors.",
				m[2], cmp.Or(m[1], "the newest model"), m[3])
		}
	}
	return notes
}
