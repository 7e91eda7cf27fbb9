// Package schedule is the scheduler: it decides which worker gets which unit. It holds the leader's soft state and is
// pure and deterministic: no goroutines, no clock (time is an argument) and no random numbers. It runs in the
// coordinator and, under a virtual clock, in package simulation.
//
// # What it owns
//
// For every [Place] (a component of a round) and attempt, each known index is either waiting or in flight under one
// lease:
//
//	Offer ─▶ waiting ──Next──▶ leased ──Staged──▶ staged ──Done──▶ forgotten
//	            ▲                 │                  │
//	            ├─ Leave, Expire ─┘                  │
//	            ├─ after a pause: Failed ─┴──────────┤
//	            └─ Again, Expire ────────────────────┘
//
// Units that a worker already has (Join, AwaitRedelivery) are leased without Next.
//
// Units are not stored: they are cut from the pending indices when a worker asks, so no queued unit can go stale. Only
// a requeued unit keeps its bounds, so that it is retried under the same name and with the same seeds. The schedule is
// not authoritative: only the replicated state knows which indices are open, and the coordinator offers them. A new
// leader starts with an empty schedule and learns what is in flight from the workers that reconnect.
//
// # Terms
//
// A worker has one or more slots, each of which runs one unit at a time. A worker is eligible for a generator if it has
// the generator and is not blocked from it. Slots that have a generator's model loaded are warm, and the others cold.
// A rate is kept as milliseconds per sample, under a rate key: a generator and its settings.
//
// A track holds the indices of one place and attempt, in bit sets that are read in words of 64 indices. Pending work is
// found from the top down: a generator has a backlog, which has a lane for each campaign, which has the queues of that
// campaign's tracks, which hold spans of indices.
//
// # Scheduling order
//
// A worker is served from the first campaign whose generator and settings it supports. Campaigns are ordered by
// priority, then by deadlines that need most of the remaining capacity, then by their finish time under equal sharing
// of the workers ([Terms]). So no campaign finishes later than under equal sharing, and small campaigns do not wait
// for large ones. Within a campaign the order is: the oldest round; retries of rejected samples before new samples;
// the generator for which the worker's hardware is comparatively fastest; components round-robin. A unit that was
// rejected, failed or hung on a worker avoids that worker for a bounded time, provided that another worker has the
// generator. A decision takes O(log n) in workers, leases, campaigns and components.
//
// If a campaign has a budget, each lease reserves its maximum expected cost, and leasing stops when the reservations
// reach the budget.
//
// This order alone would make all workers load one model and then all switch to the next. So if several generators
// have a large backlog, and workers are heterogeneous or models load slowly, a [Plan] assigns the slots of each
// hardware type to generators. The plan is the solution of a linear program, recomputed every two minutes or after a
// change, and never on the request path. It aims to finish each campaign by its deadline, or by its finish time under
// equal sharing, and then minimises the makespan. Small campaigns bypass the plan. The first units of a generator on
// an untried hardware type are small, because the plan waits for their timing.
//
// Throughput is estimated per (hardware type, generator and settings), with a slowdown factor per worker. The
// estimates bound the duration of units on slow hardware and set lease timeouts. Rates that workers report from an
// earlier leader's term are used until a measurement replaces or contradicts them.
//
// A campaign with the default unit size begins with small units, so that every slot works and the gates see a sample
// early. If its generator pays for a slow start in each unit, the units then grow until starts take 5 % of the time.
//
// Once a delivery has shown the size of a campaign's samples, its units are also bounded by bytes, to fit the disks
// of the worker and the server.
//
// At the tail of a campaign the slowest worker would determine the finish time. So the last samples are leased in
// smaller units, sized for all workers to finish together, and a worker gets none if others would finish sooner.
// During the tail of a campaign with a deadline its workers' next units are small too, so that a worker soon becomes
// free to help. Remaining stragglers are handled by speculative execution: their samples are also leased to idle
// workers, the first delivery wins, and a sample is never leased to more than two workers.
//
// A unit that keeps failing is split in half, because it may contain a poison sample that no worker can generate. If
// other units succeed meanwhile, it is bisected down to that sample, which the caller then rejects
// ([Schedule.IsPoison]).
//
// A worker that fails consecutive units of a campaign enters exponential backoff for that campaign and serves other
// campaigns meanwhile.
//
// For autoscaling, an [AutoscaleProblem] computes the number of machines per pool that meets all deadlines at the
// lowest cost.
//
// # Failures
//
// No method fails. An inconsistent call (a unit that was never leased, a worker that never joined) has only its stated
// effect. The state machine deduplicates by sample name (C10), so at worst a wrong call causes duplicate work.
//
// # Invariants and rules guarded here
//
// C14 (budget is reserved), I3 (in flight and pending, per component), C2 (only offered indices, which are below the
// reservation, are leased), C4 (a rejected attempt goes to another worker), C9 (units that a worker announces are in
// flight with it; again). No index is leased twice at the same time, except after Expire or Leave, or for speculative
// execution ([Schedule.Straggler]). If a waiting unit fits an idle worker, some worker starts it within AvoidFor, or
// within MaxDelay if the unit has failed.
package schedule
