package simulation

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime/debug"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// log is the committed log. It never loses an entry.
type log struct {
	entries [][]byte
	// events are the reference state's results per entry, and digests its periodic state digests.
	events  [][]state.Event
	digests map[int]loop.Digest
}

// digestEvery is how many entries lie between comparisons of whole states.
const digestEvery = 12

// commitEntry commits an entry and notifies the ledger and the nodes.
func (w *world) commitEntry(encoded []byte) (index int) {
	index = len(w.log.entries)
	w.log.entries = append(w.log.entries, encoded)
	entry := decode(encoded)
	events := w.reference.Apply(entry)
	w.log.events = append(w.log.events, events)

	if index%digestEvery == 0 {
		if w.log.digests == nil {
			w.log.digests = make(map[int]loop.Digest)
		}
		w.log.digests[index] = w.reference.Digest()
	}

	for i := range events {
		if r, ok := events[i].(state.Refused); ok {
			w.cover("a command is refused as "+r.Reason.String(), true)
		}
		w.note("entry %d: %s", index, appliedCommand{&entry.Commands[i], events[i]})
	}

	w.ledger.checkEntry(&entry, events)
	for _, n := range w.nodes {
		n.scheduleApply()
	}
	return index
}

func encode(e state.Entry) []byte {
	encoded, err := e.Encode()
	if err != nil {
		violation("an entry cannot be encoded: %v", err)
	}
	return encoded
}

func decode(encoded []byte) state.Entry {
	e, err := state.DecodeEntry(encoded)
	if err != nil {
		violation("an entry cannot be read back: %v", err)
	}
	return e
}

// proposal is a command on its way into the log.
type proposal struct {
	command state.Command
	// callback receives Apply's event, or errUnknown after a timeout (C10).
	callback func(state.Event, error)
	resolved bool
}

// resolve passes the first result to the proposer, and ignores later ones.
func (p *proposal) resolve(e state.Event, err error) {
	if !p.resolved {
		p.resolved = true
		p.callback(e, err)
	}
}

const proposeTimeout = 5 * time.Second

// propose queues a command for the log, batched with the node's other proposals.
func (n *node) propose(c state.Command, answer func(state.Event, error)) {
	if refused := n.state.CheckVersion(&c); refused != nil { // as package replica does (C25)
		answer(nil, refused.Err)
		return
	}
	p := &proposal{command: c, callback: answer}
	n.batch = append(n.batch, p)
	n.w.after(proposeTimeout, &n.actor, "gives up on a proposal", func() { p.resolve(nil, errUnknown) })
	if len(n.batch) == 1 { // the first proposal of a batch schedules its flush
		n.w.after(n.w.between(0, 2*time.Millisecond), &n.actor, "proposes", n.flush)
	}
}

// flush sends the batch as one entry. The entry is lost if the node is no longer the leader.
func (n *node) flush() {
	w := n.w
	group := n.batch
	n.batch = nil
	e := state.Entry{At: n.clock()}
	for _, p := range group {
		e.Commands = append(e.Commands, p.command)
	}

	if w.leader != n || w.injectFault(w.rates.loseEntry) {
		w.note("the entry is lost")
		return
	}

	encoded := encode(e)
	copies := 1
	if w.injectFault(w.rates.duplicateEntry) {
		copies = 2
	}

	for range copies {
		d := w.between(200*time.Microsecond, 4*time.Millisecond)
		if w.injectFault(w.rates.delayEntry) {
			d = w.between(d, 30*time.Second)
		}

		// Once sent, the entry is committed even if the node crashes, but then no proposer gets a result.
		incarnation := n.incarnation // changes with every restart
		w.after(d, nil, "enters the log", func() {
			index := w.commitEntry(encoded)
			w.cover("an entry is committed after its proposal timed out", group[0].resolved)
			if n.incarnation == incarnation && !w.injectFault(w.rates.loseResult) {
				n.awaitingApply[index] = group
			}
		})
	}
}

// clock returns the node's wall-clock time in microseconds.
func (n *node) clock() int64 {
	if n.w.injectFault(n.w.rates.clockJump) {
		n.skew = n.w.between(-time.Hour, time.Hour)
	}
	return startTime.Add(n.w.now + n.skew).UnixMicro()
}

// appliedCommand formats a command and its event for the trace.
type appliedCommand struct {
	command *state.Command
	event   state.Event
}

func (s appliedCommand) String() string {
	text := ""

	// A command is a struct of pointers, one of which is set. Commands with packs are too long to print whole.
	v := reflect.ValueOf(s.command).Elem()
	for i := range v.NumField() {
		if f := v.Field(i); !f.IsNil() {
			text += v.Type().Field(i).Name
			if !f.Elem().FieldByName("Packs").IsValid() {
				text += fmt.Sprintf(" %+v", f.Elem())
			}
		}
	}

	if c := s.command.Commit; c != nil {
		for _, d := range c.Deliveries {
			text += " " + d.Unit.ID() + " of " + d.Worker
		}
		text += fmt.Sprintf(" %v", c.Extensions)
	}

	if len(text) > 400 {
		text = text[:400] + "…"
	}
	if r, ok := s.event.(state.Refused); ok {
		return text + ": refused: " + r.Error()
	}
	return fmt.Sprintf("%s: %T%+v", text, s.event, s.event)
}

// stack returns the current stack trace, from the panic onwards.
func stack() string {
	s := debug.Stack()
	if at := bytes.Index(s, []byte("panic(")); at >= 0 {
		s = s[at:]
	}
	return string(s)
}
