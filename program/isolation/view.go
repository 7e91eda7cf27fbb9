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

	"hone/internal/filetree"
	"hone/program/edit"
)

// layout says how a view differs from the project.
type layout struct {
	hidden map[string]bool
	shared pathSet
	edited map[string]edit.File
}

// layoutFor returns the present layout for a call.
func (p *Project) layoutFor(c *Call) *layout {
	p.mu.Lock()
	defer p.mu.Unlock()

	l := &layout{hidden: maps.Clone(p.hidden), shared: maps.Clone(p.shared), edited: map[string]edit.File{}}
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

// changes are what a call has done to its view.
type changes struct {
	// written maps the files and links that it has created or changed to their versions in the view.
	written map[string]string
	// folders are the new folders, each before those below it.
	folders []string
	// removed are the files and folders that it has deleted or moved, whether or not it has created them again.
	removed []string
}

// addWritten records an entry of the view below base.
func (c *changes) addWritten(base, path string, entry fs.DirEntry, l *layout) {
	_, isEdited := l.edited[path]
	if entry.IsDir() && !filetree.Exists(path) {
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
		err := cmp.Or(
			os.MkdirAll(filepath.Dir(base+path), 0o750),
			os.WriteFile(base+path, file.Content, file.Mode),
			os.Chtimes(base+path, neverRead, modificationTime(file)),
		)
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

		// Some file systems record no access times, and so show nothing.
		if _, err := os.ReadFile(base + path); err == nil && !isUnread(base+path) {
			return fmt.Errorf("the command did not read its edited copy of %s: it must open that file by a relative path, "+
				"and not through an absolute one, PYTHONPATH or an installed package", file.Path)
		}
	}
	return nil
}
