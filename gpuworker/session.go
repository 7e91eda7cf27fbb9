package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"hone/api/leadersocket"
	"hone/gpuworker/wire"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// maxJudging limits how many of a worker's units are being judged. Beyond it the hub applies backpressure by
// responding "later".
const maxJudging = 2 * wire.MaxSlots

// session is one worker's connection as the hub sees it.
//
// A worker that connects again replaces its old session, in this order:
//
//  1. The new session's [Hub.claimName] ends the old socket with errReplaced, and waits for its done.
//  2. The old session releases the name and closes done, but does not leave the dispatcher.
//  3. The new session's Join ends the old one in the dispatcher. If Join fails, handshake calls Leave for it.
type session struct {
	hub      *Hub
	socket   *socket
	remote   string
	instance string // the secret that identifies the worker's spool directory
	worker   loop.Worker
	id       string          // assigned by the dispatcher
	term     context.Context // the term of admission; guarded by the hub's lock
	done     chan struct{}   // closed when the connection has ended, and its name is released

	// leaseMu serialises the sending of leases; sentRounds holds the rounds whose definitions were sent.
	leaseMu    sync.Mutex
	sentRounds roundCache[struct{}]

	mu      sync.Mutex
	credits int // unused credits
	judging int // delivered units that await the gates' verdicts
	// authorising counts the unanswered requests for upload targets.
	authorising int
	// leases counts each unit's unanswered leases on this connection, including its announcement in the hello; nil
	// if there are none.
	leases map[loop.Unit]int
}

// open admits or rejects the worker, and returns. One goroutine then reads from an admitted connection.
func (s *session) open(request context.Context) {
	if !s.hub.register(s) {
		s.socket.post(wire.Frame{Error: &wire.Fault{Problem: "no room for a worker now"}})
		s.socket.end(ErrStopping)
		return
	}

	if err := s.handshake(request); err != nil {
		s.log().Warn("refused a worker", "error", err)
		s.socket.endWithFault(err, isRefusal(err))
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
	if !errors.Is(cause, errReplaced) {  // otherwise the Join of the new connection ends the dispatcher's session
		s.hub.o.Dispatcher.Leave(s.id, cause)
	}
	s.hub.releaseName(s)
	s.log().Info("worker gone", "cause", cause) // log first: nothing waits for a closed session
	s.close()
}

// close waits until the connection is closed and released. Only deliveries being judged outlive it.
func (s *session) close() {
	close(s.done)
	<-s.socket.closed
	s.hub.unregister(s)
}

// isRefusal reports whether err is a permanent rejection of what the peer sent. An unknown outcome (C10) never
// is, even if it also wraps a *loop.Error.
func isRefusal(err error) bool {
	_, refusal := invalid.As(err)
	return refusal && !errors.Is(err, loop.ErrUnavailable)
}

// handshake reads the hello and has the dispatcher admit the worker.
func (s *session) handshake(request context.Context) error {
	f, err := s.socket.read(wire.MaxHello)
	if err != nil {
		return err
	}
	if f.Hello == nil {
		return &loop.Error{Problem: "the first frame is not a hello"}
	}

	if err := leadersocket.CheckRelease(f.Hello.Release); err != nil {
		return err
	}
	s.worker, err = f.Hello.Parse()
	if err != nil {
		return err
	}

	if names := s.hub.o.Names; names != nil {
		if err := names.Authorise(request, s.worker.Name); err != nil {
			return err
		}
	}

	// Become the worker's only session, which replaces a dead connection of the same worker.
	s.instance = f.Hello.Instance
	replacedID, err := s.hub.claimName(s.hub.leasing, s)
	if err != nil {
		return err
	}

	var term context.Context
	s.id, term, err = s.hub.o.Dispatcher.Join(s.hub.leasing, s.worker, s.sendLeases)
	if err != nil {
		if replacedID != "" {
			s.hub.o.Dispatcher.Leave(replacedID, errReplaced)
		}
		s.hub.releaseName(s)
		return fmt.Errorf("join: %w", err)
	}

	// The units that the worker announced count as leased, so that it may upload or return them.
	for _, u := range s.worker.Holds {
		s.addLease(u)
	}

	s.hub.bindToTerm(s, term)

	s.socket.post(wire.Frame{Welcome: &wire.Greeting{
		MaxInline: s.hub.o.Small,
		Cluster:   s.hub.o.Cluster,
		Direct:    s.hub.o.Uploads != nil,
		Reports:   true,
	}})
	return nil
}

// listen reads and handles frames.
func (s *session) listen() {
	for {
		err := s.socket.await()
		if err == nil {
			err = s.handleNext()
		}
		if err != nil {
			s.leave(err)
			return
		}
		if s.isIdle() {
			// Handling a frame has grown this goroutine's stack. Thousands of workers may be idle, so wait for the next
			// frame on a new goroutine with a small one.
			go s.listen()
			return
		}
	}
}

// isIdle reports whether the worker has no leases and no deliveries being judged.
func (s *session) isIdle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.leases) == 0 && s.judging == 0
}

// handleNext handles the next frame, and writes any immediate responses from this goroutine.
func (s *session) handleNext() error {
	f, err := s.socket.read(wire.MaxFrame)
	if err != nil {
		return err
	}

	// One goroutine at a time writes. If none does now, take that role, and write what handle has queued.
	isWriter := s.socket.claimWriter()
	err = s.handle(&f)
	if isWriter {
		s.socket.runWriter()
	}
	return err
}

func (s *session) handle(f *wire.Frame) error {
	switch {
	case f.Credit != nil:
		return s.handleCredit(f.Credit.Free)
	case f.Delivery != nil:
		return s.handleDelivery(f.Delivery)
	case f.Upload != nil:
		return s.handleUpload(f.Upload)
	case f.Failed != nil:
		return s.handleFailed(f.Failed)
	case f.Waiting != nil:
		return s.handleRateLimited(f.Waiting)
	case f.Meters != nil:
		return s.handleMeters(f.Meters)
	case f.GPUs != nil:
		return s.handleGPUs(f.GPUs)
	case f.Disk != nil:
		if watcher, ok := s.hub.o.Dispatcher.(DiskWatcher); ok {
			watcher.Disk(s.id, f.Disk.Full, f.Disk.MaxUnitBytes)
		}
		return nil
	case f.Time != nil:
		if watcher, ok := s.hub.o.Dispatcher.(TimeWatcher); ok && f.Time.IsValid() {
			watcher.SlotTime(s.id, *f.Time)
		}
		return nil
	case f.Drain != nil:
		return s.forwardCredits(revokeCredits)
	}

	return &loop.Error{Problem: "a frame that a worker does not send, or not now"}
}

// handleGPUs bounds a worker's GPU telemetry, and passes it to the dispatcher.
func (s *session) handleGPUs(gpus []loop.Card) error {
	if len(gpus) > wire.MaxGPUs {
		return invalid.TooMany("cards", len(gpus), "cards", wire.MaxGPUs)
	}

	for i := range gpus {
		for _, text := range []*string{&gpus[i].ID, &gpus[i].Name, &gpus[i].Slowed, &gpus[i].Fault} {
			*text = wire.Clip(*text)
		}
	}
	if watcher, ok := s.hub.o.Dispatcher.(CardWatcher); ok {
		watcher.Cards(s.id, gpus)
	}
	return nil
}

// handleCredit handles a request for n more units.
func (s *session) handleCredit(n int) error {
	s.mu.Lock()
	// A worker may ask ahead of its slots, but not without bound.
	if limit := 2*s.worker.Slots + 16; n < 1 || s.credits+n > limit {
		defer s.mu.Unlock()
		return invalid.Errorf("credit", "%d more units beside %d", n, s.credits).
			WithRemedy("1 or more, and at most %d together", limit)
	}
	s.credits += n
	s.mu.Unlock()
	return s.forwardCredits(n)
}

// forwardCredits forwards n credits, or revokeCredits, to the dispatcher.
func (s *session) forwardCredits(n int) error {
	if s.hub.stopping() {
		return nil // Run has already revoked all credits
	}
	if err := s.hub.o.Dispatcher.Ask(s.id, n); err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	return nil
}

// handleDelivery submits a delivery for asynchronous judging. Its units need not be leased to this worker: the
// replicated state decides by a sample's name alone whether it counts (I5).
func (s *session) handleDelivery(delivery *wire.Delivery) error {
	if delivery.Worker != s.worker.Name {
		return invalid.Errorf("delivery.worker", "a delivery of %q from %q", wire.Clip(delivery.Worker), s.worker.Name).
			WithRemedy("a worker delivers what lies in its own staging area")
	}

	inlineBytes := 0
	for i := range delivery.Units {
		n := len(delivery.Units[i].Bundle)
		if limit := s.hub.o.Small; n > limit {
			return invalid.Errorf("delivery.bundle", "%d bytes; at most %d come in a delivery", n, limit).
				WithRemedy("stage larger bundles")
		}
		inlineBytes += n
	}

	deliveries, err := delivery.Parse()
	if err != nil {
		return err
	}

	if !slices.Contains(s.worker.Generators, deliveries[0].Generator) {
		// Units made before a worker upgrade are accepted: state knows all versions that workers have registered.
		s.log().Debug("a delivery by a generator that the hello did not name",
			"unit", deliveries[0].Unit.ID(), "generator", deliveries[0].Generator)
	}

	if !s.admit(len(deliveries), inlineBytes) {
		later := lists.Map(delivery.Units, func(m wire.FinishedUnit) wire.UnitStatus {
			return wire.UnitStatus{Unit: m.Unit, Problem: "not now"}
		})
		s.socket.post(wire.Frame{Later: later})
		return nil
	}

	onStaged := func() { s.sendStaged(deliveries) }
	s.hub.o.Receiver.Deliver(s.id, deliveries, onStaged, func(answers []loop.Answer) {
		s.sendFinal(deliveries, answers)
		s.endJudging(len(deliveries))
		s.hub.endDelivery(inlineBytes)
	})
	return nil
}

// admit counts n deliveries as being judged, for this worker and then for the whole hub. Over either limit it counts
// nothing and reports false, and the worker must deliver later.
func (s *session) admit(n, inlineBytes int) bool {
	s.mu.Lock()
	if s.judging+n > maxJudging {
		s.mu.Unlock()
		return false
	}
	s.judging += n
	s.mu.Unlock()

	admitted := s.hub.beginDelivery(inlineBytes)
	if !admitted {
		s.endJudging(n)
	}
	return admitted
}

// endJudging counts n deliveries as no longer being judged.
func (s *session) endJudging(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.judging -= n
}

// sendStaged sends the first response to deliveries (C9). It is not urgent: a bundle staged over HTTP was durable
// when that request returned, and an inline bundle is small.
func (s *session) sendStaged(deliveries []loop.Delivery) {
	all := lists.Map(deliveries, func(d loop.Delivery) wire.UnitStatus { return wire.UnitStatus{Unit: d.Unit.ID()} })
	s.socket.postLazily(wire.Frame{Staged: all})
}

// sendFinal sends the final response to deliveries (C9).
func (s *session) sendFinal(deliveries []loop.Delivery, answers []loop.Answer) {
	var committed, again, refused, later []wire.UnitStatus
	for i, result := range answers {
		u := deliveries[i].Unit
		standing := result.Standing
		status := wire.UnitStatus{Unit: u.ID()}
		if result.Err != nil {
			status.Problem = wire.Clip(result.Err.Error())
		}

		switch {
		case result.Err == nil && standing.Again:
			again = append(again, status)
		case result.Err == nil:
			status.Counts = &wire.SampleCounts{
				Fresh:         standing.Fresh,
				Duplicate:     standing.Duplicate,
				Stale:         standing.Stale,
				Closed:        standing.Closed,
				Rejected:      standing.Rejected,
				RejectedAtEnd: standing.RejectedAtEnd,
			}
			committed = append(committed, status)
		case isRefusal(result.Err):
			refused = append(refused, status)
			s.log().Warn("refused a delivery", "unit", u.ID(), "error", result.Err)
		default:
			later = append(later, status)
			s.log().Debug("a delivery's outcome is unknown", "unit", u.ID(), "error", result.Err)
			continue // the unit stays leased, because the worker will deliver it again
		}

		s.mu.Lock()
		s.removeLease(u)
		s.mu.Unlock()
	}

	// Send one frame for each kind of response that occurred.
	for _, f := range [...]wire.Frame{{Committed: committed}, {Again: again}, {Refused: refused}, {Later: later}} {
		if len(f.Committed)+len(f.Again)+len(f.Refused)+len(f.Later) > 0 {
			s.socket.post(f)
		}
	}
}

// addLease records a lease of a unit. The caller holds the lock, or has exclusive access to the session.
func (s *session) addLease(u loop.Unit) {
	if s.leases == nil {
		s.leases = make(map[loop.Unit]int)
	}
	s.leases[u]++
}

// removeLease removes one lease of a unit and reports whether there was one. The caller holds the lock.
func (s *session) removeLease(u loop.Unit) bool {
	n := s.leases[u]
	if n <= 1 {
		delete(s.leases, u)
		if len(s.leases) == 0 {
			s.leases = nil
		}
	} else {
		s.leases[u] = n - 1
	}
	return n > 0
}

// handleRateLimited handles a report that a unit's generator is rate limited.
func (s *session) handleRateLimited(status *wire.UnitStatus) error {
	u, err := sample.ParseUnit(status.Unit)
	if keeper, ok := s.hub.o.Receiver.(UsageKeeper); ok && err == nil {
		keeper.RateLimited(s.id, u, wire.Clip(status.Problem))
	}
	return err
}

// handleFailed handles a unit that a worker gives up: it has failed or, without a problem, is merely returned. A worker
// may give up only its own units.
func (s *session) handleFailed(status *wire.UnitStatus) error {
	u, err := sample.ParseUnit(status.Unit)
	if err != nil {
		return err
	}

	s.mu.Lock()
	owned := s.removeLease(u)
	s.mu.Unlock()

	if !owned {
		return invalid.Errorf("failed.unit", "unit %s is not with this worker", u.ID())
	}

	problem := wire.Clip(status.Problem)
	if problem != "" {
		s.log().Warn("a worker failed a unit", "unit", u.ID(), "problem", problem)
	}

	// Account for what the unit has cost before it is reopened.
	if err := status.Usage.Validate(); err != nil {
		return err
	}
	if keeper, ok := s.hub.o.Receiver.(UsageKeeper); ok && len(status.Usage) > 0 {
		keeper.Used(s.id, u, status.Usage)
	}

	if err := s.hub.o.Receiver.Fail(s.hub.leasing, s.id, u, problem); err != nil {
		return fmt.Errorf("fail %s: %w", u.ID(), err)
	}
	return nil
}
