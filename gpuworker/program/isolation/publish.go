package isolation

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A generator may keep caches and logs in the project. When a call ends, this file decides where each of its changes goes.
//
// The invariant is that no byte of the user's is replaced or removed (C42). Every path is therefore in one of two states:
//
//   - Free: nothing is there, or a call has put the file there and its stamp still equals that in Project.published.
//     An edit by the user changes the stamp, and so makes the file the user's.
//   - The user's: any other path.
//
// A change to a free path is published: it is made in the project, where the user and later calls see it. A change to a
// path of the user's becomes a version instead, which only later calls see (versions.go). There are three exceptions:
//
//   - Lines that a call has appended to a log are appended to the user's log, which loses nothing.
//   - Once a file of a folder has a version, the folder is frozen for that call: its new files get versions too. In the
//     project, they would not fit the unchanged files beside them.
//   - A private call publishes only its logs.
//
// The caller of publish holds Project.mu, so calls are published one at a time, in the order in which they end.

// publishedFile is a file or folder that calls have written to the project.
type publishedFile struct {
	// stamp shows whether the user has changed the file since. It is zero for a log of the user.
	stamp filetree.Stamp
	// versions are the latest stamps of a log while calls have only appended to it. A concurrent call has begun with one of them.
	versions []filetree.Stamp
}

// maxVersions exceeds the number of calls that end while another one runs.
const maxVersions = 1024

func isLog(path string) bool { return filepath.Ext(path) == ".log" }

func isBytecode(path string) bool { return filepath.Base(filepath.Dir(path)) == bytecodeFolder }

// mayChange reports whether a path has nothing of the user's.
func (p *Project) mayChange(path string, a *attempt) bool {
	stamp := filetree.StampAt(path)
	if stamp == (filetree.Stamp{}) || isBytecode(path) {
		return true
	}
	if file := p.published[path]; file != nil {
		return file.stamp == stamp
	}

	// A process outside the view, such as a container, may have written the sample for the call.
	return stamp.Modified > a.started.UnixNano() && len(a.delivery.copiesOf(path)) > 0
}

// versioned returns the files that an attempt has changed, and that must not reach the project.
func (p *Project) versioned(a *attempt) []string {
	return lists.Filter(lists.SortedKeys(a.written), func(path string) bool {
		return !a.layout.isPrivate(path) && p.needsVersion(path, a) && p.hasChanged(path, a)
	})
}

func (p *Project) needsVersion(path string, a *attempt) bool {
	_, hasVersion := a.current[path]
	database := databaseOf(path)
	switch {
	case hasVersion:
		return true
	case isBytecode(path), isLock(a.written[path]):
		return false
	case isLog(path):
		return !p.mayChange(path, a) && p.appendedFrom(path, a) < 0
	case database != "" && p.needsVersion(database, a):
		return true
	}
	return a.IsPrivate || !p.mayChange(path, a)
}

// publish passes the changes of an attempt on to later calls.
func (p *Project) publish(a *attempt) error {
	versioned := p.versioned(a)
	p.announce(a)

	// New samples would not fit the unchanged files beside them, as in an earlier dataset.
	isFrozen := map[string]bool{} // the value is set if no new file fits
	for _, path := range versioned {
		if dir := filepath.Dir(path); dir != p.root && !isLog(path) && filetree.Exists(path) {
			isFrozen[dir] = isFrozen[dir] || a.isSample(path)
		}
	}
	isPublic := func(path string) bool {
		isMisfit := isFrozen[filepath.Dir(path)] || (covers(isFrozen, path) && a.isSample(path))
		return !a.IsPrivate && !a.layout.isPrivate(path) && !isMisfit
	}

	var published []string
	for _, path := range lists.SortedKeys(a.written) {
		switch {
		case a.layout.isPrivate(path), p.needsVersion(path, a):
		case isPublic(path), isLog(path) && filetree.IsDir(filepath.Dir(path)):
			published = append(published, path)
		case !a.IsPrivate && !isBytecode(path):
			versioned = append(versioned, path)
		}
	}

	discarded, err := p.saveVersions(a, versioned, p.removePublished(a))
	if err != nil {
		return err
	}
	p.noteDiscarded(discarded, a)

	for _, dir := range lists.Filter(a.folders, isPublic) {
		if os.Mkdir(dir, 0o777) == nil {
			p.published[dir] = &publishedFile{}
			p.tellOthers(dir)
		}
	}
	for _, path := range published {
		if !filetree.Exists(path) && a.isSample(path) { // its number may have been the first free one
			p.tellOthers(path)
		}
		if err := p.publishFile(path, a); err != nil && !isBytecode(path) {
			p.notify("unpublished", fmt.Sprintf("The generator's file %s is not kept: %v.", p.describe(path), err))
		}
	}
	return nil
}

// announce tells the running and the next attempts which files an attempt changes.
func (p *Project) announce(a *attempt) {
	for path := range p.observed {
		p.observed[path]--
		if p.observed[path] == 0 {
			delete(p.observed, path)
		}
	}

	for path := range a.written {
		if a.layout.isPrivate(path) || !p.mayBeState(path, a) || !p.hasChanged(path, a) {
			continue
		}
		p.hasState = p.hasState || a.uses[path].hasRead
		if !p.needsVersion(path, a) {
			p.tellOthers(path)
		}
		isFirstOfFew := !isNumbered(path) && len(p.observed) < maxTentative && filetree.StampAt(a.written[path]).Size < minSpareBytes
		if p.published[path] != nil || isFirstOfFew {
			p.observed[path] = observedFor
		}
	}
}

func (p *Project) tellOthers(path string) {
	for other := range p.running {
		other.changedByOthers[path] = true
	}
}

// noteDiscarded names the files that later calls will not find, apart from the output that the call has delivered.
func (p *Project) noteDiscarded(paths []string, a *attempt) {
	paths = lists.Filter(paths, func(path string) bool { return filetree.Exists(path) || !a.isDelivered(path) })
	if len(paths) > 0 {
		p.notify("discarded", fmt.Sprintf("The generator writes %s. Each call has its own version, and your files remain "+
			"unchanged. If that folder has earlier samples, move them elsewhere, so that the command cannot take them "+
			"for new ones. %s", p.describe(paths...), sharingAdvice))
	}
}

// publishLogs publishes only the logs of an attempt that has not ended.
func (p *Project) publishLogs(a *attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for path := range a.written {
		if isLog(path) && !a.layout.isPrivate(path) && a.Trial == nil {
			_ = p.publishFile(path, a) // the caller reports why the call has not ended
		}
	}
}

// removePublished removes what calls have added at the paths that an attempt has removed. It returns the other paths there.
func (p *Project) removePublished(a *attempt) (others []string) {
	isRemoved := lists.Set(a.removed)
	paths := lists.Set(lists.Filter(lists.SortedKeys(a.current), func(path string) bool { return covers(isRemoved, path) }))
	for _, removed := range a.removed {
		for path := range filetree.Walk(removed) {
			paths[path] = true
		}
	}

	isBack := lists.Set(a.folders)
	for _, path := range slices.Backward(lists.SortedKeys(paths)) { // each folder comes after its entries
		v, hasVersion := a.current[path]
		isFolder := filetree.IsDir(path) && !isSymlink(path)
		switch {
		case a.written[path] != "", isBack[path], v.IsRemoved, covers(p.inputs, path):
		case isFolder && p.published[path] != nil:
			if len(p.running) == 1 && os.Remove(path) == nil { // other calls may be using it
				delete(p.published, path)
			}
		case isFolder, hasVersion, !p.mayChange(path, a):
			others = append(others, path)
		case !a.IsPrivate && os.Remove(path) == nil:
			delete(p.published, path)
			p.tellOthers(path)
		}
	}
	return others
}

func (p *Project) publishFile(path string, a *attempt) error {
	own := a.written[path]
	mayChange := p.mayChange(path, a)
	file := cmp.Or(p.published[path], &publishedFile{versions: []filetree.Stamp{filetree.StampAt(path)}})
	offset := int64(-1)
	if isLog(path) {
		offset = p.appendedFrom(path, a)
	}

	var err error
	switch {
	case isLock(path) && p.shared[path]: // another call may hold it
		return nil
	case offset >= 0:
		err = appendFrom(own, offset, path)

		// Further calls append to a log directly, so that they need not copy it.
		if offset > 0 && len(a.delivery.copiesOf(own)) == 0 {
			p.shared[path] = true
		}
	case mayChange:
		file.versions = []filetree.Stamp{{}} // a concurrent call may have created a log too
		err = a.writeTo(path, path)
	default:
		return nil
	}

	stamp := filetree.StampAt(path)
	file.versions = append(file.versions[max(0, len(file.versions)-maxVersions):], stamp)
	if mayChange {
		file.stamp = stamp
	}
	if isLock(path) {
		p.shared[path] = true
	}
	p.published[path] = file
	return err
}

// writeTo gives a target the content that an attempt has written at a path. If the attempt has only appended, the target
// keeps what concurrent calls have added.
func (a *attempt) writeTo(target, path string) error {
	own := a.written[path]
	u := a.uses[path]
	if u.hasAppended && !u.hasRead && filetree.Exists(target) {
		return appendFrom(own, u.stamp.Size, target)
	}
	return replace(target, own)
}

// appendedFrom returns the offset from which a call has appended to its own version of a log, or -1.
func (p *Project) appendedFrom(path string, a *attempt) int64 {
	own := a.written[path]
	versions := []filetree.Stamp{filetree.StampAt(path)}
	if file := p.published[path]; file != nil {
		versions = slices.Concat(file.versions, versions)
	}

	// Calls may write equal lines, so the content alone does not tell with which version this one has begun.
	copied := birthTime(own).UnixNano()
	if a.copy != nil {
		copied = a.copy.copiedAt[path]
	}

	common := filetree.CommonPrefix(path, own)
	ownSize := filetree.StampAt(own).Size
	for i, version := range slices.Backward(versions) {
		size := version.Size
		isPrefix := size <= common && size < ownSize
		if isPrefix && (version.Modified <= copied || i == 0) {
			return size
		}
	}
	return -1
}

// appendFrom appends the bytes of a file from an offset on to another file.
func appendFrom(from string, offset int64, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if _, err := source.Seek(offset, io.SeekStart); err != nil {
		return err
	}

	target, err := os.OpenFile(to, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

// replace puts a file at a path in one step, so that no concurrent call reads a part of it.
func replace(path, own string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}

	temporary := filepath.Join(filepath.Dir(path), fmt.Sprintf(".hone-%d.tmp", os.Getpid()))
	defer os.Remove(temporary)
	if err := filetree.Copy(own, temporary); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}
