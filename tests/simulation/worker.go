package simulation

import (
	"errors"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// generator is the generator of every worker.
var generator = loop.Generator{Name: "shapes", Version: "1"}

// worker is a simulated machine. It keeps its unacknowledged units on disk (C9).
type worker struct {
	actor
	w     *world
	slots int
	lies  bool // the worker sometimes sends invented or corrupt deliveries
	// faulty marks a machine that quickly produces only blank samples.
	faulty      bool
	maxUnitTime time.Duration // the longest time to generate a unit

	// on disk
	units []*pendingUnit
	// generated lists the units that it has generated, as material for lies.
	generated []loop.Unit

	// in memory
	node *node // the node that it is connected to
	// requestNumber numbers the requests, so that responses to earlier ones are ignored.
	requestNumber int
	session       string // empty without one
	// meters are the running totals of what this incarnation (one start of the process) has spent, by campaign. A
	// reading is a meter's value at some moment (C14).
	meters map[string]loop.Meter
}

// pendingUnit is a unit that has no verdict yet.
type pendingUnit struct {
	unit loop.Unit
	// staged is set once the bytes are staged; inProgress while this incarnation generates or delivers the unit.
	staged, inProgress bool
	// meter is the reading after the unit was made.
	meter *loop.Meter
}

// newWorker returns a worker with random properties and a crash handler, and schedules its start.
func newWorker(w *world, name string) *worker {
	k := &worker{
		actor:       actor{name: name},
		w:           w,
		slots:       1 + w.random.IntN(2),
		lies:        w.rates.lie > 0 && w.chance(0.5),
		maxUnitTime: w.between(200*time.Millisecond, 2*time.Second),
	}
	k.incarnation = 1
	k.meters = make(map[string]loop.Meter)
	k.crash = func() {
		if s := k.session; s != "" {
			// The node sees the connection break, at once or never.
			n := k.node
			w.send(&n.actor, "a connection breaks", func() { n.onDisconnect(s) })
		}

		k.session = ""
		w.books.crashed(k.readings())
		clear(k.meters)
		if w.injectFault(w.rates.wipeDisk) {
			w.note("the disk of %s is new", k.name)
			k.units = nil
		}
		w.restart(&k.actor, w.between(time.Second/10, 5*time.Second), k.start)
	}
	w.after(w.between(0, time.Second), &k.actor, "starts", k.start)
	return k
}

// start runs after each start of the process. The units on disk are resumed once a session is open.
func (k *worker) start() {
	k.node = pick(k.w, k.w.nodes)
	for _, pending := range k.units {
		pending.inProgress = false
	}
	k.connect()
}

// request sends a request to the node. If no response arrives before the timeout, the worker reconnects to a random
// node. serve runs on the node, and passes to respond the function that the worker runs when the response arrives.
func (k *worker) request(what string, timeout time.Duration, serve func(n *node, respond func(then func()))) {
	w := k.w
	n := k.node
	incarnation := k.incarnation
	k.requestNumber++
	call := k.requestNumber
	w.send(&n.actor, what+" of "+k.name, func() {
		serve(n, func(then func()) {
			w.send(&k.actor, "an answer to "+what, func() {
				if k.incarnation == incarnation && k.requestNumber == call {
					then()
				}
			})
		})
	})

	w.after(timeout, &k.actor, "has no answer to "+what, func() {
		if k.requestNumber == call {
			k.reconnect(nil)
		}
	})
}

// reconnect reconnects to the given node, or to a random one if to is nil.
func (k *worker) reconnect(to *node) {
	k.session = ""
	k.requestNumber++
	k.node = to
	if to == nil {
		k.node = pick(k.w, k.w.nodes)
	}
	k.w.after(k.w.between(10*time.Millisecond, time.Second), &k.actor, "connects", k.connect)
}

// connect opens a session with the leader and announces the worker's units (C9).
func (k *worker) connect() {
	if k.session != "" {
		return
	}

	hello := loop.Worker{
		Name:       k.name,
		Process:    k.process(),
		Slots:      k.slots,
		Type:       "gpu",
		Generators: []loop.Generator{generator},
	}

	for _, pending := range k.units {
		hello.Holds = append(hello.Holds, pending.unit)
	}

	k.request("hello", 2*time.Second, func(n *node, respond func(func())) {
		if !n.leads() {
			leader := k.w.leader
			respond(func() { k.reconnect(leader) })
			return
		}

		incarnation := k.incarnation
		var s *session
		s = n.term.join(hello, func(leases []loop.Lease) {
			k.w.send(&k.actor, "leases", func() {
				if k.incarnation == incarnation && k.session == s.id {
					for _, l := range leases {
						k.acceptLease(l.Unit)
					}
				}
			})
		})

		// With the new session, send the meters again, and resume the unacknowledged units.
		respond(func() {
			k.session = s.id
			k.sendMeters()
			for _, pending := range slices.Clone(k.units) {
				pending.inProgress = false
				k.resume(pending)
			}
			k.poll()
		})
	})
}

// onDisconnect handles a broken worker connection.
func (n *node) onDisconnect(session string) {
	if n.leads() {
		if s := n.term.session(session); s != nil {
			n.term.leave(s)
		}
	}
}

// closeSession tells a worker that its session is over.
func (w *world) closeSession(s *session) {
	for _, k := range w.workers {
		if k.name == s.worker {
			w.send(&k.actor, "the connection is closed", func() {
				if k.session == s.id {
					k.reconnect(nil)
				}
			})
		}
	}
}

// poll periodically reports the worker's free capacity, because the leases that the leader pushes may be lost.
func (k *worker) poll() {
	w := k.w
	session := k.session
	free := k.freeSlots()
	k.request("a request for leases", 20*time.Second, func(n *node, respond func(func())) {
		if !n.leads() || n.term.session(session) == nil {
			respond(func() { k.reconnect(w.leader) })
			return
		}

		n.term.callLeader(func(l *leader.Leader, _ *state.State, now time.Time) {
			l.RequestUnits(session, 0, now) // withdraw the earlier request
			if free > 0 {
				out, _ := l.RequestUnits(session, free, now)
				n.term.sendLeases(out)
			}
		})

		respond(func() {
			call := k.requestNumber
			w.after(8*time.Second, &k.actor, "asks for leases again", func() {
				if k.requestNumber == call && k.session == session {
					k.poll()
				}
			})
		})
	})
}

// freeSlots returns how many more units the worker accepts: one per idle slot, unless it has too many unacknowledged
// units.
func (k *worker) freeSlots() int {
	making := 0
	for _, pending := range k.units {
		if !pending.staged {
			making++
		}
	}
	const maxUnacknowledged = 6
	return max(0, min(k.slots-making, maxUnacknowledged-len(k.units)))
}

// acceptLease records a leased unit and starts it.
func (k *worker) acceptLease(u loop.Unit) {
	for _, pending := range k.units {
		if pending.unit == u {
			return
		}
	}

	pending := &pendingUnit{unit: u}
	k.units = append(k.units, pending)
	// A worker may return a unit without starting it. That fault shares its rate with crashes.
	if k.w.injectFault(k.w.rates.crash) {
		k.w.cover("a worker returns an unstarted unit", true)
		k.fail(pending, "")
		return
	}
	k.resume(pending)
}

// resume generates a unit or, if it is staged, delivers it.
func (k *worker) resume(pending *pendingUnit) {
	if pending.inProgress {
		return
	}

	pending.inProgress = true
	if pending.staged {
		k.deliver(pending)
		return
	}

	maxTime := k.maxUnitTime
	if k.faulty {
		maxTime /= 10
	}

	k.w.after(k.w.between(maxTime/4, maxTime), &k.actor, "has made a unit", func() {
		pending.meter = k.spend(pending.unit)
		for i := range pending.unit.Count {
			if k.w.crashesGenerator(pending.unit.Campaign, pending.unit.Name(i)) {
				k.sendMeters()
				k.fail(pending, "it dies")
				return
			}
		}

		pending.staged = true
		k.generated = append(k.generated, pending.unit)
		if k.w.injectFault(k.w.rates.loseStaging) {
			k.w.note("the staging of %s is lost", lazyUnitID(pending.unit))
			delete(k.w.lake.staged, stagingKey(k.name, pending.unit))
		} else {
			corrupt := k.lies && k.w.injectFault(k.w.rates.lie/4)
			k.w.stage(k.name, pending.unit, staging{corrupt: corrupt, blank: k.faulty})
		}

		if k.lies && k.w.injectFault(k.w.rates.lie) {
			k.lie()
		}
		k.deliver(pending)
	})
}

// sendMeters sends the worker's readings.
func (k *worker) sendMeters() {
	readings := k.readings()
	n := k.node
	k.w.send(&n.actor, "the meters of "+k.name, func() {
		if n.leads() {
			n.term.recordMeters(readings)
		}
	})
}

// fail reports that the generator crashed on a unit or, if problem is empty, that the worker returns it unstarted.
func (k *worker) fail(pending *pendingUnit, problem string) {
	session := k.session
	n := k.node
	k.w.send(&n.actor, "a failure of "+k.name, func() {
		if n.leads() {
			n.term.fail(session, pending.unit, problem)
		}
	})
	k.drop(pending)
}

// deliver delivers a staged unit, and retries until it gets a verdict.
func (k *worker) deliver(pending *pendingUnit) {
	w := k.w
	n := k.node
	session := k.session
	incarnation := k.incarnation
	if session == "" {
		pending.inProgress = false // retried in the next session
		return
	}

	// An attempt ends with its first response or with its timeout.
	attemptEnded := false
	retry := func() {
		w.after(w.between(time.Second/2, 2*time.Second), &k.actor, "delivers again", func() {
			if slices.Contains(k.units, pending) {
				k.deliver(pending)
			}
		})
	}
	w.send(&n.actor, "a delivery of "+k.name, func() {
		if !n.leads() {
			return // the connection is broken, as the worker will notice
		}

		n.term.deliver(session, k.delivery(pending.unit, pending.meter), func(standing loop.Standing, err error) {
			w.send(&k.actor, "a verdict", func() {
				if k.incarnation != incarnation || attemptEnded || !slices.Contains(k.units, pending) {
					return
				}

				attemptEnded = true
				switch {
				case errors.Is(err, errUnknown):
					retry()
				case err != nil:
					w.ledger.checkRejection(k, pending.unit)
					k.drop(pending)
				case standing.Again: // the staged bytes are gone; dropping the unit reopens its indices
					w.note("%s is told to drop %s", k.name, lazyUnitID(pending.unit))
					k.drop(pending)
				default:
					// standing counts the unit's samples by their status. Only fresh ones were counted by this delivery.
					if standing.Fresh > 0 {
						w.books.acknowledged(pending.meter)
					}
					w.ledger.acknowledged(k.name, pending.unit, standing)
					k.drop(pending)
				}
			})
		})
	})

	w.after(15*time.Second, &k.actor, "has no verdict", func() {
		if !attemptEnded && slices.Contains(k.units, pending) {
			attemptEnded = true
			retry()
		}
	})
}

// millisPerSample is the generation time per sample that workers report, in milliseconds.
const millisPerSample = 1000

// delivery returns the worker's description of a finished unit.
func (k *worker) delivery(u loop.Unit, reading *loop.Meter) loop.Delivery {
	return loop.Delivery{
		Worker:    k.name,
		Unit:      u,
		Generator: generator,
		Millis:    int64(u.Count) * millisPerSample,
		Meter:     reading,
	}
}

// drop forgets a unit, and asks for more work.
func (k *worker) drop(pending *pendingUnit) {
	k.units = slices.DeleteFunc(k.units, func(x *pendingUnit) bool { return x == pending })
	if k.session != "" {
		k.poll()
	}
}
