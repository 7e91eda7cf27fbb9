package export

import (
	"bytes"
	"image"
	"image/jpeg"
	"os"
	"path/filepath"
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

func TestAGuessIsConvertedToTheSamplesTypeOnlyOnce(t *testing.T) {
	dir := t.TempDir()
	guess := Guess{ID: "id", Path: filepath.Join(dir, "photograph.jpg")}
	var content bytes.Buffer
	if err := jpeg.Encode(&content, image.NewGray(image.Rect(0, 0, 8, 8)), nil); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(guess.Path, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		converted, err := readGuess(guess, ".png", filepath.Join(dir, "converted"))

		if err != nil || filepath.Ext(converted.Ext) != ".png" || !bytes.HasPrefix(converted.Bytes, []byte("\x89PNG")) {
			t.Fatalf("got %s, %v", converted.Ext, err)
		}
		_ = os.Remove(guess.Path)
	}
}
