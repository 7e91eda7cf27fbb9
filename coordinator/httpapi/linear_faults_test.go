package httpapi_test

import (
	"testing"

	"hone/internal/fault"
)

// The check can fail: it finds reads that ask nobody whether the node still leads. What runs at
// the same moment differs from time to time, and so does the history that shows it.
func TestPlantedAnswersThatNobodyCanExplain(t *testing.T) {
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
