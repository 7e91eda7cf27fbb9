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

type connection struct {
	credential credential
	// end must not block. It may be called repeatedly, but not after the connection was removed.
	end func()
}

func (c *connections) add(by credential, end func()) (remove func()) {
	added := &connection{by, end}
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

// sweep ends the connections whose credential has ended. It calls ended without the lock, since that may wait for Apply.
func (c *connections) sweep(ended func(credential) bool) {
	over, some := map[credential]bool{}, false
	c.mu.Lock()
	for open := range c.open {
		over[open.credential] = false
	}
	c.mu.Unlock()
	for by := range over {
		over[by] = ended(by)
		some = some || over[by]
	}
	if !some {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for open := range c.open {
		if over[open.credential] {
			open.end()
		}
	}
}

// addRequest registers an HTTP request until done is called, and the socket that it may become until that is closed.
func (c *connections) addRequest(by credential, w http.ResponseWriter, r *http.Request) (_ http.ResponseWriter, _ *http.Request, done func()) {
	ctx, cancel := context.WithCancel(r.Context())
	control := http.NewResponseController(w)
	remove := c.add(by, func() {
		// The deadlines unblock a handler that waits for the client, and keep a cut response from looking complete.
		// They are unsupported only without a connection.
		_ = control.SetWriteDeadline(time.Unix(1, 0))
		_ = control.SetReadDeadline(time.Unix(1, 0))
		cancel()
	})
	if r.Header.Get("Upgrade") != "" {
		w = &upgrading{w, c, by}
	}
	return w, r.WithContext(ctx), func() { remove(); cancel() }
}

// upgrading registers a hijacked connection, which may outlive its handler.
type upgrading struct {
	http.ResponseWriter
	connections *connections
	credential  credential
}

// Hijack implements [http.Hijacker].
func (u *upgrading) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	remove := u.connections.add(u.credential, sync.OnceFunc(func() { go closeQuietly(conn) })) // closing TLS may block
	return socket{conn, remove}, buffered, nil
}

func closeQuietly(c io.Closer) { _ = c.Close() }

// Unwrap supports [http.ResponseController].
func (u *upgrading) Unwrap() http.ResponseWriter { return u.ResponseWriter }

type socket struct {
	net.Conn
	remove func()
}

func (s socket) Close() error {
	s.remove()
	return s.Conn.Close()
}
