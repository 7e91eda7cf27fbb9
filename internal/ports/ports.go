// Package ports gives a test the addresses of servers that it must know in advance: those of a cluster, and that of a server
// that restarts. Any other server listens on port 0.
//
// The kernel chooses each port. On Linux, a socket that is bound but does not listen then reserves the port until the test
// ends. A server can listen there, but no other test or outgoing connection is given the port, even while the server is down.
package ports

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
)

// Reserve returns a loopback address that belongs to this test.
func Reserve(t testing.TB) string {
	t.Helper()
	return ReserveRange(t, 1)
}

// ReserveRange returns the first of n loopback addresses with consecutive ports. A node takes the port after its own for
// Raft.
func ReserveRange(t testing.TB, n int) string {
	t.Helper()
	var first int
	var err error
	for range 100 {
		first, err = reserve(t, 0)
		for i := 1; i < n && err == nil; i++ {
			_, err = reserve(t, first+i)
		}
		if err == nil {
			return fmt.Sprint("127.0.0.1:", first)
		}
	}

	t.Fatalf("reserve %d ports: %v", n, err)
	return ""
}

// reserve binds a port, or any free port if it is 0, and returns its number.
func reserve(t testing.TB, port int) (int, error) {
	// The lock keeps a child process from inheriting the socket.
	syscall.ForkLock.RLock()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(socket)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return 0, err
	}

	if runtime.GOOS == "linux" {
		t.Cleanup(func() { _ = syscall.Close(socket) })
	} else {
		defer syscall.Close(socket) // elsewhere, the socket would keep the server from binding the port
	}

	// The option comes after the bind, which therefore fails on a port that another test has reserved.
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}); err != nil {
		return 0, err
	}
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}

	bound, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, err
	}
	return bound.(*syscall.SockaddrInet4).Port, nil
}
