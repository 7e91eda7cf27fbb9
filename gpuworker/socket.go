package gpuworker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"hone/api/leadersocket"
	"hone/gpuworker/wire"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// timing holds a socket's intervals and timeouts. heartbeat is the interval of the hub's one-way heartbeat; 0
// disables it.
type timing struct{ heartbeat, pingEvery, pongWithin, writeWithin time.Duration }

// Defaults of a socket.
const (
	defaultHeartbeat = time.Second
	defaultPing      = 10 * time.Second
	defaultPong      = 25 * time.Second
	defaultWrite     = 10 * time.Second
	// linger is how long the last frame has to reach a peer that is still writing: closing a TCP connection with
	// unread bytes resets it, which may discard the frame.
	linger = time.Second
	// maxQueued limits the frames in the write queue; more are allowed while they total at most maxQueuedBytes bytes.
	// A worker that delivers thousands of small units gets as many responses at once, faster than a busy machine
	// writes them.
	maxQueued      = 1024
	maxQueuedBytes = 1 << 20
)

// errSlow ends a socket whose write queue is full.
var errSlow = errors.New("the peer reads too slowly")

// socket is one end of a connection. One goroutine reads; at most one writes, and only while there is something
// to write. ctx is done when the socket ends, and its cause says why.
//
// There is no permanent writer goroutine, because a hub has thousands of mostly idle sockets. The goroutine that sets
// the flag writing becomes responsible for a call of runWriter, which clears the flag when nothing is pending. After it
// has closed the connection the flag stays set, so that no other writer starts.
//
// Frames are queued in three ways: send waits while the queue is full, post disconnects a peer whose queue is full, and
// postLazily is like post but lets the frame wait for a later write.
type socket struct {
	conn   *websocket.Conn
	stream *stream // underlies conn; nil if writes are not coalesced
	timing timing
	// spawn runs a function on another goroutine.
	spawn  func(func())
	ctx    context.Context
	cancel context.CancelCauseFunc
	// onRead, if set, is called for every frame or heartbeat from the peer.
	onRead func()
	// closed is closed once the connection is closed and the writer has exited.
	closed chan struct{}

	mu          sync.Mutex
	queue       [][]byte // pending frames; usually empty, so not preallocated
	queuedBytes int      // total size of queue
	// flushQueue means that frames are written until the queue is empty. Otherwise they wait for later ones.
	flushQueue bool
	// dequeued receives a token when a frame is dequeued.
	dequeued chan struct{}
	writing  bool // a writer goroutine is running
	control  controlFrames
	timer    *time.Timer
	ticks    int // how often timer has fired; see tick
}

// controlFrames says which control frames are due.
type controlFrames struct {
	ping, heartbeat, pong bool
	pongPayload           []byte
}

func newSocket(conn *websocket.Conn, intervals timing, spawn func(func())) *socket {
	s := &socket{
		conn:     conn,
		timing:   intervals,
		spawn:    spawn,
		dequeued: make(chan struct{}, 1),
		closed:   make(chan struct{}),
	}
	// A stream coalesces small writes into one system call. Its methods that are called below accept a nil receiver.
	s.stream, _ = conn.NetConn().(*stream)
	if s.stream != nil { // otherwise TLS through a proxy is in between
		s.stream.coalesce = true
	}

	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	_ = s.extendDeadline()
	conn.SetReadLimit(2 * wire.MaxFrame) // read enforces a lower limit, with a clear error
	conn.SetPongHandler(func(string) error { return s.extendDeadline() })
	conn.SetPingHandler(func(text string) error {
		s.mu.Lock()
		s.control.pong = true
		s.control.pongPayload = []byte(text)
		s.wake()
		s.mu.Unlock()
		return s.extendDeadline()
	})

	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer = time.AfterFunc(s.tickInterval(), s.tick)
	return s
}

// tickInterval returns the interval at which the socket checks whether a ping or a heartbeat is due.
func (s *socket) tickInterval() time.Duration {
	if s.timing.heartbeat > 0 {
		return min(s.timing.heartbeat, s.timing.pingEvery)
	}
	return s.timing.pingEvery
}

// extendDeadline extends the read deadline after hearing from the peer.
func (s *socket) extendDeadline() error {
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx) // closeGracefully has set the last deadline
	}
	if s.onRead != nil {
		s.onRead()
	}
	return s.conn.SetReadDeadline(time.Now().Add(s.timing.pongWithin))
}

// end shuts the socket down; the first cause wins. Queued frames are still written.
func (s *socket) end(cause error) {
	s.cancel(cause)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wake()
}

// endWithFault tells the peer the cause, and ends the connection. A final fault tells a worker not to reconnect.
func (s *socket) endWithFault(cause error, final bool) {
	s.post(wire.Frame{Error: wire.FaultOf(cause, final)})
	s.end(cause)
}

// wake starts a writer unless one is running. The caller holds the lock.
func (s *socket) wake() {
	if s.claimWriterLocked() {
		s.spawn(s.runWriter)
	}
}

// claimWriter makes the caller the writer, which must then call runWriter soon. It reports false if another goroutine
// is writing.
func (s *socket) claimWriter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claimWriterLocked()
}

func (s *socket) claimWriterLocked() bool {
	isWriter := !s.writing
	s.writing = true
	return isWriter
}

// tick writes a ping or a heartbeat when one is due.
func (s *socket) tick() {
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return
	}

	s.ticks++
	ticksPerPing := max(1, int(s.timing.pingEvery/s.tickInterval()))
	s.control.ping = s.control.ping || s.ticks%ticksPerPing == 0
	s.control.heartbeat = s.timing.heartbeat > 0
	s.flushQueue = true // lazily posted frames leave with the ping or heartbeat
	s.timer.Reset(s.tickInterval())

	// The timer's goroutine writes by itself, unless a writer is running.
	isWriter := (s.control.ping || s.control.heartbeat) && s.claimWriterLocked()
	s.mu.Unlock()

	if isWriter {
		s.runWriter()
	}
}

// heartbeatFrame is an unsolicited pong, which RFC 6455, 5.5.3, defines as a unidirectional heartbeat that
// expects no response. Server frames are not masked, so the bytes are the same for all connections.
// The first byte has the FIN bit and the opcode, and the second the payload's length.
var heartbeatFrame = []byte{0x80 | websocket.PongMessage, 0}

// runWriter writes all pending frames. If the socket has ended, it then closes the connection.
func (s *socket) runWriter() {
	for {
		s.mu.Lock()
		if s.ctx.Err() != nil {
			s.timer.Stop()
			s.mu.Unlock()
			s.closeGracefully()
			_ = s.conn.Close()
			close(s.closed)
			return
		}

		// Each pass writes the pending control frames if there are any, else one urgent frame, else flushes the stream.
		// With none of these to do, the writer exits.
		control := s.control
		s.control = controlFrames{}
		hasControl := control.ping || control.heartbeat || control.pong

		var frame []byte
		if !hasControl && s.flushQueue {
			frame = s.dequeue()
		}
		if !hasControl && frame == nil && !s.stream.hasBuffered() {
			s.writing = false
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()

		var err error
		switch {
		case hasControl:
			err = s.writeControl(control)
		case frame != nil:
			err = s.writeFrame(frame)
		default:
			err = s.stream.flush()
		}
		if err != nil {
			s.cancel(fmt.Errorf("write: %w", err))
		}
	}
}

func (s *socket) writeControl(due controlFrames) (err error) {
	if due.heartbeat {
		err = s.writeHeartbeat()
	}
	if err == nil && due.pong {
		err = s.conn.WriteControl(websocket.PongMessage, due.pongPayload, time.Now().Add(s.timing.writeWithin))
	}
	if err == nil && due.ping {
		err = s.conn.WriteControl(websocket.PingMessage, nil, time.Now().Add(s.timing.writeWithin))
	}
	return err
}

// writeHeartbeat bypasses the library, which would allocate for each heartbeat. The caller is the only writer.
func (s *socket) writeHeartbeat() error {
	raw := s.conn.NetConn()
	err := raw.SetWriteDeadline(time.Now().Add(s.timing.writeWithin))
	if err == nil {
		_, err = raw.Write(heartbeatFrame)
	}
	return err
}

// dequeue removes and returns the next frame, or returns nil. The caller holds the lock.
func (s *socket) dequeue() []byte {
	if len(s.queue) == 0 {
		s.flushQueue = false
		return nil
	}

	b := s.queue[0]
	s.queue[0] = nil
	s.queuedBytes -= len(b)
	s.queue = s.queue[1:]
	if len(s.queue) == 0 {
		s.queue = nil
	}

	wait.Signal(s.dequeued)
	return b
}

// enqueue queues a frame unless the queue is full. A non-urgent frame waits to be batched, until the queue is a
// quarter full.
func (s *socket) enqueue(b []byte, urgent bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.queue) >= maxQueued && s.queuedBytes+len(b) > maxQueuedBytes {
		return false
	}

	s.queue = append(s.queue, b)
	s.queuedBytes += len(b)
	if urgent || len(s.queue) >= maxQueued/4 {
		s.flushQueue = true
		s.wake()
	}
	return true
}

func (s *socket) writeFrame(b []byte) error {
	if err := s.conn.SetWriteDeadline(time.Now().Add(s.timing.writeWithin)); err != nil {
		return err
	}
	return s.conn.WriteMessage(websocket.BinaryMessage, b)
}

// closeGracefully writes the queued frames, if the peer still reads, and then discards input until the peer
// closes too.
func (s *socket) closeGracefully() {
	if cause := context.Cause(s.ctx); errors.Is(cause, errSlow) || errors.Is(cause, leadersocket.ErrLeaderChanged) {
		return // the peer is not reading
	}

	s.timing.writeWithin = min(s.timing.writeWithin, linger)
	for {
		s.mu.Lock()
		b := s.dequeue()
		s.mu.Unlock()
		if b == nil {
			break
		}
		if s.writeFrame(b) != nil {
			return
		}
	}

	deadline := time.Now().Add(linger)
	goodbye := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
	if s.conn.WriteControl(websocket.CloseMessage, goodbye, deadline) != nil || s.stream.flush() != nil {
		return
	}

	// Both ends may be closing at once, so each half-closes. Another goroutine may still read the stream, so use
	// the underlying connection.
	raw := s.conn.NetConn()
	if s.stream != nil {
		raw = s.stream.Conn
	}
	if half, ok := raw.(interface{ CloseWrite() error }); ok && half.CloseWrite() != nil {
		return
	}
	if raw.SetReadDeadline(deadline) == nil {
		_, _ = io.CopyN(io.Discard, raw, 8*wire.MaxFrame) // bounded, in case the peer keeps writing
	}
}

// send queues a frame; it waits while the queue is full, until ctx or the
// socket ends.
func (s *socket) send(ctx context.Context, f wire.Frame) error {
	b := wire.Encode(f)
	for {
		if s.ctx.Err() != nil {
			return context.Cause(s.ctx)
		}
		if s.enqueue(b, true /* urgent */) {
			return nil
		}

		select {
		case <-s.dequeued:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.ctx.Done():
		}
	}
}

// post queues a frame without blocking. A peer whose queue is full is disconnected.
func (s *socket) post(f wire.Frame) {
	if s.ctx.Err() == nil {
		s.postEncoded(wire.Encode(f))
	}
}

func (s *socket) postEncoded(b []byte) {
	if s.ctx.Err() == nil && !s.enqueue(b, true /* urgent */) {
		s.end(errSlow)
	}
}

// postLazily queues a frame that is sent with the next urgent frame, heartbeat or ping.
func (s *socket) postLazily(f wire.Frame) {
	if s.ctx.Err() == nil && !s.enqueue(wire.Encode(f), false /* urgent */) {
		s.end(errSlow)
	}
}

// await waits until there is something to read, other than a pong. It only saves memory: an idle goroutine needs a
// smaller stack here than in read. Without a stream it returns at once, and read does the waiting.
func (s *socket) await() error {
	for {
		err := s.stream.await()
		if err == nil && !s.stream.skipPong() {
			return nil
		}
		if err == nil {
			err = s.extendDeadline()
		}
		if err != nil {
			return s.readError(err)
		}
	}
}

// read reads the next frame of at most limit bytes. Only one goroutine reads.
func (s *socket) read(limit int64) (wire.Frame, error) {
	kind, r, err := s.conn.NextReader()
	if err != nil {
		return wire.Frame{}, s.readError(err)
	}
	if kind != websocket.BinaryMessage {
		return wire.Frame{}, &loop.Error{Problem: "a text frame", Remedy: "frames are binary"}
	}

	b := readBuffers.Get().(*bytes.Buffer)
	defer func() {
		if b.Cap() <= maxPooledReadBuffer {
			b.Reset()
			readBuffers.Put(b)
		}
	}()

	if _, err := b.ReadFrom(io.LimitReader(r, limit+1)); err != nil {
		return wire.Frame{}, s.readError(err)
	}
	if int64(b.Len()) > limit {
		return wire.Frame{}, invalid.Errorf("", "a frame of more than %d bytes", limit)
	}
	if err := s.extendDeadline(); err != nil {
		return wire.Frame{}, s.readError(err)
	}
	return wire.Decode(b.Bytes())
}

// maxPooledReadBuffer keeps a buffer that a large frame has grown out of readBuffers.
const maxPooledReadBuffer = 32 << 10

// readBuffers pools the buffers that frames are read into; decoding copies what it keeps.
var readBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// readError returns why reading stopped, preferring the socket's own cause.
func (s *socket) readError(err error) error {
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	return fmt.Errorf("read: %w", err)
}
