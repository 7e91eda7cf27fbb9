package summary

import "hone/internal/lists"

// Choose returns the most likely of some candidates for the meaning of a file's class numbers, unless the votes favour
// another. It also returns the candidates that the votes do not refute, with the chosen one among them.
func Choose[T any](votes *Votes, candidates []T, meaningOf func(T) map[string]string) (best T, possible []T) {
	best = candidates[0]
	for _, other := range candidates {
		if votes.Prefer(meaningOf(other), meaningOf(best)) {
			best = other
		}
	}
	return best, lists.Filter(candidates, func(other T) bool { return !votes.Prefer(meaningOf(best), meaningOf(other)) })
}
