package simulation

import (
	"container/heap"
	"fmt"
	"strings"
	"time"
)

// actor is a simulated process that can crash, pause and restart: a node, a worker or a client.
type actor struct {
	name string
	// incarnation counts the starts of the process. Events scheduled in an earlier incarnation are dropped.
	incarnation int
	down        bool
	// pausedUntil is the time until which the process handles no events.
	pausedUntil time.Duration
	// crash is the process's crash handler; nil if it never crashes.
	crash func()
}

// event is an action scheduled for an actor, or for the world if to is nil.
type event struct {
	at    time.Duration
	order uint64 // breaks ties in the order of scheduling
	to    *actor
	// incarnation is the incarnation in which the event is valid; 0 means any.
	incarnation int
	what        string
	do          func()
}

// eventHeap is the queue of events, earliest first.
type eventHeap []*event

func (h eventHeap) Len() int { return len(h) }
func (h eventHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || (h[i].at == h[j].at && h[i].order < h[j].order)
}
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(x any)   { *h = append(*h, x.(*event)) }
func (h *eventHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}

// push queues an event, after all others of the same time.
func (w *world) push(e *event) {
	w.order++
	e.order = w.order
	heap.Push(&w.events, e)
}

// after schedules an action for an actor, or for the world if p is nil. A crash cancels it.
func (w *world) after(d time.Duration, p *actor, what string, do func()) {
	incarnation := 0
	if p != nil {
		incarnation = p.incarnation
	}

	w.push(&event{
		at:          w.now + d,
		to:          p,
		incarnation: incarnation,
		what:        what,
		do:          do,
	})
}

// send delivers a message to any incarnation of an actor. The message may be dropped, delayed or duplicated.
func (w *world) send(to *actor, what string, do func()) {
	copies := 1
	switch {
	case w.injectFault(w.rates.drop):
		w.note("%s to %s is lost", what, to.name)
		copies = 0
	case w.injectFault(w.rates.duplicate):
		copies = 2
	}

	for range copies {
		d := w.between(200*time.Microsecond, 5*time.Millisecond)
		if w.injectFault(w.rates.delay) {
			d = w.between(d, 20*time.Second)
		}
		w.push(&event{at: w.now + d, to: to, what: what, do: do})
	}
}

// step runs the next event and reports whether there was one.
func (w *world) step() bool {
	if len(w.events) == 0 {
		return false
	}

	e := heap.Pop(&w.events).(*event)
	w.now = max(w.now, e.at)
	p := e.to
	if p == nil {
		w.beginStep("", e.what)
		e.do()
		return true
	}

	if p.down || (e.incarnation != 0 && e.incarnation != p.incarnation) {
		return true
	}

	// A paused process handles the event when it resumes.
	if p.pausedUntil > w.now {
		e.at = p.pausedUntil + w.between(0, 10*time.Millisecond)
		w.push(e)
		return true
	}

	// The process may crash just before or just after any event.
	w.beginStep(p.name, e.what)
	if p.crash != nil && w.injectFault(w.rates.crash) {
		w.crashActor(p, "before it")
		return true
	}

	e.do()
	if p.crash != nil && !p.down && w.injectFault(w.rates.crash) {
		w.crashActor(p, "after it")
	}
	return true
}

// crashActor crashes an actor.
func (w *world) crashActor(p *actor, when string) {
	w.note("%s crashes %s", p.name, when)
	w.faults++
	p.incarnation++
	p.down = true
	p.pausedUntil = 0
	p.crash()
}

// restart restarts a crashed actor after d. The event is the world's, because those of a crashed actor are dropped.
func (w *world) restart(p *actor, d time.Duration, start func()) {
	incarnation := p.incarnation
	w.push(&event{
		at:   w.now + d,
		what: "starts again",
		do: func() {
			if p.down && p.incarnation == incarnation {
				w.current.who = p.name
				p.down = false
				start()
			}
		},
	})
}

// traceLength is the number of steps kept for a failure report.
const traceLength = 40

// step is one trace entry with its notes.
type step struct {
	n     int
	at    time.Duration
	who   string
	what  string
	notes []note
}

type note struct {
	format string
	args   []any
}

// beginStep begins a step of the trace.
func (w *world) beginStep(who, what string) {
	w.steps++
	s := &w.trace[w.steps%traceLength] // a ring buffer
	*s = step{
		n:     w.steps,
		at:    w.now,
		who:   who,
		what:  what,
		notes: s.notes[:0],
	}
	w.current = s
}

// note adds a note to the current step. It is formatted lazily, so values that args point to must not change.
func (w *world) note(format string, args ...any) {
	w.current.notes = append(w.current.notes, note{format, args})
}

// traceText formats the trace, oldest step first.
func (w *world) traceText() string {
	var b strings.Builder
	for i := range traceLength {
		s := &w.trace[(w.steps+1+i)%traceLength]
		if s.n == 0 {
			continue
		}
		fmt.Fprintf(&b, "%6d %12v  %-8s %s\n", s.n, s.at.Round(time.Microsecond), s.who, s.what)
		for _, n := range s.notes {
			fmt.Fprintf(&b, "%29s%s\n", "", fmt.Sprintf(n.format, n.args...))
		}
	}
	return b.String()
}
