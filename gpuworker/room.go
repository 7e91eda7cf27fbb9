package gpuworker

import (
	"fmt"
	"math/bits"
	"syscall"
	"time"

	"hone/gpuworker/wire"
	"hone/internal/fulldisk"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
)

// This file bounds the spool by the free disk (C19). The worker requests no unit, and begins none, for which its disk
// has no room. It also tells the leader how large a unit may be, and when it waits.

// unitSizes is what a worker has learned of the size of its units, in bytes. The agent's lock guards it.
type unitSizes struct {
	// perSample has the mean size of a sample in each campaign's latest unit.
	perSample map[string]int64
	// next is the expected size of the next lease: that of the latest unit that was made or lacked room.
	next int64
}

const (
	// minSampleBytes is a tar header and one block. It stands for the size of a sample until that is known.
	minSampleBytes = 1 << 10
	// unknownUnitBytes is the most that a unit of unknown size claims.
	unknownUnitBytes = 256 << 20
	// maxSizedCampaigns bounds unitSizes.perSample.
	maxSizedCampaigns = 1024
)

// expected returns the expected size of a unit's bundle.
func (s *unitSizes) expected(u loop.Unit) int64 {
	return int64(u.Count) * max(s.perSample[u.Campaign], minSampleBytes)
}

// learnSize records the size of the samples in a draft, which need not be complete.
func (a *Agent) learnSize(d *draft) {
	size := d.sampleBytes()
	if size == 0 {
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sizes.perSample == nil || len(a.sizes.perSample) >= maxSizedCampaigns {
		a.sizes.perSample = make(map[string]int64)
	}
	a.sizes.perSample[d.unit.Campaign] = size
	a.sizes.next = a.sizes.expected(d.unit)
}

// diskSpace returns the space of the spool's disk.
func (a *Agent) diskSpace() fulldisk.Space {
	if a.o.diskSpace != nil {
		return a.o.diskSpace()
	}
	return fulldisk.SpaceOf(a.o.Dir)
}

// room returns how many bytes of further units fit on the disk. mayDrain reports that the worker has other units on the
// disk, whose verdicts will make room. The caller holds the lock.
func (a *Agent) room() (bytes int64, mayDrain bool) {
	space := a.diskSpace()
	owed := int64(0)
	mayDrain = len(a.spooled) > 0
	for u, j := range a.busy {
		mayDrain = mayDrain || j.hasRoom
		switch {
		case !j.hasRoom || j.phase == spooling:
		case a.sizes.perSample[u.Campaign] > 0:
			owed += fulldisk.Copies * a.sizes.expected(u)
		default: // a fast program would otherwise begin dozens of units before the first has shown its size
			owed += fulldisk.Copies * min(a.shareOfUnit(space), unknownUnitBytes)
		}
	}
	return space.Room(owed), mayDrain
}

// shareOfUnit returns the size at which a unit for each slot, and a prefetched one, fit in a space.
func (a *Agent) shareOfUnit(space fulldisk.Space) int64 { return space.Room(0) / int64(a.o.Slots+1) }

// unitsThatFit returns how many units the disk has room for, beyond those that have begun. The caller holds the lock.
func (a *Agent) unitsThatFit() int {
	room, mayDrain := a.room()
	units := min(room/max(a.sizes.next, minSampleBytes), wire.MaxAnnounced)
	if !mayDrain && room >= minSampleBytes {
		units = max(units, 1) // waiting cannot help, and the next unit may be smaller
	}
	return int(units)
}

// claimRoom lets a unit begin if the disk has room for it. Otherwise the unit is returned or, if waiting cannot help,
// fails, so that the leader splits it.
func (a *Agent) claimRoom(u loop.Unit) error {
	a.mu.Lock()
	defer a.mu.Unlock()

	size := a.sizes.expected(u)
	room, mayDrain := a.room()
	if size <= room {
		a.busy[u].hasRoom = true
		return nil
	}

	a.sizes.next = size
	if mayDrain {
		return errUnitReturned
	}
	return fmt.Errorf("the worker's disk has room for a unit of %s, not %s: %w",
		humanize.Size(room), humanize.Size(size), syscall.ENOSPC)
}

// watchDisk resumes the work when another program frees space, and keeps the leader informed.
func (a *Agent) watchDisk() {
	wasBlocked := false
	for wait.Sleep(a.runCtx, time.Second) {
		a.mu.Lock()
		a.reportDisk()
		a.sendCredits()
		room, mayDrain := a.room()
		a.mu.Unlock()

		isBlocked := room < minSampleBytes && !mayDrain
		if isBlocked && !wasBlocked {
			a.o.Logger.Warn("the worker waits for space on its disk", "dir", a.o.Dir, "error", syscall.ENOSPC)
		}
		wasBlocked = isBlocked
	}
}

// ampleUnitBytes exceeds the size of any unit that a leader leases, so a higher limit is not worth a frame.
const ampleUnitBytes = 1 << 30

// reportDisk tells the hub of a change in the state of the disk. The caller holds the lock.
func (a *Agent) reportDisk() {
	l := a.link
	if l == nil || !l.welcomed || !l.takesReports {
		return
	}

	// The limit is that of an empty spool. Rounding to a power of two makes changes rare.
	space := a.diskSpace()
	for _, spooled := range a.spooled {
		space.Free += spooled.size
	}
	disk := wire.Disk{Full: a.unitsThatFit() == 0 && len(a.busy) == 0}
	if limit := a.shareOfUnit(space); limit < ampleUnitBytes {
		disk.MaxUnitBytes = 1 << bits.Len64(uint64(limit/2))
	}

	if disk != l.reportedDisk {
		l.reportedDisk = disk
		l.socket.post(wire.Frame{Disk: &disk})
	}
}
