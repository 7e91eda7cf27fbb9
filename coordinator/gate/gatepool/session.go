package gatepool

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"hone/api/leadersocket"
	"hone/loop"
)

// session is the connection of a machine, as the pool sees it. The pool's lock guards the fields below connectedAt.
type session struct {
	hello
	socket *socket
	// closed is closed when the connection has ended.
	closed      chan struct{}
	connectedAt time.Time

	// status is the one that the leader gives the machine (status.go), and reason explains any but statusActive.
	status, reason string
	// stopping means that its process wants to exit: it gets no more batches, and is disconnected after its last.
	stopping bool
	// avoidUntil is the time until which other machines are preferred, and lastError the cause. failures counts such
	// periods since its last result.
	avoidUntil time.Time
	failures   int
	lastError  string
	// pending has the channel for the response to each request in flight.
	pending map[uint64]chan *response
	// batches counts the batches from their request until the end of their audit.
	batches int
	// load counts its samples in flight, and measures the slot time that they get.
	load load
	// warm has the kinds of batch (gates and generator) of which the machine has finished at least one.
	warm map[costKey]bool
	// judged and rejected count samples.
	judged, rejected uint64
}

// isActive reports whether the machine may get batches. The caller holds the pool's lock.
func (s *session) isActive() bool { return s.status == statusActive && !s.stopping }

// errDisconnected means that a machine's connection ended before it responded.
var errDisconnected = errors.New("it disconnected")

// ServeHTTP upgrades a request to a machine's websocket, and serves it until it closes or the term ends.
func (p *Pool) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !slices.Contains(websocket.Subprotocols(r), Subprotocol) {
		http.Error(w, "the gate machine speaks another protocol than this server: run the same release on both",
			http.StatusBadRequest)
		return
	}

	term, err := p.o.Leader.AdmitGateMachine()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	upgrader := websocket.Upgrader{HandshakeTimeout: silenceLimit, Subprotocols: []string{Subprotocol}}
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has responded
	}

	s := &session{
		socket:      &socket{conn: conn},
		closed:      make(chan struct{}),
		connectedAt: time.Now(),
		pending:     map[uint64]chan *response{},
		warm:        map[costKey]bool{},
	}

	// The connection closes when this function returns, or when the leader's term ends.
	var heartbeats sync.WaitGroup
	defer heartbeats.Wait()
	defer close(s.closed)
	defer s.socket.close()
	unregister := context.AfterFunc(term, s.socket.close)
	defer unregister()

	// The handshake: name the cluster, and wait for the machine's hello.
	if s.socket.send(&frame{Cluster: p.o.Cluster}) != nil {
		return
	}

	heartbeats.Go(func() { s.socket.sendHeartbeats(s.closed, func() { p.refresh(s) }) })
	f, err := s.socket.receive()
	if err != nil || f.Hello == nil {
		return
	}

	err = p.join(r.Context(), s, f.Hello)
	if errors.Is(err, loop.ErrUnavailable) {
		return // this node no longer leads
	}
	if err != nil {
		_ = s.socket.send(&frame{Refusal: err.Error()}) // the connection closes anyway
		return
	}

	cause := p.listen(s)
	p.leave(s, cause)
}

// join adds a machine to the pool. A process that reconnects replaces its previous session.
func (p *Pool) join(request context.Context, s *session, h *hello) error {
	if err := leadersocket.CheckRelease(h.Release); err != nil {
		return err
	}
	if err := h.validate(); err != nil {
		return err
	}

	if p.o.Authorise != nil {
		if err := p.o.Authorise(request, h.Name); err != nil {
			return err
		}
	}

	status, reason := p.o.Leader.GateMachineStatus(h.Name, h.Process)

	p.mu.Lock()
	if old := p.sessions[h.Name]; old != nil {
		if old.Process != h.Process {
			p.mu.Unlock()
			return fmt.Errorf("another gate machine named %s is connected: give this one another --name", h.Name)
		}
		old.socket.close()
	}

	s.hello = *h
	s.status = status
	s.reason = reason
	p.sessions[h.Name] = s
	p.declare(h.Gates)
	p.mu.Unlock()

	p.o.Logger.Info("gate machine connected", "machine", h.Name, "slots", h.Slots)
	if mismatch := p.mismatch(s); mismatch != "" {
		p.o.Logger.Warn("a gate machine has another version of a gate than the server",
			"machine", h.Name, "why", mismatch)
		s.notify("this machine judges no campaign with these gates: " + mismatch)
	}

	if status != statusActive {
		s.notifyStatus(status, reason)
	}
	p.o.Leader.GatesChanged()
	return nil
}

// notify sends a notice, which the machine logs for its operator.
func (s *session) notify(text string) {
	_ = s.socket.send(&frame{Notice: text}) // a failure closes the connection
}

func (s *session) notifyStatus(status, reason string) {
	s.notify(fmt.Sprintf("this machine is %s and gets no batches (%s); to end that: hone worker release %s",
		status, reason, s.Name))
}

// leave removes a machine from the pool, unless a newer session has replaced s.
func (p *Pool) leave(s *session, cause error) {
	p.mu.Lock()
	if p.sessions[s.Name] == s {
		delete(p.sessions, s.Name)
		p.auditor.Forget(s.Name) // its next process may have other programs
	}
	p.mu.Unlock()
	p.o.Logger.Info("gate machine left", "machine", s.Name, "cause", cause)
	p.o.Leader.GatesChanged()
}

// listen handles a machine's frames until the connection ends.
func (p *Pool) listen(s *session) error {
	for {
		f, err := s.socket.receive()
		if err != nil {
			return err
		}

		p.mu.Lock()
		if f.Response != nil && s.pending[f.Response.ID] != nil { // otherwise it was cancelled
			s.pending[f.Response.ID] <- f.Response
			delete(s.pending, f.Response.ID)
		}

		s.stopping = s.stopping || f.Drain
		s.closeIfDrained()
		p.mu.Unlock()

		if f.Drain {
			p.o.Leader.GatesChanged()
		}
	}
}

// closeIfDrained lets a stopping machine exit. Both counts matter: a batch under audit has no samples in flight, and a
// recheck is no batch. The caller holds the pool's lock.
func (s *session) closeIfDrained() {
	if s.stopping && s.batches == 0 && s.load.samples == 0 {
		s.socket.close()
	}
}

// call runs a job on a machine, and then removes the load that [Pool.assign] added when the machine was chosen.
// slotTime is how long each sample occupied a slot, if all samples in flight share the slots equally. A deferred
// function sets it, so the return statements give 0.
func (p *Pool) call(ctx context.Context, s *session, j *job) (resp *response, slotTime time.Duration, err error) {
	responses := make(chan *response, 1)
	p.mu.Lock()
	p.lastRequestID++
	id := p.lastRequestID
	servedBefore := s.load.advance(time.Now(), s.Slots)
	s.pending[id] = responses
	p.mu.Unlock()

	// However the call ends, remove the job from the machine's load.
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(s.pending, id)
		slotTime = s.load.advance(time.Now(), s.Slots) - servedBefore
		s.load.samples -= j.samples()
		s.closeIfDrained()
	}()

	req, err := j.request()
	if err != nil {
		return nil, 0, err
	}

	req.ID = id
	req.CompactPacks = p.o.CompactPacks
	if err := s.socket.send(&frame{Request: req}); err != nil {
		return nil, 0, fmt.Errorf("%w: %w", errDisconnected, err)
	}

	select {
	case resp = <-responses:
	case <-s.closed:
		select {
		case resp = <-responses: // it responded first
		default:
			return nil, 0, errDisconnected
		}
	case <-ctx.Done():
		_ = s.socket.send(&frame{Cancel: id}) // a failure closes the connection, which cancels it too
		return nil, 0, ctx.Err()
	}

	if resp.Error != "" {
		return nil, 0, errors.New(resp.Error)
	}
	return resp, 0, nil
}
