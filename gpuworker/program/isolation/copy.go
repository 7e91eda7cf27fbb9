package isolation

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"hone/internal/activity"
	"hone/internal/filetree"
)

// A copy has the roots at their whole paths below its base. The folders above them have symbolic links to their other
// entries, so that paths such as ../assets stay valid. Calls use a copy one after another, and only what has changed on
// either side is copied again.

// projectCopy is a copy of the project.
type projectCopy struct {
	plan *copyPlan
	// base is within the folder of the call that uses the copy, and otherwise equals idleBase.
	base, idleBase string
	// folders has the entries of each folder, by name.
	folders map[string]map[string]copyEntry
	// outdated has the paths that the next call needs anew, and special those that the last layout has named.
	outdated, special pathSet
	// originals watches the user's folders, and own their copies.
	originals, own *folderWatch
	revision       int
	nextScan       time.Time
	// copiedBytes is the size of its copied files.
	copiedBytes int64
	// copiedAt has the modification time of each file that the last call has written, before that call.
	copiedAt map[string]int64
}

type entryKind uint8

const (
	noEntry entryKind = iota
	folderEntry
	emptiedFolder
	symbolicLink
	copiedFile
	linkedFile
	sharedFile
)

// copyEntry describes an entry of a copy.
type copyEntry struct {
	kind entryKind
	// target is set for a symbolic link, and for a file that could be neither copied nor hard-linked.
	target string
	// original and own are the stamps of a file and its copy, whose file systems may round times differently.
	original, own filetree.Stamp
	// isCopy is set if a write does not reach the original.
	isCopy bool
	// mode and inode tell a changed or a replaced entry from the one that the copy got.
	mode  fs.FileMode
	inode uint64
}

func (e *copyEntry) isFolder() bool { return e.kind == folderEntry || e.kind == emptiedFolder }

func (c *projectCopy) entry(path string) copyEntry {
	return c.folders[filepath.Dir(path)][filepath.Base(path)]
}

// addEntries adds the paths of the entries at any depth below a folder.
func (c *projectCopy) addEntries(paths pathSet, dir string) {
	for name := range c.folders[dir] {
		path := filepath.Join(dir, name)
		paths[path] = true
		c.addEntries(paths, path)
	}
}

// prepareCopy gives an attempt a copy that matches its layout.
func (p *Project) prepareCopy(a *attempt) (err error) {
	defer activity.Begin("Copying the project for the generator")()

	a.copy, err = p.takeCopy(a)
	if err != nil {
		return err
	}
	if err := p.updateCopy(a); err != nil {
		return err
	}
	return p.place(a, a.base, true /* hasEvents */)
}

// takeCopy moves an idle or a new copy to the base of an attempt.
func (p *Project) takeCopy(a *attempt) (*projectCopy, error) {
	plan, err := p.planCopy(a)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	if last := len(p.idleCopies) - 1; last >= 0 {
		c := p.idleCopies[last]
		p.idleCopies = p.idleCopies[:last]
		c.base = a.base
		return c, os.Rename(c.idleBase, c.base)
	}

	p.copyCount++
	return &projectCopy{
		plan:      plan,
		base:      a.base,
		idleBase:  filepath.Join(p.scratch, fmt.Sprint("copy-", p.copyCount)),
		folders:   map[string]map[string]copyEntry{},
		outdated:  pathSet{},
		originals: newFolderWatch(),
		own:       newFolderWatch(),
	}, os.Mkdir(a.base, 0o700)
}

// returnCopy lets another call use a copy.
func (p *Project) returnCopy(c *projectCopy) {
	if os.Rename(c.base, c.idleBase) != nil { // it is deleted with the call's folder
		c.close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idleCopies = append(p.idleCopies, c)
}

func (c *projectCopy) close() {
	c.originals.queue.close()
	c.own.queue.close()
}
