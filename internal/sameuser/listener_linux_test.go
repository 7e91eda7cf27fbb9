package sameuser

import (
	"io"
	"net"
	"os"
	"testing"
)

func listen(t *testing.T, address string) *restricted {
	t.Helper()
	plain, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = plain.Close() })
	listener, err := Restrict(plain, "refused")
	if err != nil {
		t.Fatal(err)
	}
	return listener.(*restricted)
}

func dial(t *testing.T, listener net.Listener, text string) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = io.WriteString(conn, text)
	return conn.(*net.TCPConn)
}

func TestAnotherUsersConnectionIsRefusedC33(t *testing.T) {
	listener := listen(t, "127.0.0.1:0")
	listener.isAllowed = func(user int) bool { return user != os.Geteuid() }
	go func() { _, _ = listener.Accept() }()
	conn := dial(t, listener, "request")
	_ = conn.CloseWrite()

	if response, err := io.ReadAll(conn); string(response) != "refused" {
		t.Errorf("the response is %q (%v)", response, err)
	}
}

// Otherwise any user could send a request and close the socket, which then seems to be root's.
func TestOnlyAConnectionThatAProcessStillHasIsAcceptedC33(t *testing.T) {
	listener := listen(t, "127.0.0.1:0")
	_ = dial(t, listener, "closed").Close()
	reset := dial(t, listener, "reset")
	_ = reset.SetLinger(0)
	_ = reset.Close()
	_ = dial(t, listener, "open").CloseWrite()

	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if request, err := io.ReadAll(conn); string(request) != "open" {
		t.Errorf("the accepted request is %q (%v)", request, err)
	}
}
