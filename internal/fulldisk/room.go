package fulldisk

import (
	"math"
	"syscall"
)

// Space is the available and the total size of a file system, in bytes. The zero value means that both are unknown.
type Space struct{ Free, Capacity int64 }

// SpaceOf returns the space of a folder's file system.
func SpaceOf(dir string) Space {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return Space{}
	}
	block := uint64(disk.Bsize)
	return Space{Free: int64(disk.Bavail * block), Capacity: int64(disk.Blocks * block)}
}

// maxHeadroom is enough for a new segment of the Raft log, and the write-ahead log of the SQL database.
const maxHeadroom = 256 << 20

// Spare returns the free bytes that queues and caches may use. It leaves an eighth of the disk, up to maxHeadroom, to
// the files that cannot wait. The result is negative if less than that is free.
func (s Space) Spare() int64 {
	if s.Capacity == 0 {
		return math.MaxInt64 / 4 // callers add to it
	}
	return s.Free - min(s.Capacity/8, maxHeadroom)
}

// Copies is how often the bytes of a queued sample may be on a disk at once. A staged bundle is copied into a pack
// before it is deleted, and a generator's files are copied into a bundle.
const Copies = 2

// Room returns how many more bytes of samples a queue on this disk may accept (C19). owed is what the queue has yet to
// write for the samples that it has accepted. A queue that stays within its room can always empty itself.
func (s Space) Room(owed int64) int64 { return max(0, s.Spare()-owed) / Copies }
