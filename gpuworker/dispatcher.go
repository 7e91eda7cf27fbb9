package gpuworker

import (
	"context"

	"hone/loop"
)

// Dispatcher is the hub's interface to the leader: it admits workers and leases units. All methods may be
// called concurrently, even for one session.
type Dispatcher interface {
	// Join admits a connected worker. The returned session ID identifies the connection in all other calls and is
	// never reused. A *loop.Error rejects the worker permanently; any other error (no leader, stopping) tells the
	// worker to retry later.
	//
	// Join ends the worker's previous session, for which Leave is then not called, so that the units the worker
	// still has are never open in between.
	//
	// w.Holds lists the units that the worker has made or is making and that have no verdict. It delivers each of
	// them again, or reports it failed, unprompted.
	//
	// The session belongs to one leadership term. When the term's context is done, the connection closes with its
	// cause and the worker connects to the next leader.
	//
	// The dispatcher passes leases to lease as soon as it has any, never exceeding the worker's credits. lease
	// does not block on the worker; it may be called concurrently, and once more after Leave.
	Join(ctx context.Context, w loop.Worker, lease func([]loop.Lease)) (session string, term context.Context, err error)
	// Ask grants credits for free more units to the session's worker. 0 means that the worker accepts no more
	// units, and revokes all its credits.
	Ask(session string, free int) error
	// Definition returns the definition of a round. Every leased round has one.
	Definition(ctx context.Context, campaign string, round int) (loop.Definition, error)
	// Leave reports that the connection has closed; cause is never nil. It is the last call for the session,
	// except that deliveries still being judged run to completion.
	Leave(session string, cause error)
}

// CardWatcher is a [Dispatcher] that receives the GPU telemetry of workers.
type CardWatcher interface {
	// Cards reports the current GPU telemetry of the session's worker. It does not block.
	Cards(session string, cards []loop.Card)
}

// DiskWatcher is a [Dispatcher] that follows the disks of workers.
type DiskWatcher interface {
	// Disk reports whether the session's worker waits for room on its disk, and the size of the largest unit that it
	// wants, or 0 for any size. It does not block.
	Disk(session string, isFull bool, maxUnitBytes uint64)
}

// TimeWatcher is a [Dispatcher] that follows where the time of workers goes.
type TimeWatcher interface {
	// SlotTime reports the totals of the session's worker. It does not block.
	SlotTime(session string, total loop.SlotTime)
}

// UsageKeeper is a [Receiver] that follows generators' use of outside services. Its methods do not block.
type UsageKeeper interface {
	// Used reports the usage of a unit that will not be delivered. A call of Fail follows.
	Used(session string, unit loop.Unit, used loop.Usage)
	// RateLimited reports that the unit's generator waits for a service, and so needs more time.
	RateLimited(session string, unit loop.Unit, reason string)
}

// Receiver is the hub's interface to the component that judges deliveries.
type Receiver interface {
	// Deliver accepts finished units without blocking. Their bytes are inline or in the worker's staging area. It
	// calls staged at most once, when everything to be judged is safely queued and the worker may free the
	// resources that it used; and answered exactly once, with a result for each unit, when the samples' verdicts
	// are committed (C9). Neither callback blocks or depends on the connection.
	//
	// Standing.Again means that the bytes were lost and the worker must forget the unit. A *loop.Error rejects the
	// delivery permanently, with the same effect. Any other error means that the outcome is unknown (C10): the
	// worker keeps the unit and retries the delivery later.
	//
	// A unit need not be leased to the worker: Apply judges by name alone (I5).
	Deliver(session string, deliveries []loop.Delivery, staged func(), answered func([]loop.Answer))
	// Fail reports that the worker could not make a unit that it leased or announced. An empty problem means that
	// the worker only returns the unit, because it is stopping or the generator is backing off after a failure.
	// The unit is open again.
	Fail(ctx context.Context, session string, unit loop.Unit, problem string) error
}
