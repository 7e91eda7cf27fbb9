package cmdutil

import (
	"cmp"
	"net"
	"net/netip"
	"strconv"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
)

// LoopbackAddress returns the address of a command that serves only this machine: its flag --listen, or else its flag
// --port if it has one, or else a free port.
func LoopbackAddress(cmd *cli.Command) (string, error) {
	address := cmp.Or(cmd.String("listen"), "127.0.0.1:"+strconv.Itoa(cmd.Int("port")))
	host, port, _ := net.SplitHostPort(address) // both are empty if it is malformed
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", usage.Errorf("--listen %q is not HOST:PORT: for example 127.0.0.1:8080", address)
	}
	ip, _ := netip.ParseAddr(host)
	if host != "localhost" && !ip.IsLoopback() {
		return "", usage.Errorf("--listen %s: this command serves only this machine; use 127.0.0.1:%s, and forward it with ssh -L",
			address, port)
	}
	return address, nil
}
