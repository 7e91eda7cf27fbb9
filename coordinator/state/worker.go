package state

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
)

// A worker can be kept from receiving leases in two ways. A user steers it: holds (cordons), drains or releases it
// ([SteeredWorker]). Or the leader holds it automatically, because its samples are bad ([Hold]). A user's release also
// ends the leader's holds.

// WorkerState is the scheduling state that a user has set for a worker.
type WorkerState int

// The states of a worker.
const (
	// WorkerFree receives leases normally.
	WorkerFree WorkerState = iota
	// WorkerHeld is cordoned: it receives no leases until it is released.
	WorkerHeld
	// WorkerDraining receives no leases until it is released or its process is restarted.
	WorkerDraining
)

func (w WorkerState) String() string { return [...]string{"free", "held", "draining"}[w] }

// SteeredWorker records the state that a user last set for a worker, when and why.
type SteeredWorker struct {
	Name string      `cbor:"1,keyasint"`
	To   WorkerState `cbor:"2,keyasint,omitempty"`
	// Process identifies the draining worker process.
	Process string `cbor:"3,keyasint,omitempty"`
	At      int64  `cbor:"4,keyasint"`
	Author  string `cbor:"5,keyasint,omitempty"`
	Reason  string `cbor:"6,keyasint,omitempty"`
	// Version counts the worker's state changes.
	Version int `cbor:"7,keyasint"`
}

// Blocks reports whether the given process of the worker must not receive leases.
func (w *SteeredWorker) Blocks(process string) bool {
	return w.To == WorkerHeld || (w.To == WorkerDraining && w.Process == process)
}

// maxSteeredWorkers bounds the number of workers that users can ever steer.
const maxSteeredWorkers = 1 << 14

// steerWorker records the state that a user set for a worker, which need not be connected.
func (s *State) steerWorker(c *SteerWorker) Event {
	if !sample.ValidName(c.Worker) {
		return *refused(Invalid, "worker", "%q is no worker's name", c.Worker)
	}

	// A command names a process if and only if it drains the worker.
	validProcess := (c.To == WorkerDraining) == (c.Process != "") && len(c.Process) <= maxNodeText
	if c.To < WorkerFree || c.To > WorkerDraining || !validProcess {
		return *refused(Invalid, "to", "a worker is free, held or, as one process, draining")
	}
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}

	current, known := s.workers[c.Worker]
	held := slices.ContainsFunc(s.holds, func(h Hold) bool { return h.Worker == c.Worker && h.Until > s.logTime })

	// Releasing a worker that is free already still has an effect if the leader holds it.
	endsHold := held && c.To == WorkerFree
	if current.To == c.To && current.Process == c.Process && !endsHold {
		return WorkerSteered{Name: c.Worker, Duplicate: true}
	}
	if c.Version != current.Version {
		return *refused(Stale, "version", "worker %s was steered since", c.Worker)
	}

	if !known && len(s.workers) >= maxSteeredWorkers {
		return *refused(Conflict, "worker", "people decided about %d workers already; no more are remembered",
			maxSteeredWorkers).
			remedy("stop the worker")
	}

	s.beginWrite()
	s.workers[c.Worker] = SteeredWorker{
		Name:    c.Worker,
		To:      c.To,
		Process: c.Process,
		At:      s.logTime,
		Author:  c.Author,
		Reason:  c.Reason,
		Version: current.Version + 1,
	}
	if endsHold {
		s.releaseHolds(c.Worker)
	}
	return WorkerSteered{Name: c.Worker}
}

// SteeredWorker returns the state that a user last set for a worker, or the zero value.
func (s *State) SteeredWorker(name string) SteeredWorker { return s.workers[name] }

// SteeredWorkers returns all workers that users have ever steered, sorted by name.
func (s *State) SteeredWorkers() []SteeredWorker {
	return lists.Map(lists.SortedKeys(s.workers), s.SteeredWorker)
}

// Hold is a period in which the leader leases no units of a generator to a worker, because the worker's samples were
// far worse than other workers'. Times are in Unix microseconds.
type Hold struct {
	Worker    string `cbor:"1,keyasint"`
	Generator string `cbor:"2,keyasint"`
	// Since is when the worker was last known to be healthy, and At is when the hold began. Samples delivered in
	// between may be bad in ways that no gate detects.
	Since int64 `cbor:"3,keyasint"`
	At    int64 `cbor:"4,keyasint"`
	// Until is when the worker is tried again, or was released.
	Until  int64  `cbor:"5,keyasint"`
	Reason string `cbor:"6,keyasint,omitempty"`
	// Gate is set instead of Generator if the worker is a gate machine, which then gets no batches at all (C29).
	Gate string `cbor:"7,keyasint,omitempty"`
}

// Indefinitely is the Until of a hold that only a user ends.
const Indefinitely = math.MaxInt64

// maxHolds is the number of most recent holds that are kept.
const maxHolds = 1 << 12

// holdWorker records a hold by the leader, or cancels a mistaken one.
func (s *State) holdWorker(c *HoldWorker) Event {
	// Exactly one of Generator and Gate must be set, so their concatenation is that one.
	bothSet := c.Generator != "" && c.Gate != ""
	if !sample.ValidName(c.Worker) || !sample.ValidName(c.Generator+c.Gate) || bothSet {
		return *refused(Invalid, "worker", "%q with generator %q is no worker that can be held", c.Worker, c.Generator)
	}
	if r := checkAuthorAndReason("", c.Reason); r != nil {
		return *r
	}

	isActive := func(h Hold) bool {
		return h.Worker == c.Worker && h.Generator == c.Generator && h.Gate == c.Gate && h.Until > s.logTime
	}

	// It is a duplicate to hold a worker that is held, or to cancel a hold that is not active.
	held := slices.ContainsFunc(s.holds, isActive)
	cancels := c.Until == 0
	if (held && !cancels) || (!held && cancels) {
		return WorkerHeldBack{Name: c.Worker, Duplicate: true}
	}

	holds := slices.Clone(s.holds) // a snapshot may share the slice
	if len(holds) >= maxHolds {
		// Drop the oldest hold that is not an active one of a gate machine, which would release it. If all are, drop
		// the first.
		oldest := max(0, slices.IndexFunc(holds, func(h Hold) bool { return h.Gate == "" || h.Until <= s.logTime }))
		holds = slices.Delete(holds, oldest, oldest+1)
	}

	if cancels {
		s.holds = slices.DeleteFunc(holds, isActive)
	} else {
		s.holds = append(holds, Hold{
			Worker:    c.Worker,
			Generator: c.Generator,
			Gate:      c.Gate,
			Since:     min(c.Since, s.logTime),
			At:        s.logTime,
			Until:     c.Until,
			Reason:    c.Reason,
		})
	}
	return WorkerHeldBack{Name: c.Worker}
}

// releaseHolds ends the active holds of a worker that a user has released.
func (s *State) releaseHolds(worker string) {
	s.holds = slices.Clone(s.holds)
	for i := range s.holds {
		if h := &s.holds[i]; h.Worker == worker && h.Until > s.logTime {
			h.Until = s.logTime
		}
	}
}

// Holds returns the most recent automatic holds, oldest first.
func (s *State) Holds() []Hold { return slices.Clone(s.holds) }

// GateHold returns the hold of a gate machine, if it is held.
func (s *State) GateHold(machine string) (Hold, bool) {
	for i := range s.holds {
		h := &s.holds[i]
		if h.Gate != "" && h.Worker == machine && h.Until > s.logTime {
			return *h, true
		}
	}
	return Hold{}, false
}

// addHold restores a hold from a snapshot.
func (b *builder) addHold(h *Hold) error {
	if len(b.s.holds) >= maxHolds || (len(b.s.holds) > 0 && h.At < b.s.holds[len(b.s.holds)-1].At) {
		return fmt.Errorf("worker %q has a hold that is out of time order or beyond the history limit", h.Worker)
	}
	b.s.holds = append(b.s.holds, *h)
	return nil
}
