package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/internal/wait"
	"hone/loop"
)

// reportTimeEvery is the interval between reports of the slots' time.
const reportTimeEvery = 5 * time.Second

// slotClock adds up where the time of the worker's slots goes. The agent's lock guards it.
type slotClock struct {
	// slots counts the slots in each state since the time updated. Generating includes the wait for encoding.
	slots   loop.SlotTime
	updated time.Time
	total   loop.SlotTime
	// encoding is how much longer units took than their generators report. It is known only when a unit ends, and is
	// then moved out of the time that follows, so that no total decreases.
	encoding float64
}

// accountTime ends the slots' current states, and notes the new ones. The caller holds the lock.
func (a *Agent) accountTime() {
	c := &a.clock
	now := time.Now()
	seconds := now.Sub(c.updated).Seconds()
	c.updated = now

	encoding := min(max(0, c.encoding), c.slots.Generating*seconds)
	c.encoding -= encoding
	c.total.Encoding += encoding
	c.total.Generating += c.slots.Generating*seconds - encoding
	c.total.Loading += c.slots.Loading * seconds
	c.total.Uploads += c.slots.Uploads * seconds
	c.total.Work += c.slots.Work * seconds

	var count [spooling + 1]int
	for _, j := range a.busy {
		switch {
		case j.timer != nil && j.timer.isSuspended.Load() && j.phase != spooling: // it waits for a process
			count[waiting]++
		case j.phase != waiting:
			count[j.phase]++
		}
	}
	generating := min(count[making], a.o.Slots)
	loading := min(count[waiting]+count[postponed], a.o.Slots-generating)
	idle := float64(a.o.Slots - generating - loading)

	c.slots = loop.SlotTime{Generating: float64(generating), Loading: float64(loading), Work: idle}
	if a.hasBackpressure(count[spooling]) {
		c.slots.Work, c.slots.Uploads = 0, idle
	}
}

func (a *Agent) lockAndAccountTime() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.accountTime()
}

// reportTime keeps the hub informed of the slots' time.
func (a *Agent) reportTime() {
	for wait.Sleep(a.runCtx, reportTimeEvery) {
		a.mu.Lock()
		a.accountTime()
		if a.link != nil && a.link.takesReports {
			a.post(wire.Frame{Time: new(a.clock.total)})
		}
		a.mu.Unlock()
	}
}
