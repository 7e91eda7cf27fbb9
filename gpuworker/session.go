package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"hone/gpuworker/wire"
	"hone/internal/lists"
	"hone/loop"
)

// maxJudging limits how many of a worker's units are being judged. Beyond it the hub applies backpressure by
// responding "later".
const maxJudging = 2 * wire.MaxSlots

// session is one worker's connection as the hub sees it.
type session struct {
	hub      *Hub
	socket   *socket
	remote   string
	instance string
	worker   loop.Worker
	id       string          // assigned by the dispatcher
	term     context.Context // the term of admission; guarded by the hub's lock
	// left is closed when the connection has ended and the dispatcher has been told, or will learn it from the
	// next Join. inherits is the ID of the replaced dispatcher session, which has yet to end.
	left     chan struct{}
	inherits string

	// feeding serialises the sending of leases; told holds the rounds whose definitions were sent.
	feeding sync.Mutex
	told    recent[struct{}]

	mu      sync.Mutex
	free    int // unused credits
	judging int
	// authorising counts the unanswered requests for upload targets.
	authorising int
	// mine counts each unit's unanswered leases on this connection, including its announcement in the hello; nil
	// if there are none.
	mine map[loop.Unit]int
}

// open admits or rejects the worker, and returns. One goroutine then reads from an admitted connection.
func (s *session) open(request context.Context) {
	if !s.hub.enter(s) {
		s.socket.post(wire.Frame{Error: &wire.Fault{Problem: "no room for a worker now"}})
		s.socket.end(ErrStopping)
		return
	}
	if err := s.greet(request); err != nil {
		final := isRefusal(err)
		s.log().Warn("refused a worker", "error", err)
		s.socket.post(wire.Frame{Error: wire.FaultOf(err, final)})
		s.socket.end(err)
		s.close()
		return
	}
	s.log().Info("worker connected", "slots", s.worker.Slots, "type", s.worker.Type, "holds", len(s.worker.Holds))
	go s.listen()
}

// log returns a logger for the connection. It is built on demand, because most connections rarely log.
func (s *session) log() *slog.Logger {
	return s.hub.o.Logger.With("remote", s.remote, "worker", wire.Clip(s.worker.Name))
}

// leave closes the connection with a cause, and tells the dispatcher.
func (s *session) leave(err error) {
	if isRefusal(err) {
		s.socket.post(wire.Frame{Error: wire.FaultOf(err, false)})
	}
	s.socket.end(err)
	cause := context.Cause(s.socket.ctx) // the first reason, if there were two
	if !errors.Is(cause, errReplaced) {
		s.hub.o.Dispatcher.Leave(s.id, cause)
	}
	s.hub.dismiss(s)
	s.log().Info("worker gone", "cause", cause) // log first: nothing waits for a closed session
	s.close()
}

// close waits until the connection is closed and released. Only deliveries being judged outlive it.
func (s *session) close() {
	close(s.left)
	<-s.socket.closed
	s.hub.leave(s)
}

// isRefusal reports whether err is a permanent rejection of what the peer sent. An unknown outcome (C10) never
// is, even if it also wraps a *loop.Error.
func isRefusal(err error) bool {
	_, refusal := errors.AsType[*loop.Error](err)
	return refusal && !errors.Is(err, loop.ErrUnavailable)
}

// greet reads the hello and has the dispatcher admit the worker.
func (s *session) greet(request context.Context) error {
	f, err := s.socket.read(wire.MaxHello)
	if err != nil {
		return err
	}
	if f.Hello == nil {
		return &loop.Error{Problem: "the first frame is not a hello"}
	}
	if s.worker, err = f.Hello.Parse(); err != nil {
		return err
	}
	if names := s.hub.o.Names; names != nil {
		if err := names.Authorise(request, s.worker.Name); err != nil {
			return err
		}
	}
	s.instance = f.Hello.Instance
	if err := s.hub.admit(s.hub.feed, s); err != nil {
		return err
	}
	var term context.Context
	if s.id, term, err = s.hub.o.Dispatcher.Join(s.hub.feed, s.worker, s.lease); err != nil {
		if s.inherits != "" {
			s.hub.o.Dispatcher.Leave(s.inherits, errReplaced)
		}
		s.hub.dismiss(s)
		return fmt.Errorf("join: %w", err)
	}
	for _, u := range s.worker.Holds {
		s.lend(u)
	}
	s.hub.until(s, term)
	_, listens := s.hub.o.Dispatcher.(CardWatcher)
	_, metered := s.hub.o.Receiver.(meterReader)
	s.socket.post(wire.Frame{Welcome: &wire.Greeting{Small: s.hub.o.Small, Cluster: s.hub.o.Cluster, Cards: listens, Errors: true, Waiting: true, Metered: metered, Direct: s.hub.o.Uploads != nil}})
	return nil
}

// listen reads and handles frames.
func (s *session) listen() {
	for {
		err := s.socket.await()
		if err == nil {
			err = s.next()
		}
		if err != nil {
			s.leave(err)
			return
		}
		if s.isIdle() {
			go s.listen() // switch to a fresh goroutine to release the grown stack
			return
		}
	}
}

// isIdle reports whether the worker has no leases and no deliveries being judged.
func (s *session) isIdle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mine) == 0 && s.judging == 0
}

// next handles the next frame, and writes any immediate responses from this goroutine.
func (s *session) next() error {
	f, err := s.socket.read(wire.MaxFrame)
	if err != nil {
		return err
	}
	mine := s.socket.claim()
	if err = s.handle(&f); mine {
		s.socket.write()
	}
	return err
}

func (s *session) handle(f *wire.Frame) error {
	switch {
	case f.Credit != nil:
		return s.credit(f.Credit.Free)
	case f.Delivery != nil:
		return s.deliver(f.Delivery)
	case f.Upload != nil:
		return s.upload(f.Upload)
	case f.Failed != nil:
		return s.failed(f.Failed)
	case f.Waiting != nil:
		return s.waiting(f.Waiting)
	case f.Meters != nil:
		return s.meters(f.Meters)
	case f.Cards != nil:
		return s.cards(f.Cards)
	case f.Drain != nil:
		return s.ask(0)
	}
	return &loop.Error{Problem: "a frame that a worker does not send, or not now"}
}

func (s *session) cards(cards []loop.Card) error {
	if len(cards) > wire.MaxCards {
		return &loop.Error{Field: "cards", Problem: fmt.Sprintf("%d cards; at most %d are allowed", len(cards), wire.MaxCards)}
	}
	for i := range cards {
		for _, text := range []*string{&cards[i].ID, &cards[i].Name, &cards[i].Slowed, &cards[i].Fault} {
			*text = wire.Clip(*text)
		}
	}
	if watcher, ok := s.hub.o.Dispatcher.(CardWatcher); ok {
		watcher.Cards(s.id, cards)
	}
	return nil
}

func (s *session) credit(n int) error {
	s.mu.Lock()
	// A worker may ask ahead of its slots, but not without bound.
	if most := 2*s.worker.Slots + 16; n < 1 || s.free+n > most {
		defer s.mu.Unlock()
		return &loop.Error{Field: "credit", Problem: fmt.Sprintf("%d more units beside %d", n, s.free),
			Remedy: fmt.Sprintf("1 or more, and at most %d together", most)}
	}
	s.free += n
	s.mu.Unlock()
	return s.ask(n)
}

// ask forwards credits to the dispatcher; 0 means that the worker accepts no more units.
func (s *session) ask(n int) error {
	if s.hub.stopping() {
		return nil // Run has already revoked all credits
	}
	if err := s.hub.o.Dispatcher.Ask(s.id, n); err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	return nil
}

// deliver submits a delivery for asynchronous judging. Its units need not be leased to this worker: Apply
// judges by name (I5).
func (s *session) deliver(sent *wire.Delivery) error {
	if sent.Worker != s.worker.Name {
		return &loop.Error{Field: "delivery.worker", Problem: fmt.Sprintf("a delivery of %q from %q", wire.Clip(sent.Worker), s.worker.Name),
			Remedy: "a worker delivers what lies in its own staging area"}
	}
	bytes := 0
	for i := range sent.Made {
		n := len(sent.Made[i].Bundle)
		if most := s.hub.o.Small; n > most {
			return &loop.Error{Field: "delivery.bundle", Problem: fmt.Sprintf("%d bytes; at most %d come in a delivery", n, most),
				Remedy: "stage larger bundles"}
		}
		bytes += n
	}
	deliveries, err := sent.Parse()
	if err != nil {
		return err
	}
	if !slices.Contains(s.worker.Generators, deliveries[0].Generator) {
		// Units made before a worker upgrade are accepted: state knows all versions that workers have registered.
		s.log().Debug("a delivery by a generator that the hello did not name", "unit", deliveries[0].Unit.ID(), "generator", deliveries[0].Generator)
	}
	s.mu.Lock()
	full := s.judging+len(deliveries) > maxJudging
	if !full {
		s.judging += len(deliveries)
	}
	s.mu.Unlock()
	if full || !s.hub.judge(bytes) {
		if !full {
			s.mu.Lock()
			s.judging -= len(deliveries)
			s.mu.Unlock()
		}
		later := lists.Map(sent.Made, func(m wire.Made) wire.Answer { return wire.Answer{Unit: m.Unit, Problem: "not now"} })
		s.socket.post(wire.Frame{Later: later})
		return nil
	}
	s.hub.o.Receiver.Deliver(s.id, deliveries, func() { s.staged(deliveries) }, func(answers []loop.Answer) {
		s.judged(deliveries, answers)
		s.mu.Lock()
		s.judging -= len(deliveries)
		s.mu.Unlock()
		s.hub.judged(bytes)
	})
	return nil
}

// staged sends the first response to deliveries (C9). It is not urgent: a bundle staged over HTTP was durable
// when that request returned, and an inline bundle is small.
func (s *session) staged(deliveries []loop.Delivery) {
	all := make([]wire.Answer, len(deliveries))
	for i := range deliveries {
		all[i].Unit = deliveries[i].Unit.ID()
	}
	s.socket.postLazily(wire.Frame{Staged: all})
}

// judged sends the final response to deliveries (C9).
func (s *session) judged(deliveries []loop.Delivery, answers []loop.Answer) {
	var committed, again, refused, later []wire.Answer
	for i, said := range answers {
		u, st := deliveries[i].Unit, said.Standing
		a := wire.Answer{Unit: u.ID()}
		if said.Err != nil {
			a.Problem = wire.Clip(said.Err.Error())
		}
		switch {
		case said.Err == nil && st.Again:
			again = append(again, a)
		case said.Err == nil:
			a.Standing = &wire.Standing{Fresh: st.Fresh, Duplicate: st.Duplicate, Stale: st.Stale, Closed: st.Closed, Rejected: st.Rejected}
			committed = append(committed, a)
		case isRefusal(said.Err):
			refused = append(refused, a)
			s.log().Warn("refused a delivery", "unit", u.ID(), "error", said.Err)
		default:
			later = append(later, a)
			s.log().Debug("a delivery's outcome is unknown", "unit", u.ID(), "error", said.Err)
			continue
		}
		s.mu.Lock()
		s.answered(u)
		s.mu.Unlock()
	}
	for _, f := range [...]wire.Frame{{Committed: committed}, {Again: again}, {Refused: refused}, {Later: later}} {
		if len(f.Committed)+len(f.Again)+len(f.Refused)+len(f.Later) > 0 {
			s.socket.post(f)
		}
	}
}

// lend records a lease of a unit. The caller holds the lock, or has exclusive access to the session.
func (s *session) lend(u loop.Unit) {
	if s.mine == nil {
		s.mine = make(map[loop.Unit]int)
	}
	s.mine[u]++
}

// answered removes one lease of a unit and reports whether there was one. The caller holds the lock.
func (s *session) answered(u loop.Unit) bool {
	n := s.mine[u]
	if n <= 1 {
		if delete(s.mine, u); len(s.mine) == 0 {
			s.mine = nil
		}
	} else {
		s.mine[u] = n - 1
	}
	return n > 0
}

// waiting handles a report that a unit's generator is rate limited.
func (s *session) waiting(a *wire.Answer) error {
	u, err := loop.ParseUnit(a.Unit)
	if keeper, ok := s.hub.o.Receiver.(UsageKeeper); ok && err == nil {
		keeper.RateLimited(s.id, u, wire.Clip(a.Problem))
	}
	return err
}

// failed handles a returned unit. A worker may return only its own units.
func (s *session) failed(a *wire.Answer) error {
	u, err := loop.ParseUnit(a.Unit)
	if err != nil {
		return err
	}
	s.mu.Lock()
	mine := s.answered(u)
	s.mu.Unlock()
	if !mine {
		return &loop.Error{Field: "failed.unit", Problem: fmt.Sprintf("unit %s is not with this worker", u.ID())}
	}
	problem := wire.Clip(a.Problem)
	if problem != "" {
		s.log().Warn("a worker failed a unit", "unit", u.ID(), "problem", problem)
	}
	if err := a.Usage.Validate(); err != nil {
		return err
	}
	if keeper, ok := s.hub.o.Receiver.(UsageKeeper); ok && len(a.Usage) > 0 {
		keeper.Used(s.id, u, a.Usage)
	}
	if keeper, ok := s.hub.o.Receiver.(Timekeeper); ok && a.Begun && problem == "" {
		keeper.Unfinished(s.id, u)
	}
	if err := s.hub.o.Receiver.Fail(s.hub.feed, s.id, u, problem); err != nil {
		return fmt.Errorf("fail %s: %w", u.ID(), err)
	}
	return nil
}
