package gpuworker

import (
	"bufio"
	"net"
	"net/http"
	"sync"
	"time"
)

// stream is the connection under a socket. It coalesces the socket's writes into one system call. It holds a
// write buffer only while data is pending, and its read buffer is small, because there are thousands of workers
// and most are idle. One goroutine at a time reads and one writes, except that the websocket library responds
// to a close or a malformed frame from the reading goroutine.
//
// A socket's stream is nil if TLS through a proxy is in between, so the methods that the socket calls accept nil.
type stream struct {
	net.Conn
	// reader is the buffered reader on top of the stream, or nil if unknown.
	reader *bufio.Reader

	// coalesce makes writes accumulate in out, which is backed by buf, until flush.
	coalesce bool
	writeMu  sync.Mutex // guards what follows
	out      []byte
	buf      *buffer
	deadline time.Time
}

// buffer is the write buffer of a stream.
type buffer [32 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// await blocks until there is something to read. Waiting here, outside the websocket library, keeps the stack
// of each of thousands of idle goroutines small.
func (s *stream) await() error {
	if s == nil || s.reader == nil {
		return nil
	}
	_, err := s.reader.Peek(1)
	return err
}

// skipPong consumes a pong between two frames, and reports whether there was one. The library would consume it too,
// but then wait for the next frame on a larger stack.
func (s *stream) skipPong() bool {
	if s == nil || s.reader == nil {
		return false
	}

	// The first byte of a frame has its type, and the second the mask bit and the length of the payload. heartbeatFrame
	// is a pong. Only a valid pong that is buffered whole is skipped, so that this never blocks.
	header, _ := s.reader.Peek(min(2, s.reader.Buffered()))
	if len(header) < 2 || header[0] != heartbeatFrame[0] || header[1]&masked == 0 {
		return false
	}
	n := 2 + 4 + int(header[1]&^masked) // header, mask and payload
	if n > maxControl || n > s.reader.Buffered() {
		return false
	}

	_, err := s.reader.Discard(n)
	return err == nil
}

// RFC 6455, 5.2 and 5.5: client frames are masked, and control frames are small.
const (
	masked     = 0x80
	maxControl = 2 + 4 + 125 // header, mask and the longest payload
)

// Write buffers p until the next flush, or until the buffer is full.
func (s *stream) Write(p []byte) (int, error) {
	if !s.coalesce {
		return s.Conn.Write(p)
	}

	s.writeMu.Lock()
	defer s.writeMu.Unlock()

	if len(s.out)+len(p) > len(buffer{}) {
		if err := s.flushLocked(); err != nil {
			return 0, err
		}
		if len(p) > len(buffer{}) {
			return s.write(p)
		}
	}

	if s.buf == nil {
		s.buf = buffers.Get().(*buffer)
		s.out = s.buf[:0]
	}
	s.out = append(s.out, p...)
	return len(p), nil
}

// SetWriteDeadline sets the deadline for subsequent writes, which applies when they are flushed.
func (s *stream) SetWriteDeadline(t time.Time) error {
	if !s.coalesce {
		return s.Conn.SetWriteDeadline(t)
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.deadline = t
	return nil
}

// hasBuffered reports whether there is something to flush.
func (s *stream) hasBuffered() bool {
	if s == nil {
		return false
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.buf != nil
}

// flush writes the buffered data.
func (s *stream) flush() error {
	if s == nil {
		return nil
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.flushLocked()
}

// flushLocked is flush for a caller that holds the lock.
func (s *stream) flushLocked() error {
	if s.buf == nil {
		return nil
	}
	_, err := s.write(s.out)
	buffers.Put(s.buf)
	s.out = nil
	s.buf = nil
	return err
}

// write writes to the connection, under the deadline that SetWriteDeadline has stored. The caller holds the lock.
func (s *stream) write(p []byte) (int, error) {
	if err := s.Conn.SetWriteDeadline(s.deadline); err != nil {
		return 0, err
	}
	return s.Conn.Write(p)
}

// hijacked makes the websocket upgrader use a stream.
type hijacked struct{ http.ResponseWriter }

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	s := &stream{Conn: conn}
	if buffered.Reader.Buffered() == 0 { // otherwise the upgrader rejects the premature data
		buffered.Reader = bufio.NewReaderSize(s, readAhead)
		s.reader = buffered.Reader
	}
	return s, buffered, nil
}

// readAhead is the size of the hub's read buffer, which a delivery of one unit seldom exceeds. The upgrader
// reuses a reader only if it is larger than 256 bytes.
//
// Raw system calls that bypass Go's scheduler saved the leader only 6 % of its CPU time at 1,000 units a second
// ("bench dispatch --part gate --cycle core", 16 alternating runs each), which does not justify them.
const readAhead = 1 << 10
