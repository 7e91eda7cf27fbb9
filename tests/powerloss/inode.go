//go:build linux

package powerloss

import (
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	page   = 4096 // the granularity at which old contents are saved
	sector = 512  // the unit of atomic disk writes
)

// zeros is the shared old content of every page that was empty.
var zeros = make([]byte, page)

// inode is a file or directory, with both its current and its last synced state.
type inode struct {
	id   uint64
	mode uint32
	// refs counts the entries, synced entries, changes and open files that refer to the inode.
	refs  int
	mtime time.Time

	// Directories only. entries are the current entries, synced the durable ones, and changes the log from synced
	// to entries.
	entries, synced map[string]*inode
	changes         []change

	// Files only: the size at the last sync, and the synced contents of the pages written since.
	mu   sync.Mutex
	size int64
	old  map[int64][]byte
}

// change is the entries that one operation modifies in a directory: two for a rename.
type change []entry

// entry maps a name to an inode, or to nil if the name is removed.
type entry struct {
	name string
	of   *inode
}

func (in *inode) isDir() bool { return in.mode&syscall.S_IFDIR != 0 }

// remember saves the old contents of a range that is about to change. The caller holds in.mu.
func (in *inode) remember(file *os.File, from, to int64) error {
	for at := from / page * page; at < to; at += page {
		if in.old[at] != nil { // an earlier change has saved the synced contents
			continue
		}

		before := zeros
		if at < in.size {
			before = make([]byte, page)
			if n, err := file.ReadAt(before[:min(page, in.size-at)], at); err != nil && err != io.EOF {
				return err
			} else if allZero(before[:n]) {
				before = zeros
			}
		}

		if in.old == nil {
			in.old = map[int64][]byte{}
		}
		in.old[at] = before
	}

	return nil
}

func allZero(b []byte) bool {
	for _, v := range b {
		if v != 0 {
			return false
		}
	}
	return true
}

func (in *inode) write(file *os.File, b []byte, at int64) (int, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if err := in.remember(file, at, at+int64(len(b))); err != nil {
		return 0, err
	}
	return file.WriteAt(b, at)
}

func (in *inode) truncate(file *os.File, size int64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if err := in.remember(file, size, in.size); err != nil {
		return err
	}
	return file.Truncate(size)
}

func (in *inode) allocate(file *os.File, mode uint32, at, length int64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	// Mode 0 changes at most the size. Other modes may punch holes, so save the old contents.
	if mode != 0 {
		if err := in.remember(file, at, min(in.size, at+length)); err != nil {
			return err
		}
	}
	return syscall.Fallocate(int(file.Fd()), mode, at, length)
}

// sync makes the file's current contents its durable state.
func (in *inode) sync(file *os.File) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	now, err := file.Stat()
	if err != nil {
		return err
	}
	in.size = now.Size()
	in.old = nil
	return nil
}

// lose simulates a power loss: it reverts the file to its last synced state, and returns the bytes that it reverted. If
// random is not nil, each changed sector and the new size survive with a probability of one half.
func (in *inode) lose(file *os.File, random *rand.Rand) (lost int64, err error) {
	now, err := file.Stat()
	if err != nil {
		return 0, err
	}

	size := in.size
	if random != nil && random.IntN(2) == 0 {
		size = now.Size()
	}

	for at, before := range inOrder(in.old) {
		for i := int64(0); i < page; i += sector {
			if random != nil && random.IntN(2) == 0 {
				continue
			}
			lost += sector
			if _, err := file.WriteAt(before[i:i+sector], at+i); err != nil {
				return lost, err
			}
		}
	}

	in.size = size
	in.old = nil
	return lost, file.Truncate(size)
}
