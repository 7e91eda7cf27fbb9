package export

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/internal/filetree"
)

// keptProject has a lasting folder whose samples are JPEG files, with one label and one guess that are PNG files.
type keptProject struct {
	t                 *testing.T
	dir, label, guess string
	set               *labelled.Set
	guesses           []Guess
	sample            bytes.Buffer
}

func newKeptProject(t *testing.T) *keptProject {
	p := &keptProject{t: t, dir: newDir(t)}
	img := image.NewGray(image.Rect(0, 0, 64, 64))
	var photograph bytes.Buffer
	p.must(errors.Join(png.Encode(&photograph, img), jpeg.Encode(&p.sample, img, nil)))

	labels := validationFolder(t, map[string]string{"a/x.png": photograph.String()})
	p.label = filepath.Join(labels, "a/x.png")
	p.guess = filepath.Join(validationFolder(t, map[string]string{"y.png": photograph.String()}), "y.png")
	p.guesses = []Guess{{ID: "y", Path: p.guess, Class: "b"}}

	var err error
	p.set, err = labelled.Read(labels, realdata.Options{Format: imageFolder})
	p.must(err)
	return p
}

func (p *keptProject) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// update is that of a new process.
func (p *keptProject) update() {
	p.t.Helper()
	f := &Folder{Dir: p.dir, Format: imageFolder, IsLasting: true, Warn: func(warning string) { p.t.Log(warning) }}
	f.Guess = func(*Folder) ([]Guess, error) { return p.guesses, nil }
	if p.set != nil {
		f.Mixing = &Mixing{Set: p.set, Share: 0.4}
	}
	p.must(f.Update(p.t.Context(), serveBoxes(p.t, 6, p.sample.Bytes()), "loop@2", Progress{Note: p.t.Logf}))
}

var keptCopies = []string{"a/real-1-1.jpg", "a/real-1-4.jpg", "b/guess-1-1.jpg", "b/guess-1-2.jpg"}

func (p *keptProject) checkCopies() {
	p.t.Helper()
	for _, name := range keptCopies {
		content, _ := os.ReadFile(filepath.Join(p.dir, name))
		if _, err := jpeg.Decode(bytes.NewReader(content)); err != nil {
			p.t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALaterUpdateReadsNoLabelOrGuessAgain(t *testing.T) {
	p := newKeptProject(t)
	p.update()

	p.must(errors.Join(os.Remove(p.label), os.Remove(p.guess)))
	p.update()

	p.checkCopies()
}

func TestAPhotographThatATrainerHasChangedIsWrittenAgainC42(t *testing.T) {
	p := newKeptProject(t)
	p.update()

	for _, name := range keptCopies {
		p.must(os.WriteFile(filepath.Join(p.dir, name), []byte("resized in place"), 0o600))
	}
	p.update()

	p.checkCopies()
}

func TestAnUpdateWithoutAPhotographKeepsNoCopyOfItC35(t *testing.T) {
	p := newKeptProject(t)
	p.update()

	p.set = nil
	p.guesses = nil
	p.update()

	for path, entry := range filetree.Walk(p.dir + aboutSuffix) {
		if !entry.IsDir() && entry.Name() != stateFile {
			t.Errorf("%s remains", path)
		}
	}
}

func TestOldLinksToKeptImagesAreNotTakenForTheUsersFiles(t *testing.T) {
	p := newKeptProject(t)
	p.update()
	f := &Folder{Dir: p.dir, Warn: func(warning string) { t.Error(warning) }}
	state := folderState{Saved: time.Now().Add(time.Hour), Samples: map[string]savedSample{}}
	f.walkFiles(func(path string, _ fs.FileInfo) {
		if key := keyOfFile(path); !strings.HasPrefix(key, realPrefix) && !f.IsGuess(path) {
			state.Samples[key] = savedSample{}
		}
	})

	p.must(f.keepOlderFiles(&state))
}
