package httpapi_test

import (
	"testing"

	"hone/internal/fault"
	"hone/tests/long"
)

// The check can fail: it detects reads that skip the leadership check. Concurrency differs between runs, and so does
// the history that shows the bug.
func TestPlantedStaleReadsAreDetected(t *testing.T) {
	long.OnlyExhaustive(t)
	fault.Plant("read without asking the others")
	defer fault.Plant("")
	for seed := range uint64(60) {
		if part, _ := offence(lived(t, seed, 40)); part != nil {
			t.Logf("seed %d: a history of %d operations", seed, len(part))
			return
		}
	}
	t.Error("nobody noticed")
}
