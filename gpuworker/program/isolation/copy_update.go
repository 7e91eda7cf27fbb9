package isolation

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/internal/activity"
	"hone/internal/datadir"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// copyUpdate brings a copy up to date for one attempt.
type copyUpdate struct {
	*projectCopy
	project *Project
	attempt *attempt
	// isAbove has the folders above the roots and the private paths.
	isAbove pathSet
	// symbolic has the files that could be neither copied nor hard-linked, and unsaved the new ones that are too large.
	symbolic, unsaved []string
}

// updateCopy makes the copy of an attempt match the project, apart from the edited and the placed files.
func (p *Project) updateCopy(a *attempt) error {
	c := a.copy
	l := a.layout
	u := &copyUpdate{projectCopy: c, project: p, attempt: a, isAbove: pathSet{}}
	needed := slices.Concat(l.privatePaths(), p.roots, lists.SortedKeys(l.placed))
	for _, path := range needed {
		for dir := filepath.Dir(path); !u.isAbove[dir]; dir = filepath.Dir(dir) {
			u.isAbove[dir] = true
		}
	}

	if len(c.folders) == 0 {
		started := time.Now()
		if err := u.fill("/"); err != nil {
			return err
		}
		c.nextScan = time.Now().Add(scanPause * time.Since(started))
	}

	paths := c.changedOriginals(false /* isFullScan */)
	if c.revision != l.revision { // some hard links may have to become copies
		c.revision = l.revision
		c.addEntries(paths, "/")
	}
	maps.Copy(paths, c.outdated)
	maps.Copy(paths, c.special)
	c.special = lists.Set(needed)
	for _, set := range []pathSet{u.isAbove, l.shared, l.removed} {
		maps.Copy(c.special, set)
	}
	maps.Copy(paths, c.special)
	delete(paths, "/")
	for _, path := range lists.SortedKeys(paths) { // each folder comes before its entries
		if err := u.update(path); err != nil {
			return fmt.Errorf("copy the project: %w", err)
		}
	}

	c.outdated = lists.Set(slices.Concat(lists.SortedKeys(l.placed), lists.SortedKeys(l.edited)))
	c.own.take() // these events are not the call's
	p.noteSymbolicLinks("they are too large to copy, and Hone's folder cannot have hard links to them", u.symbolic...)
	p.noteUnprotected("they have become too large to copy", u.unsaved...)
	return l.writeEdited(c.base)
}

// wanted returns the entry that the copy must have at a path.
func (u *copyUpdate) wanted(path string) copyEntry {
	p := u.project
	l := u.attempt.layout
	if l.hidden[path] {
		return copyEntry{kind: emptiedFolder, mode: 0o750}
	}

	info, err := os.Lstat(path)
	switch {
	case err != nil && u.isAbove[path]:
		return copyEntry{kind: emptiedFolder, mode: 0o750}
	case err != nil, l.isPrivate(path), l.removed[path], l.placed[path] != "":
		return copyEntry{}
	case info.IsDir() && (u.isAbove[path] || u.isCopiedFolder(path)):
		return copyEntry{kind: folderEntry, mode: info.Mode().Perm() | 0o700, inode: inodeOf(info)}
	case info.Mode().Type() == fs.ModeSymlink:
		return copyEntry{kind: symbolicLink, target: p.targetInCopy(path)}
	case !info.Mode().IsRegular(), !p.isInRoots(path):
		return copyEntry{kind: symbolicLink, target: path}
	case l.shared[path]:
		return copyEntry{kind: sharedFile, inode: inodeOf(info)}
	}

	file := copyEntry{kind: copiedFile, original: filetree.StampOf(info), mode: info.Mode().Perm()}
	if u.plan.isLinked(path, file.original) {
		file.kind = linkedFile
	}
	return file
}

func (u *copyUpdate) isCopiedFolder(dir string) bool {
	p := u.project
	isLinked := covers(u.attempt.layout.shared, dir) || covers(u.plan.linkedFolders, dir) || p.isToolFolder(dir)
	return p.isInRoots(dir) && p.root != "/" && !isLinked && !datadir.Owns(dir)
}

// targetInCopy returns the target for the copy of a link. A link into the roots leads to the copy of that place.
func (p *Project) targetInCopy(link string) string {
	written, _ := os.Readlink(link)
	target := resolve(link)
	isProtected := target != link && (p.isInRoots(target) || slices.Contains(p.linkedFiles, target))
	isDirect := !filepath.IsAbs(written) && filepath.Join(filepath.Dir(link), written) == target
	if !isProtected || isDirect {
		return written
	}
	relative, _ := filepath.Rel(filepath.Dir(link), target) // both are absolute
	return relative
}

// update replaces an entry, unless it is the wanted one.
func (u *copyUpdate) update(path string) error {
	if u.folders[filepath.Dir(path)] == nil {
		return nil
	}

	want := u.wanted(path)
	have := u.entry(path)
	isSame := want.kind == have.kind && want.original == have.original && want.inode == have.inode &&
		(want.kind != symbolicLink || want.target == have.target)
	if isSame && !u.outdated[path] {
		return nil
	}

	u.forget(path)
	if err := filetree.RemoveAll(u.base + path); err != nil {
		return err
	}
	return u.create(path, want)
}

// forget drops the records of an entry, and of those below it.
func (c *projectCopy) forget(path string) {
	for name := range c.folders[path] {
		c.forget(filepath.Join(path, name))
	}
	if entry := c.entry(path); entry.isCopy {
		c.copiedBytes -= entry.own.Size
	}
	delete(c.folders, path)
	delete(c.folders[filepath.Dir(path)], filepath.Base(path))
	delete(c.originals.unwatched, path)
	delete(c.own.unwatched, path)
}

// create adds an entry, and those below it.
func (u *copyUpdate) create(path string, entry copyEntry) (err error) {
	activity.CountFile()
	delete(u.outdated, path)
	switch {
	case entry.kind == noEntry:
		return nil
	case entry.isFolder():
		err = os.Mkdir(u.base+path, entry.mode)
	case entry.kind == symbolicLink:
		err = os.Symlink(entry.target, u.base+path)
	default:
		err = u.createFile(path, &entry)
	}
	if os.IsNotExist(err) { // the original has just been deleted
		return nil
	}
	if err != nil {
		return err
	}
	if err := u.attempt.reportWait(); err != nil {
		return err
	}

	u.folders[filepath.Dir(path)][filepath.Base(path)] = entry
	if entry.isFolder() {
		return u.fill(path)
	}
	return nil
}

// fill creates the entries of a new folder.
func (u *copyUpdate) fill(dir string) error {
	u.folders[dir] = map[string]copyEntry{}
	defer u.own.add(u.base, dir)
	if u.entry(dir).kind == emptiedFolder {
		return nil
	}

	u.originals.add("", dir)
	for _, entry := range filetree.Entries(dir) {
		path := filepath.Join(dir, entry.Name())
		if err := u.create(path, u.wanted(path)); err != nil {
			return err
		}
	}
	return nil
}

// createFile makes a copy or a hard link, whichever is wanted and possible, or else a symbolic link.
func (u *copyUpdate) createFile(path string, entry *copyEntry) error {
	own := u.base + path
	limits := u.project.limits
	total := u.copiedBytes + entry.original.Size

	// The plan's copied files take one limit. Those that calls overwrite, and those that appear later, may take two more.
	hasNoRoom := entry.kind == copiedFile && total > 3*limits.bytes && entry.original.Size >= minSpareBytes
	if hasNoRoom {
		u.unsaved = append(u.unsaved, path)
	}
	if (entry.kind != copiedFile || hasNoRoom) && os.Link(path, own) == nil {
		entry.own = entry.original
		return nil
	}

	mayCopy := (entry.kind == copiedFile && !hasNoRoom) || total <= limits.unlinkableBytes
	if mayCopy && entry.kind != sharedFile {
		err := copyForCall(path, own)
		if !os.IsPermission(err) { // otherwise the call gets that error through the link
			entry.own = filetree.StampAt(own)
			entry.isCopy = true
			u.copiedBytes += entry.own.Size
			return err
		}
	} else if entry.kind != sharedFile {
		u.symbolic = append(u.symbolic, path)
	}
	entry.target = path
	return os.Symlink(path, own)
}
