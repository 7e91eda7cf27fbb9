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

// rooted is the real disk. Its os.Root rejects any path or symbolic link that escapes the lake's directory.
type rooted struct{ root *os.Root }

func (d rooted) create(path string) (file, error) {
	return d.root.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
}
func (d rooted) rename(from, to string) error { return d.root.Rename(from, to) }
func (d rooted) link(from, to string) error   { return d.root.Link(from, to) }
func (d rooted) mkdir(path string) error      { return d.root.Mkdir(path, 0o755) }
func (d rooted) remove(path string) error     { return d.root.Remove(path) }
func (d rooted) removeAll(path string) error  { return d.root.RemoveAll(path) }

func (d rooted) syncDir(path string) error {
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
	// ready holds the directories that this process knows to be durable, along with their ancestors. It holds only
	// directories that are never removed.
	ready map[string]bool
	turns map[string]*turn
}

// turn serialises the syncs of one directory.
type turn struct {
	users   int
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
	t := d.turns[path]
	if t == nil {
		t = &turn{}
		d.turns[path] = t
	}
	t.users++
	w, leads := t.next, t.next == nil
	if leads {
		w = &syncBatch{done: make(chan struct{})}
		t.next = w
	}
	d.mu.Unlock()

	if leads {
		t.running.Lock()
		d.mu.Lock()
		t.next = nil // a later caller may have renamed its file after the sync below began
		d.mu.Unlock()
		w.err = d.disk.syncDir(path)
		t.running.Unlock()
		close(w.done)
	}
	<-w.done

	d.mu.Lock()
	if t.users--; t.users == 0 {
		delete(d.turns, path)
	}
	d.mu.Unlock()
	return w.err
}

// ensure durably creates the directory and its ancestors. An existing directory is synced too, once per process: its
// creator may have been killed before syncing it.
func (d *directories) ensure(path string) error {
	d.mu.Lock()
	ready := d.ready[path]
	d.mu.Unlock()
	if ready {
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
	d.ready[path] = true
	d.mu.Unlock()
	return nil
}

// make creates one directory and syncs its parent.
func (d *directories) make(parent, path string) error {
	if err := d.disk.mkdir(path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return d.sync(parent)
}
