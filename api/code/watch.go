package code

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hone/internal/discard"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Watch compares a folder with a manifest. It reads a file again only if its size, time or inode has changed. It is
// safe for concurrent use.
type Watch struct {
	// AllowsOutputs takes the data that change during the first unit for the generator's own output.
	AllowsOutputs bool
	// IsOutput, if set, reports whether the generator itself has changed some data.
	IsOutput func(Change) bool

	manifest *Manifest
	dir      string
	// listed has the manifest's paths, and the result of typeOf for each.
	listed map[string]bool

	mu                 sync.Mutex
	compared           map[string]comparison
	outputs            map[string]bool // by Change.Key
	matchedAt          time.Time
	hasBegun, hasEnded bool // of the first unit
}

type comparison struct {
	info    fs.FileInfo
	isEqual bool
}

// Change is a file of data that differs from the manifest, or that the manifest lacks.
type Change struct {
	Path       string
	IsAddition bool
}

// Key identifies the change's file. All files of one type that are added to one folder have the same key.
func (c Change) Key() string {
	if c.IsAddition {
		return typeOf(c.Path)
	}
	return c.Path
}

// ChangedError says that a generator's files have changed while it was in use.
type ChangedError struct {
	Difference string
	// DuringUnit is set if data have changed while a unit ran, so that the generator may be the cause.
	DuringUnit *Change
}

func (e *ChangedError) Error() string { return discard.FilesChanged + e.Difference }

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
	difference, _ := w.difference()
	return difference
}

// difference also returns the change, if it is one of data.
func (w *Watch) difference() (string, *Change) {
	w.matchedAt = time.Time{}

	for i := range w.manifest.Files {
		f := &w.manifest.Files[i]
		if w.outputs[f.Path] {
			continue
		}
		problem := w.compare(f)
		switch change := (Change{Path: f.Path}); {
		case problem == "":
		case f.IsCode:
			return humanize.Printable(f.Path) + " " + problem, nil
		case !w.acceptAsOutput(change):
			return humanize.Printable(f.Path) + " " + problem, &change
		}
	}

	for _, dir := range w.manifest.Complete {
		for path := w.furtherFile(dir); path != ""; path = w.furtherFile(dir) {
			if change := (Change{Path: path, IsAddition: true}); !w.acceptAsOutput(change) {
				return humanize.Printable(path) + " is an additional file", &change
			}
		}
	}

	for _, name := range lists.SortedKeys(w.manifest.Variables) {
		if DigestOfVariable(name) != w.manifest.Variables[name] {
			return fmt.Sprintf("$%s differs", humanize.Printable(name)), nil
		}
	}
	w.matchedAt = time.Now()
	return "", nil
}

// acceptAsOutput reports whether the generator has made a change, and then ignores further changes with that key.
func (w *Watch) acceptAsOutput(c Change) bool {
	isInFirstUnit := w.AllowsOutputs && w.hasBegun && !w.hasEnded
	if !isInFirstUnit && (w.IsOutput == nil || !w.IsOutput(c)) {
		return false
	}
	w.outputs[c.Key()] = true
	return true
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
		if !entry.IsDir() && !w.listed[path] && w.listed[typeOf(path)] && !w.outputs[typeOf(path)] {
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
		difference, _ = w.difference()
	}
	w.hasBegun = w.hasBegun || difference == ""
	w.mu.Unlock()
	if difference != "" {
		return &ChangedError{Difference: difference}
	}

	err := generate()

	w.mu.Lock()
	defer w.mu.Unlock()
	difference, change := w.difference()
	w.hasEnded = w.hasEnded || err == nil
	if difference != "" {
		return &ChangedError{Difference: difference, DuringUnit: change}
	}
	return err
}
