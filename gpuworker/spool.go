package gpuworker

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"hone/internal/datadir"
	"hone/internal/filelock"
	"hone/internal/fsync"
	"hone/loop"
	"hone/loop/sample"
)

// spool is a worker's spool directory:
//
//	.hone-data                the marker of package datadir
//	lock                      one agent at a time
//	instance                  a secret that identifies the directory to the hub
//	paces.json                measured throughput, saved when an agent exits cleanly
//	making/UNIT/              units in progress; discarded after a crash
//	held/UNIT/samples.tar     a finished unit without a verdict (C9)
//	held/UNIT/delivery.json   its description
//
// A unit enters held, complete and durable, by one atomic rename, and leaves it the same way.
type spool struct {
	dir      string
	instance string
	lock     *os.File
}

const (
	makingDir    = "making"
	heldDir      = "held"
	deliveryFile = "delivery.json"
	// maxDeliveryBytes bounds a description: 512 rows of about 150 bytes.
	maxDeliveryBytes = 1 << 20
)

// openSpool creates and locks a spool directory, and discards the units that were in progress.
func openSpool(dir string) (*spool, error) {
	for _, d := range []string{dir, filepath.Join(dir, heldDir)} {
		if err := os.MkdirAll(d, 0o750); err != nil {
			return nil, fmt.Errorf("open: %w", err)
		}
	}

	lock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}

	s := &spool{dir: dir, lock: lock}
	if err := errors.Join(s.clear(), s.loadInstanceID()); err != nil {
		return nil, errors.Join(err, filelock.Close(lock))
	}
	return s, nil
}

func (s *spool) close() { _ = filelock.Close(s.lock) }

// lockDir takes the directory's lock without waiting. Closing the file releases it.
func lockDir(dir string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}

	if err := filelock.TryLock(lock); err != nil {
		reason := "the file system does not support locks, choose another directory"
		if errors.Is(err, filelock.ErrLocked) {
			reason = "another worker uses this directory"
		}
		return nil, errors.Join(fmt.Errorf("%s: %w", reason, err), lock.Close())
	}

	datadir.Mark(dir)
	return lock, nil
}

// CheckDir returns an error if another worker uses the directory. Call it before loading generators, which may
// not fit in memory next to that worker's.
func CheckDir(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("gpuworker: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return fmt.Errorf("gpuworker: %s: %w", dir, err)
	}
	return filelock.Close(lock)
}

// clear removes the unfinished units of an earlier agent.
func (s *spool) clear() error {
	making := filepath.Join(s.dir, makingDir)
	if err := os.RemoveAll(making); err != nil {
		return fmt.Errorf("open: %w", err)
	}
	if err := os.Mkdir(making, 0o750); err != nil {
		return fmt.Errorf("open: %w", err)
	}
	return nil
}

// loadInstanceID reads the directory's secret, or creates one.
func (s *spool) loadInstanceID() error {
	path := filepath.Join(s.dir, "instance")
	const secretBytes = 16 // stored in hexadecimal; a file of another length is damaged, and is replaced
	b, err := os.ReadFile(path)
	if err == nil && len(b) == 2*secretBytes {
		s.instance = string(b)
		return nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("open: %w", err)
	}

	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails
	s.instance = hex.EncodeToString(secret)
	return writeDurably(path, []byte(s.instance))
}

// load returns the spooled units. A unit with damaged files is removed; it is then never announced, so its
// indices are leased again.
func (s *spool) load(worker string, log *slog.Logger) ([]*spooledUnit, error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, heldDir))
	if err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}

	var units []*spooledUnit
	for _, e := range entries {
		spooled, err := readSpooled(filepath.Join(s.dir, heldDir, e.Name()), worker)
		if _, isIO := errors.AsType[*fs.PathError](err); isIO && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("a unit on disk cannot be read; the next start tries again", "unit", e.Name(), "error", err)
			continue
		}

		if err != nil {
			log.Warn("a unit on disk is damaged and dropped", "unit", e.Name(), "error", err)
			if err := os.RemoveAll(filepath.Join(s.dir, heldDir, e.Name())); err != nil {
				return nil, fmt.Errorf("load: %w", err)
			}
			continue
		}
		units = append(units, spooled)
	}

	return units, nil
}

// readSpooled reads a finished unit's description from its directory, and checks it against the directory's name and
// the bundle's size.
func readSpooled(dir, worker string) (*spooledUnit, error) {
	u, err := sample.ParseUnit(filepath.Base(dir))
	if err != nil {
		return nil, err
	}

	info, err := os.Stat(filepath.Join(dir, deliveryFile))
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	if info.Size() > maxDeliveryBytes {
		return nil, fmt.Errorf("a description of %d bytes", info.Size())
	}

	b, err := os.ReadFile(filepath.Join(dir, deliveryFile))
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}

	var delivery loop.Delivery
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&delivery); err != nil {
		return nil, fmt.Errorf("description: %w", err)
	}
	if err := delivery.Validate(); err != nil {
		return nil, err
	}
	if delivery.Unit != u {
		return nil, fmt.Errorf("the description is of unit %s", delivery.Unit.ID())
	}

	delivery.Worker = worker // the worker may have been renamed
	info, err = os.Stat(filepath.Join(dir, loop.Bundle))
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	if last := delivery.Samples[len(delivery.Samples)-1]; info.Size() < last.Offset+last.Length {
		return nil, fmt.Errorf("the bundle has %d bytes; its samples end at %d", info.Size(), last.Offset+last.Length)
	}
	return newSpooled(delivery, dir, info.Size()), nil
}

func newSpooled(d loop.Delivery, dir string, size int64) *spooledUnit {
	return &spooledUnit{delivery: d, dir: dir, size: size, replies: make(chan reply, 16)}
}

// open opens the unit's bundle.
func (u *spooledUnit) open() (*os.File, error) { return os.Open(filepath.Join(u.dir, loop.Bundle)) }

// draft begins a unit: it creates the unit's directory under making, with an empty bundle.
func (s *spool) draft(u loop.Unit) (*draft, error) {
	dir := filepath.Join(s.dir, makingDir, u.ID())
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o750); err != nil {
		return nil, err
	}

	f, err := os.OpenFile(filepath.Join(dir, loop.Bundle), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return nil, err
	}
	return newDraft(u, dir, f), nil
}

// put completes the delivery with the draft's rows and makes it durable.
func (s *spool) put(d *draft, delivery loop.Delivery) (*spooledUnit, error) {
	rows, size, err := d.finish()
	if err != nil {
		return nil, err
	}

	delivery.Samples = rows
	b, err := json.Marshal(delivery)
	if err != nil {
		return nil, err
	}
	if err := writeDurably(filepath.Join(d.dir, deliveryFile), b); err != nil {
		return nil, err
	}

	dir := filepath.Join(s.dir, heldDir, delivery.Unit.ID())

	// Remove any leftover of a failed removal; nothing refers to it.
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := os.Rename(d.dir, dir); err != nil {
		return nil, err
	}
	if err := fsync.Dir(filepath.Dir(dir)); err != nil {
		return nil, err
	}
	return newSpooled(delivery, dir, size), nil
}

// remove deletes a unit from the spool. A crash may bring it back, in which case it is redelivered and judged a
// duplicate.
func (s *spool) remove(spooled *spooledUnit) error {
	// Move it out of held atomically, so that a crash leaves no half of it there. The next start empties making.
	trash := filepath.Join(s.dir, makingDir, spooled.delivery.Unit.ID()+".gone")
	if err := os.RemoveAll(trash); err != nil {
		return err
	}
	if err := os.Rename(spooled.dir, trash); err != nil {
		return err
	}
	return os.RemoveAll(trash)
}

// writeDurably writes and syncs a small file. After a crash the file is complete, missing, or rejected by its
// reader.
func writeDurably(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write: %w", err)
	}
	_, err = f.Write(b)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return fsync.Dir(filepath.Dir(path))
}
