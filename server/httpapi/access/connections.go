package access

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// connections holds the open requests, streams and sockets that depend on a credential.
type connections struct {
	mu   sync.Mutex
	open map[*connection]struct{}
}

// connection is one open request, stream or socket. Its credential is checked when it opens, but may end (be revoked or
// expire) while it is open.
type connection struct {
	credential credential
	// terminate must not block. It may be called repeatedly, but not after the connection was removed.
	terminate func()
}

// add registers a connection until remove is called.
func (c *connections) add(cred credential, terminate func()) (remove func()) {
	added := &connection{cred, terminate}
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.open == nil {
		c.open = map[*connection]struct{}{}
	}

	c.open[added] = struct{}{}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.open, added)
	}
}

// sweep ends the connections whose credential has ended. It calls ended without the lock, since that may wait for
// the replicated state while Raft applies a command.
func (c *connections) sweep(ended func(credential) bool) {
	isEnded := map[credential]bool{}
	anyEnded := false
	c.mu.Lock()
	for conn := range c.open {
		isEnded[conn.credential] = false
	}
	c.mu.Unlock()

	for cred := range isEnded {
		isEnded[cred] = ended(cred)
		anyEnded = anyEnded || isEnded[cred]
	}

	if !anyEnded {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	for conn := range c.open {
		if isEnded[conn.credential] {
			conn.terminate()
		}
	}
}

// addRequest registers an HTTP request until done is called, and the socket that it may become until that is closed.
func (c *connections) addRequest(
	cred credential, w http.ResponseWriter, r *http.Request,
) (_ http.ResponseWriter, _ *http.Request, done func()) {
	ctx, cancel := context.WithCancel(r.Context())
	controller := http.NewResponseController(w)
	remove := c.add(cred, func() {
		// The deadlines unblock a handler that waits for the client, and keep a cut response from looking complete.
		// Any time in the past expires them at once. They are unsupported only without a connection.
		_ = controller.SetWriteDeadline(time.Unix(1, 0))
		_ = controller.SetReadDeadline(time.Unix(1, 0))
		cancel()
	})

	if r.Header.Get("Upgrade") != "" {
		w = &hijackTracker{w, c, cred}
	}
	return w, r.WithContext(ctx), func() {
		remove()
		cancel()
	}
}

// hijackTracker registers a hijacked connection, which may outlive its handler.
type hijackTracker struct {
	http.ResponseWriter
	connections *connections
	credential  credential
}

// Hijack implements [http.Hijacker].
func (t *hijackTracker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(t.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	remove := t.connections.add(t.credential, sync.OnceFunc(func() { go closeQuietly(conn) })) // closing TLS may block
	return trackedConn{conn, remove}, buffered, nil
}

func closeQuietly(c io.Closer) { _ = c.Close() }

// Unwrap supports [http.ResponseController].
func (t *hijackTracker) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// trackedConn is a hijacked connection that unregisters itself when it is closed.
type trackedConn struct {
	net.Conn
	remove func()
}

func (s trackedConn) Close() error {
	s.remove()
	return s.Conn.Close()
}
