package lake

import (
	"context"
	"io"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hone/internal/fulldisk"
	"hone/internal/humanize"
	"hone/loop"
)

// stagingRoom bounds the staging areas by the free space of the lake's local disk (C19). A staged file is deleted only
// after its samples are in a pack, which is written on the same disk. So staging owes the disk the size of its files.
type stagingRoom struct {
	// space returns the disk's current space.
	space func() fulldisk.Space
	// swept is set if a staging area was removed since countedAt.
	swept atomic.Bool

	mu sync.Mutex
	// staged is an upper bound of what the staged files owe. Other processes may remove them, so it only grows, and is
	// counted again when room is short.
	staged    int64
	countedAt time.Time
	// arriving is what the uploads through this process owe.
	arriving int64
}

// maxBucketDrafts is the room for the packs that are written at a time. They do not stay if the lake is a bucket.
const maxBucketDrafts = 1 << 30

// noRoomError rejects an upload for which the disk has no room. It matches syscall.ENOSPC.
type noRoomError struct {
	size, room int64
	// mayDrain means that other files are staged, whose verdicts will make room.
	mayDrain bool
}

func (e *noRoomError) Error() string {
	text := "the disk has room to stage " + humanize.Size(e.room) + ", not " + humanize.Size(e.size)
	if e.mayDrain {
		return text
	}
	return text + ": " + syscall.ENOSPC.Error() // a user must act, so fulldisk.IsNamedIn recognises it
}

func (e *noRoomError) Unwrap() error { return syscall.ENOSPC }

// MaxUnitBytes returns the size of a unit of which several fit in staging, or 0 if the disk's size is unknown.
func (l *Lake) MaxUnitBytes() int64 { return l.room.space().Capacity / 16 }

// reserveRoom reserves room for size bytes of the staged file at a path, or returns a [noRoomError]. The caller must
// call releaseRoom.
func (l *Lake) reserveRoom(ctx context.Context, file string, size int64) error {
	r := &l.room
	r.mu.Lock()
	defer r.mu.Unlock()

	if size > l.roomLeft() {
		// After a restart or a failover, the copies that workers are about to replace may be all that fills the disk.
		replaced := l.disk.remove(file) == nil
		if r.swept.Swap(false) || replaced || time.Since(r.countedAt) > time.Second {
			l.countStaged(ctx)
		}
	}
	if b, inBucket := l.store.(*bucket); inBucket {
		b.cache.evictUntil(func() bool { return size <= l.roomLeft() })
	}

	if room := l.roomLeft(); size > room {
		return &noRoomError{size: size, room: room, mayDrain: r.staged+r.arriving > 0}
	}
	r.arriving += fulldisk.Copies * size
	return nil
}

// releaseRoom ends the reservation of size bytes. The file that it was for still owes the given bytes.
func (l *Lake) releaseRoom(size, owed int64) {
	l.room.mu.Lock()
	defer l.room.mu.Unlock()
	l.room.arriving -= fulldisk.Copies * size
	l.room.staged += owed
}

// roomLeft returns how many more bytes may be staged. The caller holds the room's lock.
func (l *Lake) roomLeft() int64 {
	staged := l.room.staged
	if _, inBucket := l.store.(*bucket); inBucket {
		staged = min(staged, maxBucketDrafts)
	}
	return l.room.space().Room(staged + l.room.arriving)
}

// countStaged adds up what the staged files owe. The caller holds the room's lock.
func (l *Lake) countStaged(ctx context.Context) {
	owed := int64(0)
	err := directory{l}.walk(ctx, "staging", func(name string, file fileInfo) bool {
		if size, isDraft := uploadDraftSize(path.Base(name)); isDraft {
			owed += max(size, fulldisk.Copies*size-file.bytes)
		} else {
			owed += file.bytes
		}
		return true
	})
	if err == nil { // otherwise the upper bound stays
		l.room.staged = owed
		l.room.countedAt = time.Now()
	}
}

// uploadDraftSize returns the final size of a file that a worker fills, which ends the file's name.
func uploadDraftSize(name string) (size int64, isDraft bool) {
	size, err := strconv.ParseInt(name[strings.LastIndexByte(name, '-')+1:], 10, 64)
	return size, err == nil && strings.HasPrefix(name, loop.UploadDraftPrefix)
}

// reservedWriter writes a staged file, and reserves room for any bytes beyond its reservation.
type reservedWriter struct {
	*draft
	target   string // the path of the staged file
	reserved int64
}

func (w *reservedWriter) Write(p []byte) (int, error) {
	if err := w.reserve(w.size + int64(len(p))); err != nil {
		return 0, err
	}
	return w.draft.Write(p)
}

// reserve extends the reservation to a size.
func (w *reservedWriter) reserve(size int64) error {
	if size <= w.reserved {
		return nil
	}
	if err := w.lake.reserveRoom(w.ctx, w.target, size-w.reserved); err != nil {
		return err
	}
	w.reserved = size
	return nil
}

// announcedSize returns the size of an upload, or 0 if its reader does not know it.
func announcedSize(r io.Reader) int64 {
	if sized, ok := r.(interface{ Len() int }); ok {
		return int64(sized.Len())
	}
	return 0
}
