package isolation

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// scanPause is the time between two scans of all originals, as a multiple of the time that one takes. They find what
// causes no event, such as another machine's change on a network file system.
const scanPause = 50

// candidates returns the paths that may have changed in the tree below base, and those of them that had events.
func (c *projectCopy) candidates(w *folderWatch, base string, isFullScan bool) (_ pathSet, isWritten map[string]bool) {
	isWritten, isComplete := w.take()
	paths := lists.Set(lists.SortedKeys(isWritten))
	addFolder := func(dir string) {
		for name := range c.folders[dir] {
			paths[filepath.Join(dir, name)] = true
		}
		for _, entry := range filetree.Entries(base + dir) {
			paths[filepath.Join(dir, entry.Name())] = true
		}
	}

	if isFullScan || !isComplete {
		for dir := range c.folders {
			addFolder(dir)
		}
	}

	// Without events, a large folder whose own stamp is unchanged needs only a look at its copied files.
	const minLargeFolder = 64
	for dir, before := range w.unwatched {
		w.unwatched[dir] = filetree.StampAt(base + dir)
		if w.unwatched[dir] != before || len(c.folders[dir]) < minLargeFolder {
			addFolder(dir)
		}
		for name, entry := range c.folders[dir] {
			if entry.isCopy {
				paths[filepath.Join(dir, name)] = true
			}
		}
	}
	return paths, isWritten
}

// changedOriginals returns the user's paths that may have changed since the last time.
func (c *projectCopy) changedOriginals(isFullScan bool) pathSet {
	paths, hadEvent := c.candidates(c.originals, "", isFullScan)

	// Two versions of a file may have one stamp, and a new folder the inode of a deleted one.
	for path := range hadEvent {
		if entry := c.entry(path); entry.kind == folderEntry && !c.originals.isSameFolder("", path) {
			c.outdated[path] = true
			c.addEntries(paths, path)
		} else if entry.isCopy {
			c.outdated[path] = true
		}
	}
	return paths
}

// addChanges compares the copy with its entries, and marks those that the next call needs again. It returns the linked
// files that the call has written to.
func (c *projectCopy) addChanges(found *changes, l *layout) (writtenThrough []string) {
	c.copiedAt = map[string]int64{}
	paths, isWritten := c.candidates(c.own, c.base, false /* isFullScan */)

	// A write through a further hard link causes an event only for that name.
	for path := range paths {
		if entry := c.entry(path); entry.kind == noEntry && isHardLinked(c.base+path) {
			all, _ := c.candidates(c.own, c.base, true /* isFullScan */)
			maps.Copy(paths, all)
			break
		}
	}

	changed := pathSet{}
	for _, path := range lists.SortedKeys(paths) {
		before := c.entry(path)
		if isWritten[path] && before.original != (filetree.Stamp{}) && !before.isCopy {
			writtenThrough = append(writtenThrough, path)
		}
		if covers(changed, path) || c.isUnchanged(path, isWritten[path]) {
			continue
		}
		changed[path] = true

		isReplacedFolder := before.isFolder() || (before.kind == symbolicLink && filetree.IsDir(path) && !isSymlink(c.base+path))
		if before.kind != noEntry && !l.isPrivate(path) && (isReplacedFolder || !filetree.Exists(c.base+path)) {
			found.removed = append(found.removed, path)
		}
		for own, entry := range filetree.Walk(c.base + path) {
			below := strings.TrimPrefix(own, c.base)
			c.copiedAt[below] = c.entry(below).original.Modified
			found.addWritten(c.base, below, entry, l)
		}
	}
	maps.Copy(c.outdated, changed)
	return writtenThrough
}

// isUnchanged reports whether the copy still has the entry that it got.
func (c *projectCopy) isUnchanged(path string, isWritten bool) bool {
	before := c.entry(path)
	info, err := os.Lstat(c.base + path)
	switch {
	case err != nil || before.kind == noEntry:
		return err != nil && before.kind == noEntry
	case before.isFolder():
		return info.IsDir() && c.own.isSameFolder(c.base, path)
	case before.target != "":
		target, _ := os.Readlink(c.base + path) // another kind of file has none
		return target == before.target
	case before.kind == sharedFile:
		return inodeOf(info) == before.inode
	case before.isCopy:
		return !isWritten && filetree.StampOf(info) == before.own && info.Mode().Perm() == before.mode
	}

	// A hard link also changes if the user edits the original.
	original, err := os.Lstat(path)
	return filetree.StampOf(info) == before.own || (!isWritten && err == nil && os.SameFile(info, original))
}

func inodeOf(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

func isHardLinked(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular() && info.Sys().(*syscall.Stat_t).Nlink > 1
}

func isSymlink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

// maxTextBytes is the size of the largest file that is searched for the paths of a copy.
const maxTextBytes = 16 << 20

// restorePaths turns the copy's absolute paths into the project's, in a link or a text that a call has written. A cached
// list of files would otherwise name a folder that no later call has.
func (c *projectCopy) restorePaths(own string) {
	if target, err := os.Readlink(own); err == nil {
		if strings.HasPrefix(target, c.base+"/") && os.Remove(own) == nil {
			_ = os.Symlink(strings.TrimPrefix(target, c.base), own)
		}
		return
	}
	if isImage(own) || isBytecode(own) || isHardLinked(own) || filetree.StampAt(own).Size > maxTextBytes {
		return
	}

	text, _ := os.ReadFile(own)
	prefix := []byte(c.base + "/")
	if bytes.Contains(text, prefix) && utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		_ = os.WriteFile(own, bytes.ReplaceAll(text, prefix, []byte("/")), 0o600) // the file keeps its permissions
	}
}
