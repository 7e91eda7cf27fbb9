// Package fleet is a discrete-event simulator of a worker fleet, for capacity planning and for comparing schedulers. It
// simulates a week of ten thousand workers in seconds. Units are assigned by the leader's real scheduler (package
// schedule) or by another [Schedule] under comparison. Workers, models, gates and faults are simulated from a seed.
//
// It owns the simulation's input ([Fleet]), the simulator ([Simulate]), lower bounds for any scheduler
// ([MakespanBound], [Load]), and the simulation of a user's fleet specification ([SimulateSpec]). It is pure and
// deterministic: the same fleet and scheduler give the same result.
//
// # What is simulated
//
// A worker is one GPU. It runs one unit at a time, and prefetches Fleet.Prefetch more shortly before that unit ends. If
// a unit's model is not in GPU memory, the worker first loads it, evicting the least recently used models. Worker
// speeds and unit durations vary slightly; a few units are stragglers that take several times as long, and a few hang.
// A preempted worker loses its current unit and returns with no models loaded. Gates check units in FIFO order and
// reject some samples. Package health detects workers that produce bad samples, and the scheduler is offered only the
// work that the leader would have reserved by then.
//
// # What is not
//
// Connections, staging and the replicated log; package simulation covers those. Here a worker receives its leases
// instantly.
//
// # Failures
//
// [Simulate] fails if the simulation stalls, if a campaign has not finished after [MaxDuration], or if a campaign
// finishes without exactly the requested samples (I2, I3), as counted by an independent ledger.
package fleet
