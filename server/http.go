package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/api/spec/usage"
	"hone/loop"
)

// ShutdownGrace is how long requests may keep running after shutdown begins.
const ShutdownGrace = 5 * time.Second

// RunHTTP serves routes on listener until ctx ends, then shuts down gracefully. It calls ready once, concurrently.
func RunHTTP(ctx context.Context, listener net.Listener, routes http.Handler, ready func()) error {
	// Cancel long polls at shutdown, so that they do not delay it.
	base, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()

	server := &http.Server{
		Handler:           routes,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		BaseContext:       func(net.Listener) context.Context { return base },
	}

	unused := newUnusedConns()
	server.ConnState = unused.onStateChange

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve: %w", err)
		}
		return nil
	})

	group.Go(func() error {
		<-ctx.Done()
		cancel()

		// Requests that are still running after the grace period lose their connections.
		grace, cancelGrace := context.WithTimeout(context.WithoutCancel(ctx), ShutdownGrace)
		defer cancelGrace()
		unused.close()
		if err := server.Shutdown(grace); err != nil {
			return server.Close()
		}
		return nil
	})

	group.Go(func() error {
		ready()
		return nil
	})
	return group.Wait()
}

// unusedConns tracks connections that have not sent a request yet. Clients open more connections than they need,
// and Shutdown would wait five seconds for them.
type unusedConns struct {
	mu     sync.Mutex
	conns  map[net.Conn]struct{}
	closed bool
}

func newUnusedConns() *unusedConns { return &unusedConns{conns: make(map[net.Conn]struct{})} }

// onStateChange is the server's ConnState hook.
func (u *unusedConns) onStateChange(conn net.Conn, state http.ConnState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case state != http.StateNew:
		delete(u.conns, conn)
	case u.closed:
		conn.Close()
	default:
		u.conns[conn] = struct{}{}
	}
}

// close closes the unused connections, and all that are accepted later.
func (u *unusedConns) close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = true
	for conn := range u.conns {
		conn.Close()
	}
}

// isLoopback reports whether only this machine can reach a listen address.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address) // listenAt rejects an invalid one
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// listenAt listens on the address given by a flag.
func listenAt(ctx context.Context, flag, address string) (net.Listener, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, usage.Errorf("%s %q is not HOST:PORT: %v", flag, address, err)
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, loop.Conflict(flag, "%s is in use, perhaps by another server; choose another address", address)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, err)
	}
	return listener, nil
}
