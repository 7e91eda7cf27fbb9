package humanize

import "hone/internal/lists"

// Nearest returns the known word of which got is most probably a misspelling, or "" if no known word is similar.
func Nearest(got string, known []string) string {
	// A word is similar if its edit distance is below this bound: about one edit for every three letters.
	best := ""
	distance := len(got)/3 + 2
	for _, k := range known {
		if d := editDistance(got, k); d < distance {
			best = k
			distance = d
		}
	}
	return best
}

// editDistance returns the Levenshtein distance between two words, or 128 if either is longer than that.
func editDistance(a, b string) int {
	if len(a) > 128 || len(b) > 128 {
		return 128
	}

	row := lists.Indices(len(b) + 1)
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
