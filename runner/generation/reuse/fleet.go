package reuse

import (
	"maps"
	"slices"
	"strings"

	"hone/loop"
)

// checkPrefix begins the name of a campaign that checks the generator on a fleet.
const checkPrefix = "reuse-check-"

// CheckNames returns the names of an experiment's check on a fleet, and of its repetition.
func CheckNames(suffix string) []string {
	return []string{checkPrefix + suffix, checkPrefix + suffix + "-again"}
}

// IsCheck reports whether a campaign is such a check.
func IsCheck(campaign string) bool { return strings.HasPrefix(campaign, checkPrefix) }

// CheckSize returns the number of its samples.
func CheckSize(s *loop.Space) int {
	size := minChecked
	for _, factor := range s.Factors {
		size = max(size, len(factor.Levels))
	}
	return min(size, maxChecked)
}

// HasFoundChange reports whether the generator no longer makes the samples of any store that the run has checked.
func (u *Cache) HasFoundChange() bool {
	return slices.Contains(slices.Collect(maps.Values(u.findings)), generatorChanged)
}

// Distrust ends the reuse of the store, after a check on the fleet has found other bytes. Close deletes it.
func (u *Cache) Distrust() {
	if u.IsActive() {
		u.store.isDistrusted.Store(true)
	}
}
