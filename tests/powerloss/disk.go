//go:build linux

package powerloss

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// Disk is a file system that simulates power loss. Apart from Stall and file system access, it is not safe for
// concurrent use.
//
// A directory's inode has two sets of names: entries, which processes see, and synced, which are durable. Its changes
// lead from synced to entries. A change is a list of entries that take effect together, and an entry gives a name the
// inode "of", or removes the name if that is nil. Each name in either set, each entry of a change and each open handle
// holds one reference to its inode.
type Disk struct {
	// store is the directory that holds file contents, by inode.
	store  string
	root   *inode
	server *fuse.Server
	at     string // the mount point

	mu     sync.Mutex // guards the fields below and all directory entries
	last   uint64     // the last inode or handle number allocated
	inodes map[uint64]*inode
	open   map[uint64]*handle
	// stalled is non-nil while syncs are blocked, and is closed to release them.
	stalled chan struct{}
}

// handle is an open file or directory.
type handle struct {
	in      *inode
	file    *os.File
	listing []fuse.DirEntry // a directory's entries at the time it was opened
}

// Loss counts what a power loss discarded.
type Loss struct {
	Files, Names int
	Bytes        int64
}

const rootID = 1

// New returns an empty disk that keeps file contents in the directory store, which it creates. The disk reports
// that directory's free space.
func New(store string) (*Disk, error) {
	if err := os.MkdirAll(store, 0o755); err != nil {
		return nil, fmt.Errorf("powerloss: %w", err)
	}

	root := &inode{
		id:      rootID,
		mode:    syscall.S_IFDIR | 0o755,
		refs:    1,
		mtime:   time.Now(),
		entries: map[string]*inode{},
		synced:  map[string]*inode{},
	}

	return &Disk{
		store:  store,
		root:   root,
		last:   rootID,
		inodes: map[uint64]*inode{rootID: root},
		open:   map[uint64]*handle{},
	}, nil
}

// Mount mounts the disk at a directory, which it creates.
func (d *Disk) Mount(at string) error {
	if err := os.MkdirAll(at, 0o755); err != nil {
		return fmt.Errorf("powerloss: mount: %w", err)
	}

	// Block forks until the FUSE descriptor is close-on-exec. A child that inherited it would keep the mount alive
	// after this process exits.
	syscall.ForkLock.RLock()
	server, err := fuse.NewServer(&fuseFS{
		RawFileSystem: fuse.NewDefaultRawFileSystem(),
		disk:          d,
	}, at, &fuse.MountOptions{
		FsName:             "powerloss",
		Name:               "powerloss",
		DirectMountStrict:  true,
		DisableXAttrs:      true,
		DisableReadDirPlus: true,
		MaxWrite:           1 << 20,
	})
	err = errors.Join(err, closeOnExec("/dev/fuse"))
	syscall.ForkLock.RUnlock()

	if err != nil {
		return fmt.Errorf("powerloss: mount: %w", err)
	}

	go server.Serve()
	if err := server.WaitMount(); err != nil {
		return fmt.Errorf("powerloss: mount: %w", err)
	}
	d.server = server
	d.at = at
	return nil
}

// closeOnExec sets close-on-exec on every open descriptor of path.
func closeOnExec(path string) error {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}

	for _, fd := range open {
		if to, err := os.Readlink("/proc/self/fd/" + fd.Name()); err == nil && to == path {
			n, err := strconv.Atoi(fd.Name())
			if err != nil {
				return err
			}
			syscall.CloseOnExec(n)
		}
	}
	return nil
}

// Unmount unmounts the disk, even if it is in use. Unsynced data is kept and is visible after the next mount.
func (d *Disk) Unmount() error {
	if d.server == nil {
		return nil
	}

	d.Stall(false)
	if err := syscall.Unmount(d.at, syscall.MNT_FORCE|syscall.MNT_DETACH); err != nil {
		return fmt.Errorf("powerloss: unmount %s: %w", d.at, err)
	}

	d.server.Wait()
	d.server = nil

	// Killed processes never released their handles.
	for id := range d.open {
		d.release(id)
	}
	return nil
}

// Stall blocks or unblocks all syncs, to simulate a hung disk.
func (d *Disk) Stall(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case on && d.stalled == nil:
		d.stalled = make(chan struct{})
	case !on && d.stalled != nil:
		close(d.stalled)
		d.stalled = nil
	}
}

// Lose simulates a power loss on an unmounted disk. If random is nil, only synced data survives; otherwise a
// random part of the unsynced data survives too.
func (d *Disk) Lose(random *rand.Rand) (loss Loss, err error) {
	if d.server != nil {
		return loss, errors.New("powerloss: the disk is mounted")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return loss, d.lose(d.root, random, &loss)
}

// lose reverts a directory, and everything below it, to what survives the power loss.
func (d *Disk) lose(dir *inode, random *rand.Rand, loss *Loss) error {
	// A prefix of the unsynced changes becomes durable. Every change gives up its references.
	surviving := 0
	if random != nil {
		surviving = random.IntN(len(dir.changes) + 1)
	}

	loss.Names += len(dir.changes) - surviving
	for i, c := range dir.changes {
		for _, e := range c {
			if i < surviving {
				d.put(dir.synced, e)
			}
			d.drop(e.of)
		}
	}

	dir.changes = nil

	// Replace the current entries by the durable ones. Add references first, so that no surviving inode is deleted.
	before := dir.entries
	dir.entries = maps.Clone(dir.synced)
	for _, in := range dir.entries {
		in.refs++
	}

	for _, in := range before {
		d.drop(in)
	}

	// Revert the contents too, in the order of the names, so that a seed always gives the same loss.
	for _, in := range inOrder(dir.entries) {
		if in.isDir() {
			if err := d.lose(in, random, loss); err != nil {
				return err
			}
			continue
		}

		file, err := os.OpenFile(d.path(in), os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("powerloss: %w", err)
		}
		lost, err := in.lose(file, random)
		if err = errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("powerloss: %w", err)
		}

		loss.Bytes += lost
		if lost > 0 {
			loss.Files++
		}
	}

	return nil
}

// Wipe empties an unmounted disk.
func (d *Disk) Wipe() error {
	if d.server != nil {
		return errors.New("powerloss: the disk is mounted")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range list(d.root) {
		d.set(d.root, change{{e.Name, nil}})
	}
	d.settle(d.root)
	return nil
}

// Show creates a directory tree of symlinks to the disk's current files, so that they can be read without mounting
// the disk.
func (d *Disk) Show(at string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.show(d.root, at)
}

func (d *Disk) show(dir *inode, at string) error {
	if err := os.MkdirAll(at, 0o755); err != nil {
		return fmt.Errorf("powerloss: show: %w", err)
	}

	for name, in := range dir.entries {
		to := filepath.Join(at, name)
		if in.isDir() {
			if err := d.show(in, to); err != nil {
				return err
			}
		} else if err := os.Symlink(d.path(in), to); err != nil {
			return fmt.Errorf("powerloss: show: %w", err)
		}
	}
	return nil
}

// path returns the file in the store that holds an inode's contents.
func (d *Disk) path(in *inode) string { return filepath.Join(d.store, strconv.FormatUint(in.id, 36)) }

// fresh returns a new inode with no references. The caller holds d.mu, here and in the methods below.
func (d *Disk) fresh(mode uint32) *inode {
	d.last++
	in := &inode{id: d.last, mode: mode, mtime: time.Now()}
	if in.isDir() {
		in.entries = map[string]*inode{}
		in.synced = map[string]*inode{}
	}
	d.inodes[in.id] = in
	return in
}

// set applies a change to a directory's entries.
func (d *Disk) set(dir *inode, c change) {
	for _, e := range c {
		if e.of != nil {
			e.of.refs++ // the reference held by the change
		}
	}
	for _, e := range c {
		d.put(dir.entries, e)
	}
	dir.changes = append(dir.changes, c)
	dir.mtime = time.Now()
}

// settle makes a directory's entries durable.
func (d *Disk) settle(dir *inode) {
	for _, c := range dir.changes {
		for _, e := range c {
			d.put(dir.synced, e)
			d.drop(e.of)
		}
	}
	dir.changes = nil
}

// put sets or removes one name, and updates the reference counts.
func (d *Disk) put(names map[string]*inode, e entry) {
	before := names[e.name]
	if e.of != nil {
		e.of.refs++
		names[e.name] = e.of
	} else {
		delete(names, e.name)
	}
	d.drop(before)
}

// drop releases a reference, and deletes the inode when none remain.
func (d *Disk) drop(in *inode) {
	if in == nil {
		return
	}

	in.refs--
	if in.refs > 0 {
		return
	}

	delete(d.inodes, in.id)
	if !in.isDir() {
		_ = os.Remove(d.path(in)) // a failure only wastes space
		return
	}

	for _, c := range in.changes {
		for _, e := range c {
			d.drop(e.of)
		}
	}

	for _, names := range []map[string]*inode{in.entries, in.synced} {
		for _, child := range names {
			d.drop(child)
		}
	}
}

// hold returns a new handle for an inode. file may be nil.
func (d *Disk) hold(in *inode, file *os.File) uint64 {
	in.refs++
	d.last++
	d.open[d.last] = &handle{in: in, file: file}
	return d.last
}

// release closes a handle, if it is open, and drops its reference.
func (d *Disk) release(id uint64) {
	h := d.open[id]
	delete(d.open, id)
	if h == nil {
		return
	}
	if h.file != nil {
		_ = h.file.Close() // durability does not depend on Close
	}
	d.drop(h.in)
}

// inOrder iterates over a map in key order.
func inOrder[K interface{ ~int64 | ~string }, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}
