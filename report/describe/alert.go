package describe

import "strings"

// FirstSentence returns the first sentence of an alert's summary, which says what was found.
func FirstSentence(summary string) string {
	first, _, isFollowed := strings.Cut(summary, ". ")
	if isFollowed {
		return first + "."
	}
	return summary
}
