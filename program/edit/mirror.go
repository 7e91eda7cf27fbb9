package edit

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Generators open their configuration by a fixed path, so a call runs in a mirror of the working directory. Most of
// the mirror's entries are symbolic links. Scripts are files of their own, because an interpreter looks for modules
// beside the target of a link, and scripts look for their configuration there.

const (
	// mirroredParents is the number of parent folders that the mirror has too, for paths such as ../assets.
	mirroredParents = 2
	// A folder with more than maxEntries entries is data, and is not searched for scripts.
	maxEntries = 1000
	// A file of up to maxCopied bytes beside a script is copied too, because the script may overwrite it.
	maxCopied = 64 << 10
)

var (
	scriptExtensions = strings.Fields(".py .sh .bash .js .mjs .rb .pl .lua .r .jl")
	// foreignMarkers identify the folders of tools, whose scripts are not the project's.
	foreignMarkers = []string{"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"}
)

// Mirror makes private copies of the working directory.
type Mirror struct {
	set *Set
	// root is the working directory, and entries has what a copy needs, each folder before its content.
	root    string
	entries []mirrorEntry
	// wasRead has the paths of the edited files that some call has read.
	wasRead sync.Map
}

// mirrorEntry is a folder, a script or a link, at a path relative to the working directory.
type mirrorEntry struct {
	path             string
	isFolder, isCopy bool
}

// NewMirror plans the copies. outputs are paths that a call writes and then moves away: it must not reach the user's
// files of those names.
func (s *Set) NewMirror(outputs []string) (*Mirror, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	m := &Mirror{set: s, root: root}

	var edited []string
	for _, f := range s.files {
		edited = append(edited, f.path)
	}
	m.entries, _ = planFolder(".", edited, outputs)

	// The parents have links to everything but the folder below them.
	below := root
	for level := 1; level <= mirroredParents && below != filepath.Dir(below); level++ {
		siblings, _ := os.ReadDir(filepath.Dir(below)) // the generator cannot list it either
		for _, sibling := range siblings {
			if sibling.Name() != filepath.Base(below) && len(siblings) <= maxEntries {
				m.entries = append(m.entries, mirrorEntry{path: strings.Repeat("../", level) + sibling.Name()})
			}
		}
		below = filepath.Dir(below)
	}
	return m, nil
}

// planFolder returns the entries below a folder. hasScripts is false if one link to the folder would serve as well.
func planFolder(dir string, edited, outputs []string) (entries []mirrorEntry, hasScripts bool) {
	children, _ := os.ReadDir(dir) // the generator cannot list it either
	isMarker := func(child os.DirEntry) bool { return slices.Contains(foreignMarkers, child.Name()) }
	isSearched := dir == "." || (len(children) <= maxEntries && !slices.ContainsFunc(children, isMarker))

	for _, child := range children {
		name := child.Name()
		path := filepath.Join(dir, name)
		isBelow := func(other string) bool { return strings.HasPrefix(other, path+"/") }
		isNeeded := slices.ContainsFunc(edited, isBelow) || slices.ContainsFunc(outputs, isBelow)
		mayHaveScripts := isSearched && child.IsDir() && name[0] != '.' && name != "node_modules"
		isScript := child.Type().IsRegular() && slices.Contains(scriptExtensions, strings.ToLower(filepath.Ext(name)))

		switch {
		case name == "__pycache__", slices.Contains(edited, path):
		case slices.Contains(outputs, path):
			if child.IsDir() {
				entries = append(entries, mirrorEntry{path: path, isFolder: true})
			}
		case isNeeded || mayHaveScripts:
			inner, innerHasScripts := planFolder(path, edited, outputs)
			isFolder := isNeeded || innerHasScripts
			entries = append(entries, mirrorEntry{path: path, isFolder: isFolder})
			if isFolder {
				entries = append(entries, inner...)
			}
			hasScripts = hasScripts || innerHasScripts
		default:
			info, err := child.Info()
			isSmall := err == nil && info.Mode().IsRegular() && info.Size() <= maxCopied && len(children) <= maxEntries
			entries = append(entries, mirrorEntry{path: path, isCopy: isSearched && (isScript || isSmall)})
			hasScripts = hasScripts || (isScript && isSearched)
		}
	}
	return entries, hasScripts
}

// workDir returns the working directory within the copy at dir. It has the name of the original.
func (m *Mirror) workDir(dir string) string {
	parts := strings.Split(m.root, "/")
	return filepath.Join(dir, filepath.Join(parts[max(0, len(parts)-mirroredParents):]...))
}

// Create makes a copy in the new folder dir, with the values of a call. It returns the call's working directory.
func (m *Mirror) Create(dir string, values map[string]any) (string, error) {
	work := m.workDir(dir)
	if err := os.MkdirAll(work, 0o750); err != nil {
		return "", err
	}

	for _, entry := range m.entries {
		original := filepath.Join(m.root, entry.path)
		path := filepath.Join(work, entry.path)
		var err error
		switch {
		case entry.isFolder:
			err = os.Mkdir(path, 0o750)
		case entry.isCopy:
			err = copyFile(original, path)
		default:
			err = os.Symlink(original, path)
		}
		if err != nil && !os.IsNotExist(err) { // a script may have been deleted meanwhile
			return "", err
		}
	}

	for _, f := range m.set.files {
		content, err := f.edited(values)
		if err != nil {
			return "", fmt.Errorf("edit: %s: %w", f.path, err)
		}
		if err := writeUnread(filepath.Join(work, f.path), content, f.mode); err != nil {
			return "", err
		}
	}
	return work, nil
}

func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(from)
	if os.IsPermission(err) { // the generator cannot read it either
		return nil
	}
	return cmp.Or(err, os.WriteFile(to, content, info.Mode().Perm()))
}

// neverRead is the access time of a file that no program has read. It is long before the time of modification, so
// that a file system mounted with relatime updates it.
var neverRead = time.Unix(1e9, 0)

func writeUnread(path string, content []byte, mode os.FileMode) error {
	return cmp.Or(os.WriteFile(path, content, mode), os.Chtimes(path, neverRead, time.Time{}))
}

func isUnread(path string) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && int64(stat.Atim.Sec) == neverRead.Unix() //nolint:unconvert // 32 bits on some systems
}

// CheckRead returns an error if neither the call in the copy at dir nor an earlier one has read an edited file. The
// generator then uses the original, and ignores its scenario.
func (m *Mirror) CheckRead(dir string) error {
	for _, f := range m.set.files {
		path := filepath.Join(m.workDir(dir), f.path)
		if _, wasRead := m.wasRead.Load(f.path); wasRead || !isUnread(path) {
			m.wasRead.Store(f.path, true)
			continue
		}

		// Some file systems record no access times, and so show nothing.
		if _, err := os.ReadFile(path); err == nil && !isUnread(path) {
			return fmt.Errorf("the command did not read its edited copy of %s: it must open that file by a relative path, "+
				"and not through an absolute one, PYTHONPATH or an installed package", f.path)
		}
	}
	return nil
}
