package gpuworker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"hone/gpuworker/wire"
	"hone/internal/wait"
)

// Subprotocol is the websocket subprotocol of both ends. A peer that does not offer it is rejected during the
// handshake.
const Subprotocol = "hone.v1"

// HubOptions configure a hub. Dispatcher and Receiver are required.
type HubOptions struct {
	// Cluster is the ID of the cluster that grants the leases. A worker drops units made for another cluster,
	// whose rounds may have the same numbers but different contents.
	Cluster    string
	Dispatcher Dispatcher
	Receiver   Receiver
	// Uploads, if set, lets workers upload bundles directly into the lake.
	Uploads Uploads
	// Names, if set, decides which names a connection may use.
	Names Names
	// Logger defaults to one that discards.
	Logger *slog.Logger
	// Small is the maximum size in bytes of a bundle that workers send inline in the delivery. This avoids
	// staging, which writes, syncs, reads and removes files. At most 1 MiB. Default 0: every bundle is staged.
	Small int
	// MaxWorkers limits the open connections; further ones get 503. Default 20,000.
	MaxWorkers int
	// Grace is how long a stopping hub waits for deliveries that are being judged.
	// Default 10 s.
	Grace time.Duration
	// PingEvery is the ping interval, PongWithin the read timeout for a silent peer, and WriteWithin the write
	// timeout for one frame. Defaults 10 s, 25 s, 10 s.
	PingEvery, PongWithin, WriteWithin time.Duration
	// BeatEvery is the interval of the one-way heartbeat to workers. A worker that misses heartbeats checks
	// whether the leader has changed. Default 1 s.
	BeatEvery time.Duration
}

// Names authorises the names of workers (C33).
type Names interface {
	// Authorise returns an error unless the request with this context may use a name. A *loop.Error is final.
	Authorise(ctx context.Context, name string) error
}

// ErrStopping is why connections end when the hub stops.
var ErrStopping = errors.New("the server is stopping")

// revokeCredits, passed to [Dispatcher.Ask] as the number of credits, revokes all that a worker has.
const revokeCredits = 0

// errReplaced ends the connection of a worker that has connected again.
var errReplaced = errors.New("the worker has connected again")

// Hub is the server's end of the workers' sockets: GET /v1/workers.
type Hub struct {
	o             HubOptions
	upgrader      websocket.Upgrader
	goroutinePool *goroutinePool

	mu          sync.Mutex
	leasing     context.Context     // done when leasing stops; nil unless running
	open        map[*session]bool   // all connections, including those still in their handshake
	judging     int                 // deliveries that await the gates' verdicts
	inlineBytes int                 // of the bundles being judged
	sessions    map[string]*session // by worker
	// definitions caches the encoded definitions of recent rounds, each as a list of chunks.
	definitions map[roundKey][][]byte
	// terms is the set of active leadership terms in which a session was admitted.
	terms map[context.Context]bool
	// signalIfDrained closes these once the hub is stopping: judgingDone when no delivery is being judged, and
	// allClosed when no connection is left.
	judgingDone, allClosed chan struct{}
}

// NewHub returns a hub; it starts nothing.
func NewHub(o HubOptions) *Hub {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.MaxWorkers = cmp.Or(o.MaxWorkers, 20_000)
	o.Grace = cmp.Or(o.Grace, 10*time.Second)
	o.Small = min(o.Small, wire.MaxInline)
	return &Hub{
		o:             o,
		open:          make(map[*session]bool),
		sessions:      make(map[string]*session),
		goroutinePool: newGoroutinePool(),
		definitions:   make(map[roundKey][][]byte),
		terms:         make(map[context.Context]bool),
		upgrader: websocket.Upgrader{
			HandshakeTimeout: 10 * time.Second,
			WriteBufferSize:  4 << 10,
			WriteBufferPool:  new(sync.Pool),
			Subprotocols:     []string{Subprotocol},
		},
	}
}

// timingOf returns a socket's timing, with defaults for ping, pong and write where they are 0.
func timingOf(heartbeat, ping, pong, write time.Duration) timing {
	return timing{heartbeat, cmp.Or(ping, defaultPing), cmp.Or(pong, defaultPong), cmp.Or(write, defaultWrite)}
}

// Run admits workers until ctx is done. It then stops leasing, sends bye, waits at most Grace for deliveries
// being judged, and returns when all connections are closed. It must be called only once.
func (h *Hub) Run(ctx context.Context) error {
	leasing, stopLeasing := context.WithCancelCause(context.WithoutCancel(ctx))
	defer close(h.goroutinePool.done)
	h.mu.Lock()
	h.leasing = leasing
	h.judgingDone = make(chan struct{})
	h.allClosed = make(chan struct{})
	h.mu.Unlock()

	<-ctx.Done()
	stopLeasing(ErrStopping)

	h.mu.Lock()
	h.signalIfDrained()

	// Say goodbye to all workers, and revoke the credits of those that the dispatcher has admitted.
	var joined []string
	for s := range h.open {
		if admitted := s.term != nil; admitted {
			joined = append(joined, s.id)
		}
		s.socket.post(wire.Frame{Bye: new(struct{})})
	}
	h.mu.Unlock()
	for _, id := range joined {
		_ = h.o.Dispatcher.Ask(id, revokeCredits) // fails only if the session has ended
	}

	if !wait.Within(h.o.Grace, h.judgingDone) {
		h.o.Logger.Warn("deliveries are still being judged; their workers will deliver again", "after", h.o.Grace)
	}

	h.mu.Lock()
	for s := range h.open {
		s.socket.end(ErrStopping)
	}
	h.mu.Unlock()
	<-h.allClosed
	return nil
}

// hasCapacity reports whether the hub can accept another connection.
func (h *Hub) hasCapacity() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.leasing != nil && !h.stopping() && len(h.open) < h.o.MaxWorkers
}

// register adds a connection, if the hub still has capacity.
func (h *Hub) register(s *session) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopping() || len(h.open) >= h.o.MaxWorkers {
		return false
	}
	h.open[s] = true
	return true
}

func (h *Hub) unregister(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.open, s)
	h.signalIfDrained()
}

// bindToTerm arranges for a session, and all others admitted in the same leadership term, to close when the term
// ends.
func (h *Hub) bindToTerm(s *session, term context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()

	s.term = term
	if h.terms[term] {
		return
	}

	h.terms[term] = true
	context.AfterFunc(term, func() {
		err := context.Cause(term)
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.terms, term)
		for s := range h.open {
			if s.term == term {
				s.socket.endWithFault(err, false) // not final: the worker reconnects to the next leader
			}
		}
	})
}

// maxTotalInlineBytes limits the total size of inline bundles held in memory while they are judged.
const maxTotalInlineBytes = 256 << 20

// stopping reports whether the hub has stopped leasing.
func (h *Hub) stopping() bool { return h.leasing.Err() != nil }

// beginDelivery is admission control for deliveries: it counts one as in flight, or reports false if the hub is
// stopping or maxTotalInlineBytes would be exceeded.
func (h *Hub) beginDelivery(inlineBytes int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopping() || h.inlineBytes+inlineBytes > maxTotalInlineBytes {
		return false
	}
	h.judging++
	h.inlineBytes += inlineBytes
	return true
}

// endDelivery undoes beginDelivery, once the delivery has had its final response.
func (h *Hub) endDelivery(inlineBytes int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inlineBytes -= inlineBytes
	h.judging--
	h.signalIfDrained()
}

// signalIfDrained tells Run how far a stopping hub has drained. The caller holds the lock.
func (h *Hub) signalIfDrained() {
	if h.judging == 0 && h.stopping() {
		closeOnce(h.judgingDone)
	}
	if len(h.open) == 0 && h.stopping() {
		closeOnce(h.allClosed)
	}
}

// closeOnce closes a channel unless it is closed already. The caller holds the hub's lock.
func closeOnce(c chan struct{}) {
	if !wait.Closed(c) {
		close(c)
	}
}

// claimName makes s the only session of its worker. An existing session of the same instance (with the same spool
// directory) is a dead connection that has not been noticed yet, and claimName closes it. replacedID is then its ID if
// the dispatcher still has it, and the caller must end it, by a Join or else a Leave. A different instance with the
// same name is rejected.
func (h *Hub) claimName(ctx context.Context, s *session) (replacedID string, _ error) {
	for {
		h.mu.Lock()
		old := h.sessions[s.worker.Name]
		if old == nil {
			h.sessions[s.worker.Name] = s
			h.mu.Unlock()
			return replacedID, nil
		}
		h.mu.Unlock()

		if old.instance != s.instance {
			return "", errors.New(
				"another worker of that name is connected; give each worker a name and a directory of its own")
		}

		old.socket.end(errReplaced)
		if !wait.For(ctx, old.done) {
			return "", context.Cause(ctx)
		}

		// If the old session ended for another reason first, it has already left the dispatcher.
		replacedID = ""
		if errors.Is(context.Cause(old.socket.ctx), errReplaced) {
			replacedID = old.id
		}
	}
}

// releaseName undoes claimName, unless another session has the name by now.
func (h *Hub) releaseName(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sessions[s.worker.Name] == s {
		delete(h.sessions, s.worker.Name)
	}
}

// ServeHTTP accepts one worker's connection. It responds with 503 before Run starts and after Run's ctx is
// done. It returns once the worker is admitted or rejected, because an HTTP server goroutine would cost more
// than everything else that an idle worker needs.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) && !slices.Contains(websocket.Subprotocols(r), Subprotocol) {
		http.Error(w, "this is a socket for workers that speak "+Subprotocol, http.StatusBadRequest)
		return
	}

	if !h.hasCapacity() {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "no room for a worker now", http.StatusServiceUnavailable)
		return
	}

	conn, err := h.upgrader.Upgrade(hijacked{w}, r, nil)
	if err != nil {
		h.o.Logger.Debug("refused a handshake", "remote", r.RemoteAddr, "error", err)
		return // the upgrader has answered
	}

	intervals := timingOf(cmp.Or(h.o.BeatEvery, defaultHeartbeat), h.o.PingEvery, h.o.PongWithin, h.o.WriteWithin)
	s := &session{
		hub:    h,
		remote: r.RemoteAddr,
		socket: newSocket(conn, intervals, h.goroutinePool.do),
		done:   make(chan struct{}),
	}
	s.open(r.Context())
}
