package isolation

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A copy has the roots at their whole paths below its base. The folders above them have links to their other entries,
// so that paths such as ../assets stay valid. Calls use a copy one after another, and only what has changed on either
// side is copied again.

// maxLinkedSiblings is the most entries of a folder above a root that get links. A larger one, such as /tmp, gets none.
const maxLinkedSiblings = 1000

// projectCopy is a copy of the project.
type projectCopy struct {
	// base is within the folder of the call that uses the copy, and otherwise equals idleBase.
	base, idleBase string
	entries        map[string]copyEntry
	// copiedAt has the modification time of each file that the last call has written, before that call.
	copiedAt map[string]int64
}

// copyEntry describes a folder, a link or a copied file.
type copyEntry struct {
	isFolder bool
	target   string
	// original and own are the stamps of a file and its copy, whose file systems may round times differently.
	original, own filetree.Stamp
}

// takeCopy moves an idle or a new copy to base, and brings it up to date.
func (p *Project) takeCopy(base string, l *layout, isGuarded bool) (*projectCopy, error) {
	p.mu.Lock()
	if p.plan == nil {
		p.plan = p.planCopy(l)
	}
	var backupErr error
	if !isGuarded {
		p.noteTooLarge()
		backupErr = p.backUpLinked()
	}
	wanted := p.copyEntries(l)

	var c *projectCopy
	if last := len(p.idleCopies) - 1; last >= 0 {
		c = p.idleCopies[last]
		p.idleCopies = p.idleCopies[:last]
	} else {
		p.copyCount++
		c = &projectCopy{idleBase: filepath.Join(p.scratch, fmt.Sprint("copy-", p.copyCount))}
	}
	p.mu.Unlock()

	c.base = base
	if err := cmp.Or(backupErr, os.MkdirAll(c.idleBase, 0o700), os.Rename(c.idleBase, base)); err != nil {
		return nil, err
	}
	if err := c.update(wanted); err != nil {
		return nil, fmt.Errorf("copy the project: %w", err)
	}
	return c, l.writeEdited(base)
}

// returnCopy lets another call use a copy.
func (p *Project) returnCopy(c *projectCopy) {
	if os.Rename(c.base, c.idleBase) != nil { // it is deleted with the call's folder
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idleCopies = append(p.idleCopies, c)
}

// copyEntries returns what a copy must have now, apart from the edited files.
func (p *Project) copyEntries(l *layout) map[string]copyEntry {
	wanted := map[string]copyEntry{}
	isAbove := pathSet{}
	for _, path := range append(l.privatePaths(), p.roots...) {
		for dir := filepath.Dir(path); !isAbove[dir]; dir = filepath.Dir(dir) {
			isAbove[dir] = true
		}
		if l.hidden[path] {
			wanted[path] = copyEntry{isFolder: true}
		}
	}

	var addFolder func(dir string)
	addFolder = func(dir string) {
		wanted[dir] = copyEntry{isFolder: true}
		entries := filetree.Entries(dir)
		isInRoots := p.isInRoots(dir)
		if !isInRoots && len(entries) > maxLinkedSiblings {
			return
		}

		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			isCopiedFolder := entry.IsDir() && (p.plan.folders[path] || p.published[path] != nil)
			switch {
			case l.isPrivate(path), isAbove[path]:
			case isCopiedFolder && !l.shared[path]:
				addFolder(path)
			case !isInRoots, l.shared[path], covers(p.plan.tooLarge, path):
				wanted[path] = copyEntry{target: path}
			default:
				wanted[path] = p.entryFor(path, entry)
			}
		}
	}

	for dir := range isAbove {
		if filetree.IsDir(dir) {
			addFolder(dir)
		}
	}
	for _, root := range p.roots { // a folder above may be too large, or forbid listing
		if _, isAdded := wanted[root]; !isAdded && p.plan.folders[root] {
			addFolder(root)
		} else if !isAdded {
			wanted[root] = copyEntry{target: root}
		}
	}
	delete(wanted, "/")
	return wanted
}

// entryFor returns the entry for a path within a root, other than a copied folder.
func (p *Project) entryFor(path string, entry fs.DirEntry) copyEntry {
	if entry.Type().IsRegular() {
		if stamp := filetree.StampAt(path); stamp.Size <= maxCopiedBytes {
			return copyEntry{original: stamp}
		}
	}

	// A link to another place in the roots leads to the copy of that place.
	if target := resolve(path); target != path && p.isInRoots(target) {
		relative, _ := filepath.Rel(filepath.Dir(path), target) // both are absolute
		return copyEntry{target: relative}
	}
	return copyEntry{target: path}
}

// update makes the copy have exactly the wanted entries. It relies on [projectCopy.addChanges] after the last call.
func (c *projectCopy) update(wanted map[string]copyEntry) error {
	var outdated []string
	for path, entry := range c.entries {
		entry.own = filetree.Stamp{}
		if want, isWanted := wanted[path]; !isWanted || want != entry {
			outdated = append(outdated, path)
		}
	}
	for _, path := range outdated {
		delete(c.entries, path)
		if err := filetree.RemoveAll(c.base + path); err != nil {
			return err
		}
	}

	if c.entries == nil {
		c.entries = map[string]copyEntry{}
	}
	for path := range c.entries {
		delete(wanted, path)
	}
	for _, path := range lists.SortedKeys(wanted) {
		entry := wanted[path]
		var err error
		switch {
		case entry.isFolder:
			err = os.MkdirAll(c.base+path, 0o750)
		case entry.target != "":
			err = os.Symlink(entry.target, c.base+path)
		default:
			err = filetree.Copy(path, c.base+path)
			entry.own = filetree.StampAt(c.base + path)
		}

		if err == nil {
			c.entries[path] = entry
		} else if !os.IsNotExist(err) && !os.IsPermission(err) { // the generator could not read such a file either
			return err
		}
	}
	return nil
}

// changedEntry stands for whatever a call has written. It equals no wanted entry.
var changedEntry = copyEntry{isFolder: true, target: "changed"}

// addChanges compares the copy with its entries, and marks those that the next call needs again.
func (c *projectCopy) addChanges(found *changes, l *layout) {
	c.copiedAt = map[string]int64{}
	present := make(map[string]copyEntry, len(c.entries))
	for own, entry := range filetree.Walk(c.base) {
		path := strings.TrimPrefix(own, c.base)
		before, existed := c.entries[path]
		switch {
		case path == "":
		case existed && before.describes(own, entry):
			present[path] = before
		default:
			present[path] = changedEntry
			c.copiedAt[path] = before.own.Modified
			found.addWritten(c.base, path, entry, l)
		}
	}

	removed := pathSet{}
	for path, before := range c.entries {
		now, exists := present[path]
		isReplacedLink := before.target != "" && now == changedEntry && filetree.IsDir(path)
		if (!exists || isReplacedLink) && !l.isPrivate(path) {
			removed[path] = true
		}
	}
	found.removed = append(found.removed, outermost(removed)...)
	c.entries = present
}

func (e *copyEntry) describes(path string, entry fs.DirEntry) bool {
	switch {
	case e.isFolder:
		return entry.IsDir()
	case e.target != "":
		target, _ := os.Readlink(path) // another kind of file has none
		return target == e.target
	default:
		return filetree.StampAt(path) == e.own
	}
}
