package code

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Watch compares a folder with a manifest. It reads a file again only if its size, time or inode has changed. It is
// safe for concurrent use.
type Watch struct {
	// AllowsOutputs takes the data that change during the first unit for the generator's own output.
	AllowsOutputs bool

	manifest *Manifest
	dir      string
	// listed has the manifest's paths, and the result of typeOf for each.
	listed map[string]bool

	mu                 sync.Mutex
	compared           map[string]comparison
	outputs            map[string]bool
	matchedAt          time.Time
	hasBegun, hasEnded bool // of the first unit
}

type comparison struct {
	info    fs.FileInfo
	isEqual bool
}

// ChangedError says that a generator's files have changed while it was in use.
type ChangedError struct{ Difference string }

func (e *ChangedError) Error() string { return "the generator's files have changed: " + e.Difference }

// NewWatch returns a watch of the project in dir.
func NewWatch(m *Manifest, dir string) *Watch {
	w := &Watch{
		manifest: m,
		dir:      dir,
		listed:   map[string]bool{},
		compared: map[string]comparison{},
		outputs:  map[string]bool{},
	}
	for _, f := range m.Files {
		w.listed[f.Path] = true
		w.listed[typeOf(f.Path)] = true
	}
	return w
}

func typeOf(path string) string { return filepath.Dir(path) + "//" + filepath.Ext(path) }

// Difference describes the first difference, or returns "".
func (w *Watch) Difference() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.difference()
}

func (w *Watch) difference() string {
	w.matchedAt = time.Time{}
	learnsOutputs := w.AllowsOutputs && w.hasBegun && !w.hasEnded

	for i := range w.manifest.Files {
		f := &w.manifest.Files[i]
		if w.outputs[f.Path] {
			continue
		}
		if problem := w.compare(f); problem != "" && learnsOutputs && !f.IsCode {
			w.outputs[f.Path] = true
		} else if problem != "" {
			return humanize.Printable(f.Path) + " " + problem
		}
	}

	for _, dir := range w.manifest.Complete {
		if w.outputs[dir] {
			continue
		}
		if path := w.furtherFile(dir); path != "" && learnsOutputs {
			w.outputs[dir] = true
		} else if path != "" {
			return humanize.Printable(path) + " is an additional file"
		}
	}

	for _, name := range lists.SortedKeys(w.manifest.Variables) {
		if DigestOfVariable(name) != w.manifest.Variables[name] {
			return fmt.Sprintf("$%s differs", humanize.Printable(name))
		}
	}
	w.matchedAt = time.Now()
	return ""
}

// Has reports whether the folder has a file with its content.
func (w *Watch) Has(f InputFile) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.compare(&f) == ""
}

func (w *Watch) compare(f *InputFile) (problem string) {
	info, err := os.Stat(f.In(w.dir))
	if err != nil || !info.Mode().IsRegular() {
		return "is missing"
	}

	last, isKnown := w.compared[f.Path]
	if !isKnown || !os.SameFile(last.info, info) || filetree.StampOf(last.info) != filetree.StampOf(info) {
		last = comparison{info: info}
		if info.Size() == f.Bytes {
			digest, err := f.digestIn(w.dir)
			if err != nil {
				return "cannot be read"
			}
			last.isEqual = digest == f.Digest
		}
		w.compared[f.Path] = last
	}
	if !last.isEqual {
		return "differs"
	}
	return ""
}

// furtherFile returns a file of a folder that the manifest lacks, although it has others of its type there.
func (w *Watch) furtherFile(dir string) string {
	for _, entry := range filetree.Entries(pathIn(w.dir, dir)) {
		path := filepath.Join(dir, entry.Name())
		if !entry.IsDir() && !w.listed[path] && w.listed[typeOf(path)] {
			return path
		}
	}
	return ""
}

// Guard calls generate, and returns a [ChangedError] unless the files match afterwards. A nil watch only calls it.
func (w *Watch) Guard(generate func() error) error {
	if w == nil {
		return generate()
	}

	// The first check only saves the time of a unit that the second would discard.
	difference := ""
	w.mu.Lock()
	if !w.hasBegun || time.Since(w.matchedAt) > time.Second {
		difference = w.difference()
	}
	w.hasBegun = w.hasBegun || difference == ""
	w.mu.Unlock()
	if difference != "" {
		return &ChangedError{difference}
	}

	err := generate()

	w.mu.Lock()
	defer w.mu.Unlock()
	difference = w.difference()
	w.hasEnded = w.hasEnded || err == nil
	if difference != "" {
		return &ChangedError{difference}
	}
	return err
}
