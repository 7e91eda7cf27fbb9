package program

import (
	"errors"
	"slices"
)

// Places supplies extra environment variables for each process slot, numbered from 0, such as
// "CUDA_VISIBLE_DEVICES=1". HONE_SLOT, the slot number, is always set.
type Places interface {
	Environment(process int) []string
}

// FleetingPlaces are [Places] whose devices can disappear, as when a GPU falls off the bus.
type FleetingPlaces interface {
	Places
	// Gone returns why the device of a process is no longer usable, or nil if no fault is known. It is called
	// after the process has failed.
	Gone(process int) error
}

// retireSlot retires the slot of a failed process if its device is gone, so that its units go to other slots. The
// last slot is never retired, so that units fail and the server learns of the problem.
func (p *pool) retireSlot(failed *process) {
	places, canFail := p.o.Places.(FleetingPlaces)
	if !canFail {
		return
	}

	p.mu.Lock()
	slot := slices.IndexFunc(p.slots, func(processes []*process) bool { return slices.Contains(processes, failed) })
	p.mu.Unlock()

	if slot < 0 {
		return
	}

	reason := places.Gone(slot)
	p.mu.Lock()
	retire := reason != nil && !p.lostSlots[slot] && len(p.lostSlots)+1 < len(p.slots)
	if retire {
		p.lostSlots[slot] = true
	}
	p.mu.Unlock()

	if !retire {
		return
	}

	p.o.Logger.Warn("not restarting a process because its device is gone; the other slots continue",
		"slot", slot, "reason", reason)
	if p.o.Room != nil {
		p.o.Room.retireSlot(p.tenant, slot)
	}
}

// errSlotRetired tells the caller of acquire to leave its token in the semaphore for good, and to wait for another.
var errSlotRetired = errors.New("the device of a slot is gone")

// retireToken reports whether a retired slot still has a token in circulation, and counts the caller's token as that
// one. The next request that would start a process thus gives up its token, however many requests wait behind it.
func (p *pool) retireToken() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.retiredTokens == len(p.lostSlots) {
		return false
	}
	p.retiredTokens++
	return true
}
