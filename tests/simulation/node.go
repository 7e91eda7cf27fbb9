package simulation

import (
	"bytes"
	"errors"
	"reflect"
	"time"

	"hone/coordinator/state"
)

var (
	// errUnknown means that the result is unknown and the caller must retry (C10).
	errUnknown = errors.New("unknown")
	// errElsewhere means that the node is not the leader.
	errElsewhere = errors.New("not the leader")
)

// node is one replica.
type node struct {
	party
	w    *world
	pace time.Duration

	// in memory
	state   *state.State
	applied int
	busy    bool // an entry is about to be applied
	group   []*proposal
	// flights are the proposals that await a response, by log index.
	flights map[int][]*proposal
	posts   []*post // posts waiting to be written as one part
	term    *term   // nil unless the node believes that it is the leader
	view    *view
	skew    time.Duration

	// on disk
	saved   []byte
	savedAt int
}

func newNode(w *world, name string) *node {
	n := &node{party: party{name: name}, w: w}
	n.life = 1
	n.pace = w.between(0, 200*time.Millisecond)
	n.crash = func() {
		n.state = nil
		n.term = nil
		n.group = nil
		n.posts = nil
		if w.leader == n {
			w.leader = nil
			w.after(w.between(time.Second/2, 3*time.Second), nil, "an election", w.elect)
		}
		w.restart(&n.party, w.between(time.Second/10, 10*time.Second), n.start)
	}

	n.view = newView()
	n.start()
	return n
}

// start starts the node from the snapshot on its disk, if there is one.
func (n *node) start() {
	w := n.w
	n.flights = make(map[int][]*proposal)
	n.busy = false

	if n.saved == nil {
		n.state = state.New("simulated")
		n.applied = 0
	} else {
		n.restore(n.saved, n.savedAt)
	}

	if w.chance(0.3) {
		n.view = newView() // the view's directory is lost, so it is rebuilt
	}
	n.view.busy = false
	n.learn()
	n.tail()
}

func (n *node) restore(snapshot []byte, applied int) {
	restored, err := state.Restore(bytes.NewReader(snapshot))
	if err != nil {
		violation("%s cannot restore its snapshot: %v", n.name, err)
	}
	n.state = restored
	n.applied = applied
	n.w.note("%s is restored, as after %d entries", n.name, applied)
	n.w.meet("a snapshot is restored", true)
	n.w.ledger.restored(n)
}

// learn schedules the node to apply new entries.
func (n *node) learn() {
	if n.busy || n.down || n.applied >= len(n.w.log.entries) {
		return
	}

	n.busy = true
	d := n.w.between(0, n.pace)
	if n.w.leader == n {
		d = n.w.between(0, time.Millisecond)
	}
	if n.w.happens(n.w.odds.stall) {
		d += n.w.between(0, 10*time.Second)
	}
	n.w.after(d, &n.party, "applies", n.apply)
}

// apply applies the next entry and responds to its proposers.
func (n *node) apply() {
	w := n.w
	n.busy = false
	if n.applied >= len(w.log.entries) {
		return // an installed snapshot already covers it
	}

	index := n.applied
	entry := decode(w.log.entries[index])
	events := n.state.Apply(entry)
	n.applied++
	if !reflect.DeepEqual(events, w.log.events[index]) {
		violation("I6: node %s answers entry %d with %+v, the others with %+v",
			n.name, index, events, w.log.events[index])
	}
	if want, ok := w.log.digests[index]; ok && n.state.Digest() != want {
		violation("I6: after entry %d node %s has diverged from the others", index, n.name)
	}

	w.ledger.applied(n)
	if group := n.flights[index]; group != nil {
		delete(n.flights, index)
		for i, p := range group {
			p.hear(events[i], nil)
		}
	}

	if n.down {
		return
	}
	n.lead(&entry, events)
	n.keep()
	n.tail()
	n.learn()
}

// keep occasionally takes a snapshot and writes it in the background, or installs a peer's snapshot.
func (n *node) keep() {
	w := n.w
	if w.chance(w.odds.snapshot) {
		frozen := n.state.Snapshot()
		applied := n.applied
		w.after(w.between(0, 2*time.Second), &n.party, "writes a snapshot", func() {
			var b bytes.Buffer
			if err := frozen.Encode(&b); err != nil {
				violation("node %s cannot write its snapshot: %v", n.name, err)
			}
			n.saved = b.Bytes()
			n.savedAt = applied
		})
	}

	from := pick(w, w.nodes)
	if n.term == nil && from.savedAt > n.applied && w.happens(w.odds.install) {
		n.saved = from.saved
		n.savedAt = from.savedAt
		n.restore(n.saved, n.savedAt)
		w.meet("a peer's snapshot is installed", true)
	}
}

// lead passes an applied entry to the node's term, or begins the term once all entries from before the election are
// applied.
func (n *node) lead(entry *state.Entry, events []state.Event) {
	t := n.term
	switch {
	case t == nil:
	case t.leader != nil:
		t.watch(entry, events)
	case n.applied >= t.barrier:
		t.begin()
	}
}

// elect makes another node the leader. The old leader finds out later, or never.
func (w *world) elect() {
	var able []*node
	for _, n := range w.nodes {
		if !n.down && n.paused <= w.now && n != w.leader {
			able = append(able, n)
		}
	}

	if len(able) == 0 {
		if w.leader == nil {
			w.after(time.Second, nil, "an election", w.elect)
		}
		return
	}

	old := w.leader
	n := pick(w, able)
	w.terms++
	w.leader = n
	n.flights = make(map[int][]*proposal)
	n.term = newTerm(n, w.terms)
	w.note("%s is elected, for term %d", n.name, w.terms)
	if old != nil && old.term != nil {
		t := old.term
		w.after(w.between(0, 3*time.Second), &old.party, "is deposed", t.end)
	}
	if n.applied >= n.term.barrier {
		n.term.begin()
	}

	number := w.terms
	var watch func()
	watch = func() {
		if w.terms != number || w.leader != n {
			return
		}

		switch {
		case n.paused > w.now && w.chance(0.5), w.happens(w.odds.elect):
			w.elect()
			if w.terms != number {
				return
			}
		case w.happens(w.odds.pause):
			n.paused = w.now + w.between(time.Second/10, 30*time.Second)
			w.note("%s is paused", n.name)
		}
		w.after(w.between(time.Second/2, 5*time.Second), nil, "a check on the leader", watch)
	}
	w.after(time.Second, nil, "a check on the leader", watch)
}
