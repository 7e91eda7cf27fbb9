package ports

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

func TestAPortStaysReservedWhileItsServerIsDown(t *testing.T) {
	address := ReserveRange(t, 2)
	first := int(netip.MustParseAddrPort(address).Port())

	for range 2 {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()

		for _, port := range []int{first, first + 1} {
			if _, err := reserve(t, port); !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("a second reservation of port %d: got %v, want EADDRINUSE", port, err)
			}
		}
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a connection without a server: got %v, want ECONNREFUSED", err)
		}
	}
}
