package project

import (
	"crypto/sha256"
	"strings"
	"sync"

	"hone/internal/lists"
)

// cachedByText caches the results of a function that depends only on its text, until the process exits. Callers must
// not modify them. A run scans the same code many times, and regular expressions read only a few megabytes a second.
func cachedByText[T any](scan func(text string) T) func(text string) T {
	var mu sync.Mutex
	results := map[[sha256.Size]byte]T{}

	return func(text string) T {
		key := sha256.Sum256([]byte(text))
		mu.Lock()
		defer mu.Unlock()

		result, isCached := results[key]
		if !isCached {
			result = scan(text)
			results[key] = result
		}
		return result
	}
}

// distinctCopies returns the distinct parts of a text. They are copies, so that a cache does not retain the whole text.
func distinctCopies(parts []string) []string {
	return lists.Map(lists.SortedKeys(lists.Set(parts)), strings.Clone)
}
