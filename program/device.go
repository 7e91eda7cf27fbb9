package program

import (
	"slices"

	"hone/internal/wait"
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

// abandon retires the slot of a failed process if its device is gone, so that its units go to other slots. The
// last slot is never retired, so that units fail and the server learns of the problem.
func (p *pool) abandon(failed *process) {
	places, fleeting := p.o.Places.(FleetingPlaces)
	if !fleeting {
		return
	}
	p.mu.Lock()
	slot := slices.IndexFunc(p.slots, func(in []*process) bool { return slices.Contains(in, failed) })
	p.mu.Unlock()
	if slot < 0 {
		return
	}
	why := places.Gone(slot)
	p.mu.Lock()
	given := why != nil && !p.gone[slot] && len(p.gone)+1 < len(p.slots)
	if given {
		p.gone[slot] = true
	}
	p.mu.Unlock()
	if !given {
		return
	}
	p.o.Logger.Warn("not restarting a process because its device is gone; the other slots continue", "slot", slot, "reason", why)
	if p.o.Room != nil {
		p.o.Room.abandon(p.tenant, slot)
		return
	}
	p.spawn(func() { wait.Send(p.life, p.turns, struct{}{}) }) // permanently occupy the slot's semaphore token
}
