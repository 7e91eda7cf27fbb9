package ca

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"hone/internal/wait"
)

// handshakeTimeout bounds the time from accepting a connection to the end of its TLS handshake.
const handshakeTimeout = 10 * time.Second

// recordHandshake is the first byte of a TLS connection (RFC 8446, 5.1).
const recordHandshake = 22

// NewListener returns a listener whose connections have completed their TLS handshake. If plaintext is true, it also
// returns, unchanged, the TCP connections that do not begin with one. Handshakes run concurrently, and failed ones are
// dropped silently: the client knows the reason, and anybody could fill the log with them.
func NewListener(inner net.Listener, config *tls.Config, plaintext bool) net.Listener {
	l := &listener{
		Listener:  inner,
		config:    config,
		plaintext: plaintext,
		results:   make(chan acceptResult),
		stopped:   make(chan struct{}),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

type listener struct {
	net.Listener
	config    *tls.Config
	plaintext bool

	start   sync.Once
	results chan acceptResult
	ctx     context.Context
	cancel  context.CancelFunc
	// stopped is closed once the inner listener is no longer used.
	stopped chan struct{}
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func (l *listener) Accept() (net.Conn, error) {
	l.start.Do(func() { go l.run() })
	select {
	case r := <-l.results:
		return r.conn, r.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close also closes the connections that Accept has not returned yet.
func (l *listener) Close() error {
	l.cancel()
	err := l.Listener.Close()
	// If Accept was never called, run has not started and cannot close stopped. This also keeps it from starting later.
	l.start.Do(func() { close(l.stopped) })
	<-l.stopped
	return err
}

// run accepts connections until Close, and passes each to Accept once its handshake is complete.
func (l *listener) run() {
	defer close(l.stopped)

	for l.ctx.Err() == nil {
		conn, err := l.Listener.Accept()
		if err != nil {
			wait.Send(l.ctx, l.results, acceptResult{err: err}) // the caller decides whether to back off or stop
			continue
		}

		go func() {
			ready, err := l.negotiate(conn)
			if err != nil || !wait.Send(l.ctx, l.results, acceptResult{conn: ready}) {
				_ = conn.Close()
			}
		}()
	}
}

// negotiate completes a connection's TLS handshake, or returns the connection unchanged if it is plaintext and that is
// allowed. On a timeout or Close, it closes the connection, which interrupts the read.
func (l *listener) negotiate(conn net.Conn) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.ctx, handshakeTimeout)
	defer cancel()
	stopWatching := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopWatching() // runs before cancel, so that the connection stays open

	if l.plaintext {
		if first, err := peek(conn); err != nil || first != recordHandshake {
			return conn, err
		}
	}
	secured := tls.Server(conn, l.config)
	return secured, secured.Handshake()
}

// peek returns a socket's first byte without consuming it.
func peek(conn net.Conn) (byte, error) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return 0, errors.ErrUnsupported
	}

	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}

	// Read calls the function again whenever the socket becomes readable, until the function returns true.
	var first [1]byte
	var n int
	var recvErr error
	err = raw.Read(func(fd uintptr) bool {
		n, _, recvErr = syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK)
		return !errors.Is(recvErr, syscall.EAGAIN)
	})
	err = errors.Join(err, recvErr)
	if err == nil && n == 0 {
		err = io.EOF
	}
	return first[0], err
}
