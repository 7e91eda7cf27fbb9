package state

import (
	"maps"
	"slices"

	"hone/loop"
)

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

// Bars reports whether the given process of the worker must not receive leases.
func (w *SteeredWorker) Bars(process string) bool {
	return w.To == WorkerHeld || w.To == WorkerDraining && w.Process == process
}

// maxSteeredWorkers bounds the number of workers that users can ever steer.
const maxSteeredWorkers = 1 << 14

// steerWorker records the state that a user set for a worker, which need not be connected.
func (s *State) steerWorker(c *SteerWorker) Event {
	if !loop.ValidName(c.Worker) {
		return *refused(Invalid, "worker", "%q is no worker's name", c.Worker)
	}
	if c.To < WorkerFree || c.To > WorkerDraining || (c.To == WorkerDraining) != (c.Process != "") || len(c.Process) > maxNodeText {
		return *refused(Invalid, "to", "a worker is free, held or, as one process, draining")
	}
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}
	now, known := s.workers[c.Worker]
	held := slices.ContainsFunc(s.holds, func(h Hold) bool { return h.Worker == c.Worker && h.Until > s.last })
	if now.To == c.To && now.Process == c.Process && !(held && c.To == WorkerFree) {
		return WorkerSteered{Name: c.Worker, Duplicate: true}
	}
	if c.Version != now.Version {
		return *refused(Stale, "version", "worker %s was steered since", c.Worker)
	}
	if !known && len(s.workers) >= maxSteeredWorkers {
		return *refused(Conflict, "worker", "people decided about %d workers already; no more are remembered", maxSteeredWorkers).
			remedy("stop the worker")
	}
	s.accept()
	s.workers[c.Worker] = SteeredWorker{Name: c.Worker, To: c.To, Process: c.Process, At: s.last, Author: c.Author, Reason: c.Reason, Version: now.Version + 1}
	if held && c.To == WorkerFree {
		s.release(c.Worker)
	}
	return WorkerSteered{Name: c.Worker}
}

// SteeredWorker returns the state that a user last set for a worker, or the zero value.
func (s *State) SteeredWorker(name string) SteeredWorker { return s.workers[name] }

// SteeredWorkers returns all workers that users have ever steered, sorted by name.
func (s *State) SteeredWorkers() []SteeredWorker {
	workers := make([]SteeredWorker, 0, len(s.workers))
	for _, name := range slices.Sorted(maps.Keys(s.workers)) {
		workers = append(workers, s.workers[name])
	}
	return workers
}
