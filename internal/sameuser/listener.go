// Package sameuser limits a listener on loopback to the processes of the user who runs it, and of root (C33).
//
// Only Linux tells who owns the other end of a TCP connection. Elsewhere, [Restrict] fails.
package sameuser

import (
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// Restrict returns a listener that accepts only the connections of this user and of root. It sends the text refusal to
// any other connection, and closes that. It fails if the system cannot tell a connection's user.
func Restrict(listener net.Listener, refusal string) (net.Listener, error) {
	if err := checkSupport(listener.Addr()); err != nil {
		return nil, fmt.Errorf("this system does not tell which user has opened a connection: %w", err)
	}
	isAllowed := func(user int) bool { return user == os.Geteuid() || user == 0 }
	return &restricted{Listener: listener, refusal: refusal, isAllowed: isAllowed}, nil
}

type restricted struct {
	net.Listener
	refusal   string
	isAllowed func(user int) bool
}

func (l *restricted) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if user, err := userOf(conn); err == nil && l.isAllowed(user) {
			return conn, nil
		}
		go l.refuse(conn)
	}
}

// refuse waits for the request before it responds, and for the client before it closes the connection. Otherwise the
// client may report a broken connection instead of the refusal.
func (l *restricted) refuse(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = conn.Read(make([]byte, 1))
	_, _ = io.WriteString(conn, l.refusal)
	_, _ = io.Copy(io.Discard, conn)
}
