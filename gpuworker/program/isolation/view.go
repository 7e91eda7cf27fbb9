package isolation

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"hone/gpuworker/program/edit"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// layout says how a view differs from the project.
type layout struct {
	hidden map[string]bool
	shared pathSet
	edited map[string]edit.File
	// placed maps paths to the files whose content they get. removed has the user's paths that calls have removed.
	placed  map[string]string
	removed pathSet
	// versions and revision are those with which the attempt has begun.
	versions map[string]version
	revision int
}

// begin registers an attempt, and gives it the present layout. The attempt must have the turn.
func (p *Project) begin(a *attempt) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.running[a] = true
	a.isExclusive = p.isSerial || a.conflicts >= maxOptimistic || len(a.withoutVersions) > 0
	a.layout = p.layoutFor(a.Call)

	// Only a copy can make a path private that no overlay covers.
	isUncovered := func(path string) bool {
		return !a.method.overlay || !p.isInRoots(filepath.Dir(path)) || covers(a.layout.shared, path)
	}
	a.method.copy = a.method.copy || slices.ContainsFunc(a.layout.privatePaths(), isUncovered)
	if a.method == (method{}) {
		return nil
	}
	return p.addPlaced(a)
}

// addPlaced adds the versions and the observed files to the layout of an attempt.
func (p *Project) addPlaced(a *attempt) (err error) {
	l := a.layout
	isIsolated := func(path string) bool {
		isCovered := a.method.copy || p.isInRoots(path) || slices.Contains(p.linkedFiles, path)
		return isCovered && !l.isPrivate(path) && !covers(l.shared, path)
	}

	for _, path := range slices.Concat(a.observed, p.linkedFiles, lists.SortedKeys(p.observed), lists.SortedKeys(p.spares)) {
		info, err := os.Lstat(path)
		if err == nil && info.Mode().IsRegular() && isIsolated(path) {
			l.placed[path] = path
		}
	}
	if a.Trial != nil {
		return nil
	}

	l.versions, err = p.store.load()
	if err == nil {
		isShared := func(path string) bool { return covers(l.shared, path) }
		err = p.store.drop(l.versions, lists.Filter(lists.SortedKeys(l.versions), isShared)...)
	}

	var usersFiles []string
	for path, v := range l.versions {
		if !isIsolated(path) || slices.Contains(a.withoutVersions, cmp.Or(databaseOf(path), path)) {
			continue
		}
		if v.IsRemoved {
			delete(l.placed, path)
			l.removed[path] = true
		} else {
			l.placed[path] = p.store.fileOf(path)
		}
		if v.Original != (filetree.Stamp{}) && !p.hasSucceeded {
			usersFiles = append(usersFiles, path)
		}
	}
	p.noteVersions(usersFiles)
	return err
}

// layoutFor returns the layout for a call, without the placed files.
func (p *Project) layoutFor(c *Call) *layout {
	l := &layout{
		hidden:   maps.Clone(p.hidden),
		shared:   maps.Clone(p.shared),
		edited:   map[string]edit.File{},
		placed:   map[string]string{},
		removed:  pathSet{},
		revision: p.revision,
	}
	if c.IsRepetition {
		maps.DeleteFunc(l.shared, func(path string, _ bool) bool { return isLog(path) })
	}

	for _, name := range c.Outputs {
		path := p.locate(name)
		if !filepath.IsAbs(name) && !filetree.IsWithin(p.root, path) {
			l.hidden[path] = filetree.IsDir(path)
		}
	}
	for _, file := range c.Edited {
		path := p.locate(file.Path)
		l.edited[path] = file

		// Python would accept the original's bytecode if both files had the same size, and the same time in seconds.
		if filepath.Ext(path) == ".py" {
			l.hidden[filepath.Join(filepath.Dir(path), bytecodeFolder)] = false
		}
	}
	return l
}

const bytecodeFolder = "__pycache__"

// privatePaths returns the hidden and the edited paths.
func (l *layout) privatePaths() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(l.hidden)), maps.Keys(l.edited))
}

func (l *layout) isPrivate(path string) bool {
	_, isEdited := l.edited[path]
	return isEdited || covers(l.hidden, path)
}

// fileOf returns the file that has the content with which a view has begun.
func (l *layout) fileOf(path string) string { return cmp.Or(l.placed[path], path) }

// pathsIn returns the entries with which a view's folder has begun.
func (l *layout) pathsIn(dir string) []string {
	paths := lists.Map(filetree.Entries(dir), func(entry fs.DirEntry) string { return filepath.Join(dir, entry.Name()) })
	for path := range l.placed {
		if filepath.Dir(path) == dir && !filetree.Exists(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// changes are what a call has done to its view.
type changes struct {
	// written maps the files and links that it has created or changed to their versions in the view.
	written map[string]string
	// folders are the folders that it has created or written into, each before those below it.
	folders []string
	// removed are the files and folders that it has deleted or moved, whether or not it has created them again.
	removed []string
}

// addWritten records an entry of the view below base.
func (c *changes) addWritten(base, path string, entry fs.DirEntry, l *layout) {
	_, isEdited := l.edited[path]
	if entry.IsDir() {
		c.folders = append(c.folders, path)
	}
	if !isEdited && (entry.Type().IsRegular() || entry.Type() == fs.ModeSymlink) {
		c.written[path] = base + path
	}
}

// neverRead is the access time of a file that no program has read. It is long before the time of modification, so
// that a file system mounted with relatime updates it.
var neverRead = time.Unix(1e9, 0)

// writeEdited puts the edited files into the view below base.
func (l *layout) writeEdited(base string) error {
	for path, file := range l.edited {
		err := os.MkdirAll(filepath.Dir(base+path), 0o750)
		if err == nil {
			err = os.WriteFile(base+path, file.Content, file.Mode)
		}
		if err == nil {
			err = os.Chtimes(base+path, neverRead, modificationTime(file))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// modificationTime returns the time for an edited file, or zero for the present. Bytecode outside the view is valid for
// any source of the same size and second, so different edits of a module need different times. They lie in the future,
// because the file must not count as an earlier one.
func modificationTime(file edit.File) time.Time {
	if filepath.Ext(file.Path) != ".py" || os.Getenv("PYTHONPYCACHEPREFIX") == "" {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(crc32.ChecksumIEEE(file.Content)>>4) * time.Second)
}

func isUnread(path string) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && int64(stat.Atim.Sec) == neverRead.Unix() //nolint:unconvert // 32 bits on some systems
}

// isProvenUnread is like isUnread, but false on a file system that records no access times. It reads the file.
func isProvenUnread(path string) bool {
	if !isUnread(path) {
		return false
	}
	checksumOf(path, 1)
	return !isUnread(path)
}

// checkRead returns an error if neither the call in the view below base nor an earlier one has read an edited file. The
// generator then uses another file, and ignores its scenario.
func (p *Project) checkRead(base string, l *layout) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	for path, file := range l.edited {
		if p.wasRead[path] || !isUnread(base+path) {
			p.wasRead[path] = true
			continue
		}

		if isProvenUnread(base + path) {
			return fmt.Errorf("the command did not read its edited copy of %s: it must open that file by a relative path, "+
				"and not through an absolute one, PYTHONPATH or an installed package", file.Path)
		}
	}
	return nil
}
