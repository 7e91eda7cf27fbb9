package lake

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// disk is the set of file system mutations that a lake performs. It is an interface so that tests can observe the order
// of calls and inject failures; reads use the os.Root directly. Paths are relative and slash-separated.
type disk interface {
	// create creates a file, and fails if it exists.
	create(path string) (file, error)
	rename(from, to string) error
	// link creates a hard link, or returns fs.ErrExist. Not every file system supports it.
	link(from, to string) error
	// mkdir creates one directory, or returns fs.ErrExist.
	mkdir(path string) error
	// syncDir makes the names in a directory durable.
	syncDir(path string) error
	remove(path string) error
	removeAll(path string) error
}

// file is a file being written. Sync makes its bytes durable.
type file interface {
	io.WriteCloser
	Sync() error
}

// rootDisk is the real disk. Its os.Root rejects any path or symbolic link that escapes the lake's directory.
type rootDisk struct{ root *os.Root }

func (d rootDisk) create(path string) (file, error) {
	return d.root.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
}
func (d rootDisk) rename(from, to string) error { return d.root.Rename(from, to) }
func (d rootDisk) link(from, to string) error   { return d.root.Link(from, to) }
func (d rootDisk) mkdir(path string) error      { return d.root.Mkdir(path, 0o755) }
func (d rootDisk) remove(path string) error     { return d.root.Remove(path) }
func (d rootDisk) removeAll(path string) error  { return d.root.RemoveAll(path) }

func (d rootDisk) syncDir(path string) error {
	f, err := d.root.Open(path)
	if err != nil {
		return err
	}
	err = f.Sync()
	return errors.Join(err, f.Close())
}

// directories creates and fsyncs directories, coalescing the syncs of concurrent writers: a caller that finds a sync of
// the same directory in progress waits for the next one, which covers all waiting callers.
type directories struct {
	disk disk

	mu sync.Mutex
	// durable holds the directories that this process knows to be durable, along with their ancestors. Of these,
	// only the folders of closed epochs are ever removed, and no command can refer to a new object there (C18).
	durable    map[string]bool
	syncStates map[string]*syncState
}

// syncState serialises the syncs of one directory.
type syncState struct {
	// users counts the callers of sync; the last one deletes the state.
	users int
	// running is held during an fsync. next is the batch that has not started yet, or nil.
	running sync.Mutex
	next    *syncBatch
}

// syncBatch is one fsync, shared by the callers that wait for it.
type syncBatch struct {
	done chan struct{}
	err  error
}

// sync makes durable all entries that were added to the directory before the call.
func (d *directories) sync(path string) error {
	d.mu.Lock()
	state := d.syncStates[path]
	if state == nil {
		state = &syncState{}
		d.syncStates[path] = state
	}
	state.users++

	batch := state.next
	runsSync := state.next == nil
	if runsSync {
		batch = &syncBatch{done: make(chan struct{})}
		state.next = batch
	}
	d.mu.Unlock()

	// The first caller of a batch runs its sync, after the previous sync has ended. Others join the batch until then.
	if runsSync {
		state.running.Lock()
		d.mu.Lock()
		state.next = nil // later callers need a new batch: the sync below may miss their entries
		d.mu.Unlock()
		batch.err = d.disk.syncDir(path)
		state.running.Unlock()
		close(batch.done)
	}
	<-batch.done

	d.mu.Lock()
	state.users--
	if state.users == 0 {
		delete(d.syncStates, path)
	}
	d.mu.Unlock()
	return batch.err
}

// ensure durably creates the directory and its ancestors. An existing directory is synced too, once per process: its
// creator may have been killed before syncing it.
func (d *directories) ensure(path string) error {
	d.mu.Lock()
	durable := d.durable[path]
	d.mu.Unlock()

	if durable {
		return nil
	}

	parent := filepath.Dir(path)
	if parent != "." {
		if err := d.ensure(parent); err != nil {
			return err
		}
	}

	if err := d.make(parent, path); err != nil {
		return err
	}
	d.mu.Lock()
	d.durable[path] = true
	d.mu.Unlock()
	return nil
}

// forget makes ensure create some directories again.
func (d *directories) forget(paths ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, path := range paths {
		delete(d.durable, path)
	}
}

// make creates one directory and syncs its parent.
func (d *directories) make(parent, path string) error {
	if err := d.disk.mkdir(path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return d.sync(parent)
}
