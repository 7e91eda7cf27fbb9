package export

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// This file adds unlabelled photographs to a [Folder] of class folders, under guessed classes. They are in no index and
// in no [Folder.Examples], so nothing counts them as labels. The next Update deletes them.

// Guess is a photograph with a class that no person has given it.
type Guess struct {
	// ID identifies the content of the file at Path. Class is one of the folder's.
	ID, Path, Class string
}

const (
	// guessPrefix begins the key of a guess, which continues with its number and that of the copy.
	guessPrefix = "guess-"
	// The guesses are repeated to guessesPerSample copies for each sample, but to at most maxGuessCopies each on average.
	guessesPerSample = 2
	maxGuessCopies   = 25
)

// IsGuess reports whether a file is a copy of a guess.
func (f *Folder) IsGuess(file string) bool { return strings.HasPrefix(keyOfFile(file), guessPrefix) }

func (f *Folder) addGuesses() (err error) {
	guesses, err := f.Guess(f)
	if err != nil {
		return err
	}

	kept := f.openKept(keptGuessesDir)
	defer func() { err = errors.Join(err, kept.close()) }()

	samples := lists.Filter(lists.SortedKeys(f.samples), func(key string) bool { return !f.IsReal(key) })
	if len(guesses) == 0 || len(samples) == 0 {
		return nil
	}
	extension := filepath.Ext(f.recordOf(samples[0]).File)
	total := min(guessesPerSample*len(samples), maxGuessCopies*len(guesses))

	for i, copies := range shareCopies(guesses, max(total, len(guesses))) {
		if err := f.addGuess(kept, guesses[i], extension, i+1, copies); err != nil {
			return fmt.Errorf("%s: %w", guesses[i].Path, err)
		}
	}
	return nil
}

// addGuess links some copies of a guess into its class's folder, in the file type of an extension.
func (f *Folder) addGuess(kept *keptImages, guess Guess, extension string, number, copies int) error {
	image, err := kept.get(guess.ID, extension, func() (loop.Member, error) {
		content, err := os.ReadFile(guess.Path)
		return loop.Member{Ext: filepath.Base(guess.Path), Bytes: content}, err
	})
	for n := 1; n <= copies && err == nil; n++ {
		name := fmt.Sprintf("%s%d-%d%s", guessPrefix, number, n, filepath.Ext(image.Name))
		err = linkOrCopy(kept.path(image), filepath.Join(f.classDir(guess.Class), name))
	}
	return err
}

// shareCopies returns the number of copies of each guess. A class's share grows only with the root of its guesses, so that
// a model does not forget the rare classes. A guess of a frequent class may get no copy.
func shareCopies(guesses []Guess, total int) []int {
	counts := map[string]float64{}
	for _, guess := range guesses {
		counts[guess.Class]++
	}
	weights := lists.Map(guesses, func(g Guess) float64 { return 1 / math.Sqrt(counts[g.Class]) })
	scale := float64(total) / lists.Sum(weights)

	copies := make([]int, len(guesses))
	due := 0.0
	for i, weight := range weights {
		due += weight * scale
		copies[i] = int(math.Round(due))
		due -= float64(copies[i])
	}
	return copies
}
