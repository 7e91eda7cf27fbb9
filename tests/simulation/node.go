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
	// errNotLeader means that the node is not the leader.
	errNotLeader = errors.New("not the leader")
)

// node is one replica. Raft is not simulated: all nodes apply the world's one log, each with its own lag.
type node struct {
	actor
	w      *world
	maxLag time.Duration // the usual longest delay before the node applies an entry, or updates its view

	// in memory
	state   *state.State
	applied int         // the number of log entries that state reflects
	busy    bool        // an entry is about to be applied
	batch   []*proposal // proposals waiting to be sent as one entry
	// awaitingApply are the proposals that await a response, by log index.
	awaitingApply map[int][]*proposal
	posts         []*post // posts waiting to be written as one part
	term          *term   // nil unless the node believes that it is the leader
	view          *view
	skew          time.Duration // the error of the node's wall clock

	// on disk
	snapshot      []byte
	snapshotIndex int // the number of entries that the snapshot covers
}

func newNode(w *world, name string) *node {
	n := &node{actor: actor{name: name}, w: w}
	n.incarnation = 1
	n.maxLag = w.between(0, 200*time.Millisecond)
	n.crash = func() {
		n.state = nil
		n.term = nil
		n.batch = nil
		n.posts = nil
		if w.leader == n {
			w.leader = nil
			w.after(w.between(time.Second/2, 3*time.Second), nil, "an election", w.elect)
		}
		w.restart(&n.actor, w.between(time.Second/10, 10*time.Second), n.start)
	}

	n.view = newView()
	n.start()
	return n
}

// start starts the node from the snapshot on its disk, if there is one.
func (n *node) start() {
	w := n.w
	n.awaitingApply = make(map[int][]*proposal)
	n.busy = false

	if n.snapshot == nil {
		n.state = state.New("simulated")
		n.applied = 0
	} else {
		n.restore(n.snapshot, n.snapshotIndex)
	}

	if w.chance(0.3) {
		n.view = newView() // the view's directory is lost, so it is rebuilt
	}
	n.view.busy = false
	n.scheduleApply()
	n.updateView()
}

// restore replaces the node's state with a snapshot that covers the first applied entries.
func (n *node) restore(snapshot []byte, applied int) {
	restored, err := state.Restore(bytes.NewReader(snapshot))
	if err != nil {
		violation("%s cannot restore its snapshot: %v", n.name, err)
	}
	n.state = restored
	n.applied = applied
	n.w.note("%s is restored, as after %d entries", n.name, applied)
	n.w.cover("a snapshot is restored", true)
	n.w.ledger.checkDerivedState(n)
}

// scheduleApply schedules the node to apply new entries.
func (n *node) scheduleApply() {
	if n.busy || n.down || n.applied >= len(n.w.log.entries) {
		return
	}

	n.busy = true
	d := n.w.between(0, n.maxLag)
	if n.w.leader == n {
		d = n.w.between(0, time.Millisecond)
	}
	if n.w.injectFault(n.w.rates.stall) {
		d += n.w.between(0, 10*time.Second)
	}
	n.w.after(d, &n.actor, "applies", n.apply)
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

	w.ledger.afterApply(n)
	if group := n.awaitingApply[index]; group != nil {
		delete(n.awaitingApply, index)
		for i, p := range group {
			p.resolve(events[i], nil)
		}
	}

	if n.down { // it crashed while responding
		return
	}
	n.notifyTerm(&entry, events)
	n.maybeSnapshot()
	n.updateView()
	n.scheduleApply()
}

// maybeSnapshot occasionally takes a snapshot and writes it in the background, or installs a peer's snapshot.
func (n *node) maybeSnapshot() {
	w := n.w
	if w.chance(w.rates.snapshot) {
		frozen := n.state.Snapshot()
		applied := n.applied
		w.after(w.between(0, 2*time.Second), &n.actor, "writes a snapshot", func() {
			var b bytes.Buffer
			if err := frozen.Encode(&b); err != nil {
				violation("node %s cannot write its snapshot: %v", n.name, err)
			}
			n.snapshot = b.Bytes()
			n.snapshotIndex = applied
		})
	}

	from := pick(w, w.nodes)
	if n.term == nil && from.snapshotIndex > n.applied && w.injectFault(w.rates.installSnapshot) {
		n.snapshot = from.snapshot
		n.snapshotIndex = from.snapshotIndex
		n.restore(n.snapshot, n.snapshotIndex)
		w.cover("a peer's snapshot is installed", true)
	}
}

// notifyTerm passes an applied entry to the node's term, or begins the term once all entries from before the election
// are applied.
func (n *node) notifyTerm(entry *state.Entry, events []state.Event) {
	t := n.term
	switch {
	case t == nil:
	case t.leader != nil: // the term has begun
		t.onEntry(entry, events)
	case n.applied >= t.barrier:
		t.begin()
	}
}

// elect makes another node the leader. The old leader finds out later, or never.
func (w *world) elect() {
	var candidates []*node
	for _, n := range w.nodes {
		if !n.down && n.pausedUntil <= w.now && n != w.leader {
			candidates = append(candidates, n)
		}
	}

	if len(candidates) == 0 {
		if w.leader == nil {
			w.after(time.Second, nil, "an election", w.elect)
		}
		return
	}

	old := w.leader
	n := pick(w, candidates)
	w.terms++
	w.leader = n
	n.awaitingApply = make(map[int][]*proposal)
	n.term = newTerm(n, w.terms)
	w.note("%s is elected, for term %d", n.name, w.terms)
	if old != nil && old.term != nil {
		t := old.term
		w.after(w.between(0, 3*time.Second), &old.actor, "is deposed", t.end)
	}
	if n.applied >= n.term.barrier {
		n.term.begin()
	}

	termNumber := w.terms

	// While the term lasts, occasionally pause the leader or force another election.
	var checkLeader func()
	checkLeader = func() {
		if w.terms != termNumber || w.leader != n {
			return
		}

		switch {
		case n.pausedUntil > w.now && w.chance(0.5), w.injectFault(w.rates.elect):
			// A paused leader is replaced with probability one half, and any leader by an injected fault.
			w.elect()
			if w.terms != termNumber { // otherwise there was no candidate
				return
			}
		case w.injectFault(w.rates.pause):
			n.pausedUntil = w.now + w.between(time.Second/10, 30*time.Second)
			w.note("%s is paused", n.name)
		}
		w.after(w.between(time.Second/2, 5*time.Second), nil, "a check on the leader", checkLeader)
	}
	w.after(time.Second, nil, "a check on the leader", checkLeader)
}
