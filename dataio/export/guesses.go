package export

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/imageconvert"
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
	// convertedGuessesDir lies beside the folder. It has the guesses that needed the samples' file type.
	convertedGuessesDir = "guesses"
)

// IsGuess reports whether a file is a copy of a guess.
func (f *Folder) IsGuess(file string) bool { return strings.HasPrefix(keyOfFile(file), guessPrefix) }

func (f *Folder) addGuesses() error {
	guesses, err := f.Guess(f)
	if err != nil {
		return err
	}

	// An erased photograph is no longer among the guesses, so its converted copy goes too.
	converted := filepath.Join(f.Dir+aboutSuffix, convertedGuessesDir)
	isCurrent := lists.Set(lists.Map(guesses, func(g Guess) string { return g.ID }))
	if err := filetree.Prune(converted, func(name string) bool { return isCurrent[keyOfFile(name)] }); err != nil {
		return err
	}

	samples := lists.Filter(lists.SortedKeys(f.samples), func(key string) bool { return !f.IsReal(key) })
	if len(guesses) == 0 || len(samples) == 0 {
		return nil
	}
	extension := filepath.Ext(f.recordOf(samples[0]).File)
	total := min(guessesPerSample*len(samples), maxGuessCopies*len(guesses))

	for i, copies := range shareCopies(guesses, max(total, len(guesses))) {
		image, err := readGuess(guesses[i], extension, converted)
		if err != nil {
			return fmt.Errorf("%s: %w", guesses[i].Path, err)
		}
		paths := lists.Tabulate(copies, func(n int) string {
			name := fmt.Sprintf("%s%d-%d%s", guessPrefix, i+1, n+1, filepath.Ext(image.Ext))
			return filepath.Join(f.classDir(guesses[i].Class), name)
		})
		if err := writeCopies(paths, image.Bytes); err != nil {
			return err
		}
	}
	return nil
}

// writeCopies writes a file, and links the other paths to it. None is a link to the original, which a trainer could change.
func writeCopies(paths []string, content []byte) (err error) {
	if len(paths) > 0 {
		err = os.WriteFile(paths[0], content, 0o666)
	}
	for i := 1; i < len(paths) && err == nil; i++ {
		err = linkOrCopy(paths[0], paths[i])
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

// readGuess returns a guess's image in the samples' file type. It keeps a converted image in dir for the next night.
func readGuess(guess Guess, extension, dir string) (loop.Member, error) {
	kept := filepath.Join(dir, guess.ID+extension)
	if content, err := os.ReadFile(kept); err == nil {
		return loop.Member{Ext: kept, Bytes: content}, nil
	}

	content, err := os.ReadFile(guess.Path)
	if err != nil {
		return loop.Member{}, err
	}
	image, err := imageconvert.Convert(loop.Member{Ext: filepath.Base(guess.Path), Bytes: content}, extension)
	if err != nil || bytes.Equal(image.Bytes, content) {
		return image, err
	}
	return image, errors.Join(os.MkdirAll(dir, 0o777), writeAtomic(kept, image.Bytes))
}
