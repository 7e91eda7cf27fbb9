package isolation

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hone/internal/filetree"
)

// Some files are placed in a view before the call: the versions, and the files that calls have recently rewritten. For
// those, Hone observes whether the call reads what it has found, or only replaces it.

// placedFile is a file that a view has got before its call.
type placedFile struct {
	path, own string
	// source and stamp are the stamps of the file from which it was copied, and of the copy.
	source, stamp filetree.Stamp
	checksum      uint32
	// watch is 0 if the system reports no events for it.
	watch int
}

// use is what a call has done with a placed file.
type use struct {
	*placedFile
	// hasRead is set if the call may have read the content that it found, and isReadFirst if it has before writing.
	hasRead, isReadFirst bool
	// hasAppended is set if that content is still at the start of the file.
	hasAppended bool
}

// minSpareBytes is the size from which an unchanged copy is kept for a later call. An overlay copies a file as soon as it
// is opened for writing, as SQLite does even for a query.
const minSpareBytes = 1 << 20

// place puts the layout's placed files into the view below base.
func (p *Project) place(a *attempt, base string, hasEvents bool) error {
	for path, source := range a.layout.placed {
		f := &placedFile{path: path, own: base + path, source: filetree.StampAt(source)}
		err := os.MkdirAll(filepath.Dir(f.own), 0o750)
		if err == nil && !p.takeSpare(f) {
			err = copyForCall(source, f.own)
			f.checksum = checksumOf(f.own, filetree.StampAt(f.own).Size)
		}
		if err == nil {
			err = a.reportWait()
		}
		if err != nil {
			return fmt.Errorf("give the call its version of %s: %w", p.describe(path), err)
		}

		f.stamp = filetree.StampAt(f.own)
		a.placed = append(a.placed, f)
		if isSymlink(f.own) {
			continue
		}

		_ = os.Chtimes(f.own, neverRead, time.Time{}) // otherwise the file counts as read
		if hasEvents && a.events == nil {
			a.events = openEventQueue()
		}
		if hasEvents {
			watch, _ := a.events.watchFirstUse(f.own)
			f.watch = max(0, watch)
		}
	}
	return nil
}

// copyForCall copies a file or a link so that any write changes its stamp, even within the tick of the clock in which the
// original was written.
func copyForCall(from, to string) error {
	if err := filetree.Copy(from, to); err != nil {
		return err
	}
	info, err := os.Lstat(from)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		earlier := unix.NsecToTimespec(info.ModTime().UnixNano() - 1)
		return unix.UtimesNanoAt(unix.AT_FDCWD, to, []unix.Timespec{earlier, earlier}, unix.AT_SYMLINK_NOFOLLOW)
	}
	if err != nil || !info.Mode().IsRegular() {
		return err
	}

	err = os.Chmod(to, info.Mode().Perm()) // whatever the umask is
	if err == nil && time.Since(info.ModTime()).Abs() < 2*time.Second {
		err = os.Chtimes(to, time.Time{}, info.ModTime().Add(-time.Nanosecond))
	}
	return err
}

// checksumOf returns the checksum of the first bytes of a regular file.
func checksumOf(path string, length int64) uint32 {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return 0
	}
	defer file.Close()

	hash := crc32.NewIEEE()
	_, _ = io.CopyN(hash, file, length) // a shorter file has another checksum
	return hash.Sum32()
}

// observePlaced finds what an attempt has done with its placed files. Nothing may read them before.
func (p *Project) observePlaced(a *attempt) {
	events, isComplete := a.events.take()
	isReadFirst := map[int]bool{}
	for _, e := range events {
		if !e.hasEnded {
			isReadFirst[e.watch] = !e.isWrite
		}
	}

	// With both a copy and an overlay, each file is placed twice.
	for _, f := range a.placed {
		delete(a.written, f.path)
	}
	for _, f := range a.placed {
		info, err := os.Lstat(f.own)
		isRemoved := err != nil || info.IsDir() || info.Mode()&fs.ModeCharDevice != 0
		isWritten := !isRemoved && filetree.StampOf(info) != f.stamp
		wasRead := isRemoved || !isProvenUnread(f.own)

		u := use{placedFile: f, hasRead: wasRead}
		if isWritten && f.stamp.Size > 0 && info.Size() > f.stamp.Size {
			u.hasAppended = f.checksum == checksumOf(f.own, f.stamp.Size)
		}
		if f.watch != 0 && isComplete {
			u.isReadFirst = isReadFirst[f.watch]
			u.hasRead = u.isReadFirst || (u.hasAppended && wasRead)
		}

		switch {
		case isWritten:
			a.written[f.path] = f.own
		case isRemoved:
			isAbove := func(removed string) bool { return filetree.IsWithin(f.path, removed) }
			if !slices.ContainsFunc(a.removed, isAbove) {
				a.removed = append(a.removed, f.path)
			}
		default:
			p.keepSpare(f)
		}
		if other, isKnown := a.uses[f.path]; !isKnown || isWritten || isRemoved || (u.hasRead && !other.hasAppended) {
			a.uses[f.path] = u
		}
	}

	// An overlay has also copied the files that were only opened for writing.
	for path, own := range a.written {
		stamp := filetree.StampAt(own)
		if a.layout.placed[path] == "" && stamp.Size >= minSpareBytes && stamp == filetree.StampAt(path) && a.copy == nil {
			delete(a.written, path)
			p.keepSpare(&placedFile{path: path, own: own, source: stamp, stamp: stamp, checksum: checksumOf(own, stamp.Size)})
		}
	}
}

// keepSpare takes a large, unchanged file out of a view.
func (p *Project) keepSpare(f *placedFile) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.copyCount++
	spare := *f
	spare.own = filepath.Join(p.scratch, fmt.Sprint("spare-", p.copyCount))
	if f.stamp.Size >= minSpareBytes && os.Rename(f.own, spare.own) == nil {
		p.spares[f.path] = append(p.spares[f.path], spare)
	}
}

// takeSpare moves a current spare into a view, and reports whether there was one.
func (p *Project) takeSpare(f *placedFile) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	for len(p.spares[f.path]) > 0 {
		spare := p.spares[f.path][0]
		p.spares[f.path] = p.spares[f.path][1:]
		isCurrent := spare.source == f.source && filetree.StampAt(spare.own) == spare.stamp
		if isCurrent && os.Rename(spare.own, f.own) == nil {
			f.checksum = spare.checksum
			return true
		}
		_ = os.Remove(spare.own)
	}
	return false
}
