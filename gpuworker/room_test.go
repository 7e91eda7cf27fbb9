package gpuworker

import (
	"context"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"hone/gpuworker/wire"
	"hone/internal/fulldisk"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// smallDisk is a disk on which a worker's files and a ballast take space. Each sample of echo takes about 1 KiB.
type smallDisk struct {
	capacity int64
	ballast  atomic.Int64
}

func (d *smallDisk) install(o *AgentOptions) {
	dir := o.Dir
	o.diskSpace = func() fulldisk.Space {
		space := fulldisk.Space{Free: d.capacity - d.ballast.Load(), Capacity: d.capacity}
		_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Name() == loop.Bundle {
				if info, err := entry.Info(); err == nil { // or it has just been removed
					space.Free -= info.Size()
				}
			}
			return nil
		})
		return space
	}
}

func (w *working) awaitDiskReport(t *testing.T, holds func(wire.Disk) bool) {
	t.Helper()
	err := await.Poll(func() error {
		w.agent.mu.Lock()
		defer w.agent.mu.Unlock()
		var reported wire.Disk
		if w.agent.link != nil {
			reported = w.agent.link.reportedDisk
		}
		return await.That(holds(reported), reported)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// C19.
func TestAWorkerWaitsForRoomAndMakesNothingTwice(t *testing.T) {
	long.Medium(t)
	const capacity = 100 << 10
	for name, c := range map[string]struct {
		slots   int
		ballast int64
	}{
		"its spool fills the disk":          {1, 0},
		"many slots fill the disk together": {8, 0},
		"another program fills the disk":    {1, capacity},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := units(30, 10)
			d := newDesk(all...)
			release := make(chan struct{})
			d.verdict = func(int, loop.Delivery) (loop.Standing, error, bool) {
				<-release
				return loop.Standing{}, nil, false
			}
			disk := &smallDisk{capacity: capacity}
			disk.ballast.Store(c.ballast)
			var made atomic.Int64
			w := work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) {
				o.Slots = c.slots
				o.Generators = []Generator{echo{after: func() { made.Add(1) }}}
				disk.install(o)
			})

			w.awaitDiskReport(t, func(disk wire.Disk) bool { return disk.Full })
			if free := w.agent.diskSpace().Free + c.ballast; free < capacity/8 {
				t.Errorf("the worker has left %d bytes free", free)
			}

			disk.ballast.Store(0)
			close(release)
			d.wait(t, "all committed", func() bool { return len(d.committed) == 300 })
			w.awaitDiskReport(t, func(disk wire.Disk) bool { return !disk.Full })

			d.mu.Lock()
			defer d.mu.Unlock()
			if made.Load() != 30 || len(d.failed) > 0 {
				t.Errorf("%d units were made for 30, and these failed: %v", made.Load(), d.failed)
			}
		})
	}
}

func TestAUnitThatExceedsTheDiskFailsBeforeItIsMade(t *testing.T) {
	d := newDesk(units(1, 100)...)
	d.dropsFailed = true
	w := work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) {
		o.Generators = []Generator{echo{before: func(context.Context, Work, func(uint64, []loop.Member) error) error {
			t.Error("the generator was called")
			return nil
		}}}
		(&smallDisk{capacity: 100 << 10}).install(o)
	})

	d.wait(t, "the failure", func() bool { return len(d.failed) == 1 && fulldisk.IsNamedIn(strings.Join(d.failed, "")) })
	w.awaitDiskReport(t, func(disk wire.Disk) bool { return disk.MaxUnitBytes == 16<<10 })

	w.agent.mu.Lock()
	defer w.agent.mu.Unlock()
	if !w.agent.cooldowns["echo"].until.IsZero() {
		t.Error("the generator backs off")
	}
}

// A program may take units much faster than the worker collects their files.
func TestFewUnitsOfUnknownSizeBeginOnASmallDisk(t *testing.T) {
	a := &Agent{o: AgentOptions{Slots: 2, MaxHeld: 72}, tasks: make(chan task, 68), busy: map[loop.Unit]*job{}}
	a.o.diskSpace = func() fulldisk.Space { return fulldisk.Space{Free: 40 << 20, Capacity: 40 << 20} }

	for _, u := range units(100, 4) {
		if a.freeCapacity() > 0 {
			a.busy[u] = &job{phase: making, hasRoom: true}
		}
	}

	if len(a.busy) != 3 {
		t.Errorf("%d units have begun, want one for each slot and one ahead", len(a.busy))
	}
}
