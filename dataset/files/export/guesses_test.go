package export

import (
	"slices"
	"testing"

	"hone/internal/lists"
)

func TestAClassesCopiesGrowWithTheRootOfItsGuesses(t *testing.T) {
	guesses := append(slices.Repeat([]Guess{{Class: "common"}}, 9), Guess{Class: "rare"})

	copies := shareCopies(guesses, 20)

	if lists.Sum(copies) != 20 || copies[9] != 5 || slices.Min(copies) != 1 {
		t.Errorf("the copies are %v, want 15 for the nine common guesses, and 5 for the rare one", copies)
	}
}
