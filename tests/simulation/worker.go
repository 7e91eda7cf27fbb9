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
	party
	w     *world
	slots int
	lies  bool
	// faulty marks a machine that quickly produces only blank samples.
	faulty bool
	pace   time.Duration

	// on disk
	holds []*hold
	// made lists the units that it has generated, as material for lies.
	made []loop.Unit

	// in memory
	node *node // the node that it is connected to
	// call numbers the requests, so that responses to earlier ones are ignored.
	call    int
	session string                // empty without one
	meters  map[string]loop.Meter // by campaign
}

// hold is a unit that has no verdict yet.
type hold struct {
	unit loop.Unit
	// staged is set once the bytes are staged; underway while this incarnation generates or delivers the unit.
	staged, underway bool
	// meter is the reading after the unit was made.
	meter *loop.Meter
}

func newWorker(w *world, name string) *worker {
	k := &worker{
		party: party{name: name},
		w:     w,
		slots: 1 + w.random.IntN(2),
		lies:  w.odds.lie > 0 && w.chance(0.5),
		pace:  w.between(200*time.Millisecond, 2*time.Second),
	}
	k.life = 1
	k.meters = make(map[string]loop.Meter)
	k.crash = func() {
		if s := k.session; s != "" {
			// The node sees the connection break, at once or never.
			n := k.node
			w.send(&n.party, "a connection breaks", func() { n.dropped(s) })
		}

		k.session = ""
		w.books.crashed(k.readings())
		clear(k.meters)
		if w.happens(w.odds.wiped) {
			w.note("the disk of %s is new", k.name)
			k.holds = nil
		}
		w.restart(&k.party, w.between(time.Second/10, 5*time.Second), k.start)
	}
	w.after(w.between(0, time.Second), &k.party, "starts", k.start)
	return k
}

func (k *worker) start() {
	k.node = pick(k.w, k.w.nodes)
	for _, h := range k.holds {
		h.underway = false
	}
	k.connect()
}

// ask sends a request to the node. If no response arrives before the timeout, the worker reconnects to a random node.
func (k *worker) ask(what string, timeout time.Duration, do func(n *node, answer func(then func()))) {
	w := k.w
	n := k.node
	life := k.life
	k.call++
	call := k.call
	w.send(&n.party, what+" of "+k.name, func() {
		do(n, func(then func()) {
			w.send(&k.party, "an answer to "+what, func() {
				if k.life == life && k.call == call {
					then()
				}
			})
		})
	})

	w.after(timeout, &k.party, "has no answer to "+what, func() {
		if k.call == call {
			k.elsewhere(nil)
		}
	})
}

// elsewhere reconnects to the given node, or to a random one if to is nil.
func (k *worker) elsewhere(to *node) {
	k.session = ""
	k.call++
	k.node = to
	if to == nil {
		k.node = pick(k.w, k.w.nodes)
	}
	k.w.after(k.w.between(10*time.Millisecond, time.Second), &k.party, "connects", k.connect)
}

// connect opens a session with the leader and announces the worker's units (C9).
func (k *worker) connect() {
	if k.session != "" {
		return
	}

	me := loop.Worker{
		Name:       k.name,
		Process:    k.process(),
		Metered:    true,
		Slots:      k.slots,
		Type:       "gpu",
		Generators: []loop.Generator{generator},
	}

	for _, h := range k.holds {
		me.Holds = append(me.Holds, h.unit)
	}

	k.ask("hello", 2*time.Second, func(n *node, answer func(func())) {
		if !n.leads() {
			leader := k.w.leader
			answer(func() { k.elsewhere(leader) })
			return
		}

		life := k.life
		var s *session
		s = n.term.join(me, func(leases []loop.Lease) {
			k.w.send(&k.party, "leases", func() {
				if k.life == life && k.session == s.id {
					for _, l := range leases {
						k.take(l.Unit)
					}
				}
			})
		})

		answer(func() {
			k.session = s.id
			k.tell()
			for _, h := range slices.Clone(k.holds) {
				h.underway = false
				k.goOn(h)
			}
			k.poll()
		})
	})
}

// dropped handles a broken worker connection.
func (n *node) dropped(session string) {
	if n.leads() {
		if s := n.term.session(session); s != nil {
			n.term.leave(s)
		}
	}
}

// hangUp tells a worker that its session is over.
func (w *world) hangUp(s *session) {
	for _, k := range w.workers {
		if k.name == s.worker {
			w.send(&k.party, "the connection is closed", func() {
				if k.session == s.id {
					k.elsewhere(nil)
				}
			})
		}
	}
}

// poll periodically reports the worker's free capacity, because the leases that the leader pushes may be lost.
func (k *worker) poll() {
	w := k.w
	session := k.session
	free := k.room()
	k.ask("a request for leases", 20*time.Second, func(n *node, answer func(func())) {
		if !n.leads() || n.term.session(session) == nil {
			answer(func() { k.elsewhere(w.leader) })
			return
		}

		n.term.ask(func(l *leader.Leader, _ *state.State, now time.Time) {
			l.RequestUnits(session, 0, now) // withdraw the earlier request
			if free > 0 {
				out, _ := l.RequestUnits(session, free, now)
				n.term.hand(out)
			}
		})

		answer(func() {
			call := k.call
			w.after(8*time.Second, &k.party, "asks for leases again", func() {
				if k.call == call && k.session == session {
					k.poll()
				}
			})
		})
	})
}

// room returns how many more units the worker accepts: one per idle slot, unless it has too many unacknowledged units.
func (k *worker) room() int {
	making := 0
	for _, h := range k.holds {
		if !h.staged {
			making++
		}
	}
	return max(0, min(k.slots-making, 6-len(k.holds)))
}

// take records a leased unit and starts it.
func (k *worker) take(u loop.Unit) {
	for _, h := range k.holds {
		if h.unit == u {
			return
		}
	}

	h := &hold{unit: u}
	k.holds = append(k.holds, h)
	if k.w.happens(k.w.odds.crash) {
		k.w.meet("a worker returns an unstarted unit", true)
		k.fail(h, "")
		return
	}
	k.goOn(h)
}

// goOn generates a unit or, if it is staged, delivers it.
func (k *worker) goOn(h *hold) {
	if h.underway {
		return
	}

	h.underway = true
	if h.staged {
		k.deliver(h)
		return
	}

	pace := k.pace
	if k.faulty {
		pace /= 10
	}

	k.w.after(k.w.between(pace/4, pace), &k.party, "has made a unit", func() {
		h.meter = k.spend(h.unit)
		for i := range h.unit.Count {
			if k.w.kills(h.unit.Campaign, h.unit.Name(i)) {
				k.tell()
				k.fail(h, "it dies")
				return
			}
		}

		h.staged = true
		k.made = append(k.made, h.unit)
		if k.w.happens(k.w.odds.mislaid) {
			k.w.note("the staging of %s is lost", idOf(h.unit))
			delete(k.w.lake.staged, stagingOf(k.name, h.unit))
		} else {
			k.w.stage(k.name, h.unit, staging{false: k.lies && k.w.happens(k.w.odds.lie/4), blank: k.faulty})
		}

		if k.lies && k.w.happens(k.w.odds.lie) {
			k.lie()
		}
		k.deliver(h)
	})
}

// tell sends the worker's readings.
func (k *worker) tell() {
	readings := k.readings()
	n := k.node
	k.w.send(&n.party, "the meters of "+k.name, func() {
		if n.leads() {
			n.term.read(readings)
		}
	})
}

// fail reports that the generator crashed on a unit or, if problem is empty, that the worker returns it unstarted.
func (k *worker) fail(h *hold, problem string) {
	session := k.session
	n := k.node
	k.w.send(&n.party, "a failure of "+k.name, func() {
		if n.leads() {
			n.term.fail(session, h.unit, problem)
		}
	})
	k.drop(h)
}

// deliver delivers a staged unit, and retries until it gets a verdict.
func (k *worker) deliver(h *hold) {
	w := k.w
	n := k.node
	session := k.session
	life := k.life
	if session == "" {
		h.underway = false // retried in the next session
		return
	}

	heard := false
	retry := func() {
		w.after(w.between(time.Second/2, 2*time.Second), &k.party, "delivers again", func() {
			if slices.Contains(k.holds, h) {
				k.deliver(h)
			}
		})
	}
	w.send(&n.party, "a delivery of "+k.name, func() {
		if !n.leads() {
			return // the connection is broken, as the worker will notice
		}

		n.term.deliver(session, k.delivery(h.unit, h.meter), func(standing loop.Standing, err error) {
			w.send(&k.party, "a verdict", func() {
				if k.life != life || heard || !slices.Contains(k.holds, h) {
					return
				}

				heard = true
				switch {
				case errors.Is(err, errUnknown):
					retry()
				case err != nil:
					w.ledger.refused(k, h.unit)
					k.drop(h)
				case standing.Again:
					w.note("%s is told to drop %s", k.name, idOf(h.unit))
					k.drop(h)
				default:
					if standing.Fresh > 0 {
						w.books.acknowledged(h.meter)
					}
					w.ledger.acknowledged(k.name, h.unit, standing)
					k.drop(h)
				}
			})
		})
	})

	w.after(15*time.Second, &k.party, "has no verdict", func() {
		if !heard && slices.Contains(k.holds, h) {
			heard = true
			retry()
		}
	})
}

// each is the generation time per sample that workers report, in milliseconds.
const each = 1000

// delivery returns the worker's description of a finished unit.
func (k *worker) delivery(u loop.Unit, reading *loop.Meter) loop.Delivery {
	d := loop.Delivery{
		Worker:    k.name,
		Unit:      u,
		Generator: generator,
		Millis:    int64(u.Count) * each,
		Meter:     reading,
	}
	if reading.Usage != nil {
		d.Usage = loop.Usage{"tokens": uint64(u.Count) * tokensEach}
	}
	return d
}

func (k *worker) drop(h *hold) {
	k.holds = slices.DeleteFunc(k.holds, func(x *hold) bool { return x == h })
	if k.session != "" {
		k.poll()
	}
}
