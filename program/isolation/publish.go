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

// A generator may keep caches and logs in the project. So when a call ends, its new files are published: they are added
// to the project, and later calls may change or remove them. Of the user's files, only logs grow.

// publishedFile is a file or folder that calls have written to the project.
type publishedFile struct {
	// stamp shows whether the user has changed the file since. It is zero for a log of the user.
	stamp filetree.Stamp
	// versions are its latest stamps while calls have only appended to it. A concurrent call has begun with one of them.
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

// overwritten returns the user's files that an attempt has changed in its view, other than by appending to a log.
func (p *Project) overwritten(a *attempt) []string {
	return lists.Filter(lists.SortedKeys(a.written), func(path string) bool {
		if a.layout.isPrivate(path) || p.mayChange(path, a) {
			return false
		}
		isLonger := isLog(path) && p.appendedFrom(path, a) >= 0
		return !isLonger && !filetree.HaveEqualContent(path, a.written[path])
	})
}

// publish applies the harmless changes of an attempt to the project, and tells the user of the others.
func (p *Project) publish(a *attempt) {
	discarded := p.overwritten(a)

	// New files would not fit the unchanged ones beside them, as in an earlier dataset.
	frozen := pathSet{}
	for _, path := range discarded {
		if dir := filepath.Dir(path); dir != p.root && !isLog(path) {
			frozen[dir] = true
		}
	}
	isPublic := func(path string) bool { return !a.IsPrivate && !a.layout.isPrivate(path) && !covers(frozen, path) }

	for _, path := range lists.Filter(a.removed, isPublic) {
		p.removePublished(path, a)
	}
	for _, dir := range lists.Filter(a.folders, isPublic) {
		if os.Mkdir(dir, 0o777) == nil {
			p.published[dir] = &publishedFile{}
		}
	}

	for path := range a.written {
		dir := filepath.Dir(path)
		switch {
		case a.layout.isPrivate(path):
		case isPublic(path), isLog(path) && filetree.IsDir(dir):
			if err := p.publishFile(path, a); err != nil && !isBytecode(path) {
				p.notify("unpublished", fmt.Sprintf("The generator's file %s is not kept: %v.", p.describe(path), err))
			}
		case dir != p.root && filetree.IsDir(dir) && !filetree.Exists(path) && !isBytecode(path):
			discarded = append(discarded, path)
		}
	}

	if len(discarded) > 0 {
		p.notify("discarded", fmt.Sprintf("The generator writes %s. Each call has its own version, and your files remain "+
			"unchanged. If that folder has earlier samples, move them elsewhere, so that the command cannot take them "+
			"for new ones. %s", p.describe(discarded...), sharingAdvice))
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

// removePublished removes the files of calls at and below a path. Folders stay, because other calls may be using them.
func (p *Project) removePublished(removed string, a *attempt) {
	for path, entry := range filetree.Walk(removed) {
		if !entry.IsDir() && p.mayChange(path, a) && os.Remove(path) == nil {
			delete(p.published, path)
		}
	}
}

func (p *Project) publishFile(path string, a *attempt) error {
	own := a.written[path]
	mayChange := p.mayChange(path, a)
	file := cmp.Or(p.published[path], &publishedFile{versions: []filetree.Stamp{filetree.StampAt(path)}})
	offset := p.appendedFrom(path, a)

	var err error
	switch {
	case isLock(path) && p.shared[path]: // another call may hold it
		return nil
	case offset >= 0 && (mayChange || isLog(path)):
		err = appendFrom(own, offset, path)

		// Further calls append to a log directly, so that they need not copy it.
		if offset > 0 && isLog(path) && len(a.delivery.copiesOf(own)) == 0 {
			p.shared[path] = true
		}
	case mayChange:
		file.versions = nil
		if isLog(path) { // a concurrent call may have created it too
			file.versions = []filetree.Stamp{{}}
		}
		if p.published[path] != nil && file.stamp.Modified > a.started.UnixNano() && !isBytecode(path) {
			p.noteConflict(path, a)
		}
		err = replace(path, own)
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

// sharingAdvice says how calls can have common state.
const sharingAdvice = "If the calls must share a file, keep it in a folder that has a file CACHEDIR.TAG."

// noteConflict warns if a call's version of a file replaces another that it may not have seen.
func (p *Project) noteConflict(path string, a *attempt) {
	own := a.written[path]
	isSample := len(a.delivery.copiesOf(own)) > 0
	if !isSample && !filetree.HaveEqualContent(path, own) {
		p.notify("conflict", fmt.Sprintf("Concurrent calls of the generator write %s. Each has its own version, and "+
			"the last is kept. %s", p.describe(path), sharingAdvice))
	}
}

// appendedFrom returns the offset from which a call has appended to its own version of a file, or -1.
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
		isPrefix := size <= common && size < ownSize && (isLog(path) || endsLine(own, size))
		if isPrefix && (version.Modified <= copied || i == 0) {
			return size
		}
	}
	return -1
}

// endsLine reports whether a file has a line break before an offset.
func endsLine(path string, offset int64) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()

	var last [1]byte
	_, err = file.ReadAt(last[:], offset-1)
	return err == nil && last[0] == '\n'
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
