package server

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator/replica"
	"hone/server/ca"
)

// C34: no port is reachable from other machines without TLS, unless a flag says so.
func TestWhichServersAreSecureC34(t *testing.T) {
	const local = "127.0.0.1:7070"
	withCA, token := t.TempDir(), api.GenerateToken().Encode()
	if err := os.WriteFile(ca.Path(withCA), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{Listen: local}, "false"},
		{Options{Listen: "localhost:7070", Flight: "[::1]:7079"}, "false"},
		{Options{Listen: "0.0.0.0:7070"}, "true"},
		{Options{Listen: ":7070"}, "true"},
		{Options{Listen: "n1:7070"}, "true"},
		{Options{Listen: local, Flight: "[::]:7079"}, "true"},
		{Options{Listen: local, Peers: PeerOptions{Listen: "0.0.0.0:7071"}}, "true"},
		{Options{Listen: local, Peers: PeerOptions{Listen: "0.0.0.0:7071", Certificates: new(replica.Certificates)}}, "false"},
		{Options{Listen: local, TLS: TLSOptions{Secure: true}}, "true"},
		{Options{Listen: local, TLS: TLSOptions{AllowHTTP: true}}, "true"},
		{Options{Listen: local, Dir: withCA}, "true"},
		{Options{Listen: local, Peers: PeerOptions{Join: []string{"n1"}}, TLS: TLSOptions{JoinToken: token}}, "true"},
		{Options{Listen: local, Peers: PeerOptions{Join: []string{"n1"}}, TLS: TLSOptions{JoinToken: "for a proxy"}}, "false"},
		{Options{Listen: "0.0.0.0:7070", InsecureListen: true}, "false"},
		{Options{Listen: local, InsecureListen: true, TLS: TLSOptions{Secure: true}}, "remove it"},
		{Options{Listen: local, InsecureListen: true, Dir: withCA}, "remove --insecure-listen"},
	} {
		secure, err := c.o.wantsTLS()
		if err == nil && fmt.Sprint(secure) != c.want || err != nil && !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%+v: %v, %v; want %s", c.o, secure, err, c.want)
		}
	}
}

func TestWhereANodeGetsItsCA(t *testing.T) {
	open := func(o Options) (api.CAPin, error) {
		o.Logger = slog.New(slog.DiscardHandler)
		s, err := o.openTLS(t.Context(), &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return api.CAPin{}, err
		}
		return s.authority.Pins()[0], nil
	}
	first, second, member := t.TempDir(), t.TempDir(), t.TempDir()
	created, err := open(Options{Dir: first})
	if again, _ := open(Options{Dir: first}); err != nil || again != created {
		t.Fatalf("created %s, and then %s: %v", created, again, err)
	}

	replaced, _ := open(Options{Dir: second})
	if given, err := open(Options{Dir: second, TLS: TLSOptions{CA: ca.Path(first)}}); err != nil || given != created {
		t.Errorf("--ca: %s, %v", given, err)
	}
	if kept, _ := open(Options{Dir: second}); kept != created || !exists(filepath.Join(second, "ca-"+replaced.String()+".key")) {
		t.Error("--ca was not copied, or the previous CA was lost")
	}

	if _, err := open(Options{Dir: member, Peers: PeerOptions{Join: []string{"n1"}}}); err == nil || !strings.Contains(err.Error(), "--role node") {
		t.Errorf("joining without a token: %v", err)
	}
	if err := os.Mkdir(RaftDir(member), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := open(Options{Dir: member, Peers: PeerOptions{Clustered: true}}); err == nil || exists(ca.Path(member)) {
		t.Errorf("a member of a plain cluster created a CA that no other node has: %v", err)
	}
}
