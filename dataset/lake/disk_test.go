package lake

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

// faultyDisk is the real disk, with one call that fails and a model of what a power loss would leave. In the model,
// bytes are durable once their file is synced, and a name is durable once its directory is synced.
//
// A remove never fails: the file that it would leave is never under a final name.
type faultyDisk struct {
	rootDisk
	// ignoredCall is "sync" or "syncDir" if that call has no effect, to test the model itself.
	ignoredCall string

	mu          sync.Mutex
	calls       int
	failingCall int // counts from 1; 0 if no call fails
	// syncedFiles has the paths whose bytes are durable, and unsyncedNames those that a power loss would remove.
	syncedFiles   map[string]bool
	unsyncedNames map[string]bool
	violations    []string
}

var errDiskFull = errors.New("no space left on device")

func openOnFaultyDisk(t *testing.T) (*Lake, *faultyDisk) {
	t.Helper()
	d := &faultyDisk{syncedFiles: map[string]bool{}, unsyncedNames: map[string]bool{}}
	l := openOnDisk(t, func(root rootDisk) disk {
		d.rootDisk = root
		return d
	})
	return l, d
}

// failCall makes the nth call from now fail.
func (d *faultyDisk) failCall(n int) { d.failingCall = d.calls + n }

// countCall returns an error if this is the call that fails.
func (d *faultyDisk) countCall(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.calls++
	if d.calls == d.failingCall {
		return fmt.Errorf("%s: %w", name, errDiskFull)
	}
	return nil
}

func (d *faultyDisk) create(path string) (file, error) {
	if err := d.countCall("create"); err != nil {
		return nil, err
	}
	f, err := d.rootDisk.create(path)
	return &faultyFile{file: f, disk: d, path: path}, err
}

func (d *faultyDisk) rename(from, to string) error {
	if err := d.countCall("rename"); err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.syncedFiles[from] {
		d.violations = append(d.violations, to+" was named before its bytes were durable")
	}
	d.syncedFiles[to] = d.syncedFiles[from]
	d.unsyncedNames[to] = true
	return d.rootDisk.rename(from, to)
}

func (d *faultyDisk) mkdir(path string) error {
	if err := d.countCall("mkdir"); err != nil {
		return err
	}
	if err := d.rootDisk.mkdir(path); err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsyncedNames[path] = true
	return nil
}

func (d *faultyDisk) syncDir(path string) error {
	if err := d.countCall("syncDir"); err != nil {
		return err
	}
	if d.ignoredCall == "syncDir" {
		return nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.unsyncedNames {
		if filepath.Dir(name) == path {
			delete(d.unsyncedNames, name)
		}
	}
	return d.rootDisk.syncDir(path)
}

// lostInPowerLoss describes what an object or a staged file would lose if the power failed now.
func (d *faultyDisk) lostInPowerLoss(path string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()

	lost := slices.Clone(d.violations)
	if !d.syncedFiles[path] {
		lost = append(lost, "the bytes of "+path)
	}
	for name := path; name != "."; name = filepath.Dir(name) {
		if d.unsyncedNames[name] {
			lost = append(lost, "the name of "+name)
		}
	}
	return lost
}

func (d *faultyDisk) checkDurable(t *testing.T, path string) {
	t.Helper()
	if lost := d.lostInPowerLoss(path); len(lost) != 0 {
		t.Errorf("a power loss would lose %q", lost)
	}
}

type faultyFile struct {
	file
	disk *faultyDisk
	path string
}

// Write fails halfway, as it does on a full disk.
func (f *faultyFile) Write(p []byte) (int, error) {
	if err := f.disk.countCall("write"); err != nil {
		n, writeErr := f.file.Write(p[:len(p)/2])
		return n, errors.Join(err, writeErr)
	}
	return f.file.Write(p)
}

func (f *faultyFile) Sync() error {
	if err := f.disk.countCall("sync"); err != nil {
		return err
	}
	if f.disk.ignoredCall == "sync" {
		return nil
	}

	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.syncedFiles[f.path] = true
	return f.file.Sync()
}

// I1, C17
func TestAnObjectIsDurableWhenPutReturns(t *testing.T) {
	l, d := openOnFaultyDisk(t)
	content := bytes.Repeat([]byte("x"), 200_000)

	for _, epoch := range []uint64{1, 1, 2, 2} { // the second put of an epoch finds the object
		object := put(t, l, Pack, epoch, content)

		d.checkDurable(t, object.Key)
	}
}

// I1, C17
func TestAStagedFileIsDurableWhenStageReturns(t *testing.T) {
	l, d := openOnFaultyDisk(t)
	content := string(bytes.Repeat([]byte("x"), 200_000))

	for _, unit := range []string{unitA, unitB, unitA} { // the folder of unitA is created again after its sweep
		stage(t, l, "w", unit, content)

		d.checkDurable(t, "staging/w/"+unit+"/"+stagedFile)
		must(t, l.Sweep(t.Context(), "w", unit))
	}
}

func TestThePowerLossModelDetectsAMissingSync(t *testing.T) {
	for _, call := range []string{"sync", "syncDir"} {
		l, d := openOnFaultyDisk(t)
		d.ignoredCall = call

		object := put(t, l, Pack, 1, bytes.Repeat([]byte("x"), 200_000))

		if len(d.lostInPowerLoss(object.Key)) == 0 {
			t.Errorf("the model does not detect a missing %s", call)
		}
	}
}

// C17: each call to the disk fails in turn.
func TestAFailedWriteLeavesNoPartialFileAndCanBeRetried(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 20_000)

	for name, write := range map[string]func(l *Lake) (path string, err error){
		"put": func(l *Lake) (string, error) {
			object, err := l.Put(t.Context(), Pack, 1, 0, writing(content))
			return object.Key, err
		},
		"stage": func(l *Lake) (string, error) {
			_, err := l.Stage(t.Context(), "w", unitA, stagedFile, bytes.NewReader(content))
			return "staging/w/" + unitA + "/" + stagedFile, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			failures := 0
			for {
				l, d := openOnFaultyDisk(t)
				d.failCall(failures + 1)

				_, err := write(l)
				if err == nil {
					break // every call has failed once
				}
				failures++

				t.Logf("call %d failed: %v", failures, err)
				if !errors.Is(err, errDiskFull) {
					t.Fatalf("got %v, want %v", err, errDiskFull)
				}
				checkNoDrafts(t, l)
				checkEveryFileIsComplete(t, l, content)

				path, err := write(l)
				must(t, err)
				d.checkDurable(t, path)
			}

			if failures < 8 {
				t.Errorf("got %d failing calls, want at least 8", failures)
			}
		})
	}
}

func checkEveryFileIsComplete(t *testing.T, l *Lake, want []byte) {
	t.Helper()
	for _, folder := range []string{"packs", "staging"} {
		for _, path := range filesUnder(t, localPath(l, folder)) {
			if got := readFile(t, path); !bytes.Equal(got, want) {
				t.Errorf("%s: got %d bytes, want the %d that were written", path, len(got), len(want))
			}
		}
	}
}

// blockingDisk is a disk on which each sync of a directory waits for a value from release.
type blockingDisk struct {
	rootDisk
	release chan struct{}
	syncs   atomic.Int32
}

func (d *blockingDisk) syncDir(string) error {
	d.syncs.Add(1)
	<-d.release
	return nil
}

// They cannot share the sync in progress: their files may have been named too late for it.
func TestWritersThatArriveDuringADirectorySyncShareTheNext(t *testing.T) {
	const folder = "packs/1/ab"
	d := &blockingDisk{release: make(chan struct{})}
	dirs := &directories{disk: d, durable: map[string]bool{}, syncStates: map[string]*syncState{}}
	syncFolder := func() { checkErrorIs(t, "sync", dirs.sync(folder), nil) }
	waitingWriters := func() int {
		dirs.mu.Lock()
		defer dirs.mu.Unlock()
		return dirs.syncStates[folder].users
	}

	var writers sync.WaitGroup
	writers.Go(syncFolder)
	for d.syncs.Load() != 1 {
		runtime.Gosched()
	}

	for range 20 {
		writers.Go(syncFolder)
	}
	for waitingWriters() != 21 {
		runtime.Gosched()
	}
	d.release <- struct{}{}
	d.release <- struct{}{}
	writers.Wait()

	if got := d.syncs.Load(); got != 2 {
		t.Errorf("got %d syncs for 21 writers, want 2", got)
	}
	if got := len(dirs.syncStates); got != 0 {
		t.Errorf("got %d sync states after the last writer, want 0", got)
	}
}
