package humanize

import "github.com/xrash/smetrics"

// maxWordBytes bounds the time that Nearest spends on a word from a document or a request.
const maxWordBytes = 128

// Nearest returns the known word of which got is most probably a misspelling, or "" if no known word is similar.
func Nearest(got string, known []string) string {
	if len(got) > maxWordBytes {
		return ""
	}

	// A word is similar if its Levenshtein distance is below this bound: about one edit for every three letters.
	best := ""
	distance := len(got)/3 + 2
	for _, k := range known {
		if d := smetrics.WagnerFischer(got, k, 1, 1, 1); d < distance {
			best = k
			distance = d
		}
	}
	return best
}
