package ca_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/server/ca"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func chainOf(certificate *tls.Certificate) (chain []*x509.Certificate) {
	for _, der := range certificate.Certificate {
		chain = append(chain, must(x509.ParseCertificate(der)))
	}
	return chain
}

// serve serves HTTP and HTTPS on one port, and returns its address.
func serve(t *testing.T, config *tls.Config, handler http.HandlerFunc) string {
	t.Helper()
	listener := ca.NewListener(must(net.Listen("tcp", "127.0.0.1:0")), config, true)
	server := &http.Server{Handler: handler}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
}

func TestTheFileIsTheWholeAuthority(t *testing.T) {
	a, other, path := must(ca.New()), must(ca.New()), ca.Path(t.TempDir())
	if err := a.Save(path); err != nil || must(os.Stat(path)).Mode() != 0o600 {
		t.Fatal(err)
	}
	if loaded := must(ca.Load(path)); loaded.Key("x") != a.Key("x") || loaded.Token("x").Encode() != a.Token("x").Encode() {
		t.Error("two nodes derive different keys")
	}
	if a.Key("x") == a.Key("y") || a.Key("x") == other.Key("x") || bytes.Contains(a.PEM(), []byte("PRIVATE")) {
		t.Error("a key is shared or public")
	}
	if announcing := must(ca.Parse(append(bytes.Clone(a.File()), other.PEM()...))); len(announcing.Pins()) != 2 || announcing.Pins()[1] != other.Pins()[0] || announcing.Key("x") != a.Key("x") {
		t.Errorf("with a successor: %v", announcing.Pins())
	}

	for name, file := range map[string][]byte{"empty": nil, "no key": a.PEM(), "truncated": a.File()[:len(a.File())-40], "another key": append(other.PEM(), a.File()...)} {
		if _, err := ca.Parse(file); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestCertificatesRenewThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := must(ca.New())
		identity := a.Identity("n1", "n1.example.com", "10.0.0.1")
		first := chainOf(must(identity.Certificate()))
		if err := errors.Join(first[0].VerifyHostname("n1.example.com"), first[0].VerifyHostname("10.0.0.1")); err != nil {
			t.Error(err)
		}

		for day := range 200 {
			if err := api.VerifyPinned(chainOf(must(identity.Certificate())), a.Pins(), time.Now().AddDate(0, 0, 59)); err != nil {
				t.Fatalf("day %d: %v", day, err)
			}
			time.Sleep(24 * time.Hour)
		}
		if err := api.VerifyPinned(first, a.Pins(), time.Now()); err == nil || !strings.Contains(err.Error(), "has expired") || !strings.Contains(err.Error(), "check the clocks") {
			t.Errorf("the first certificate: %v", err)
		}
	})
}

// C34: a token follows a redirect to any node of its cluster, and to no other server.
func TestAClientTrustsOnlyItsPinsC34(t *testing.T) {
	own, other := must(ca.New()), must(ca.New())
	var received atomic.Value
	record := func(w http.ResponseWriter, r *http.Request) {
		received.Store(r.Header.Get("Authorization"))
		_, _ = io.WriteString(w, "{}")
	}

	// The CA's certificate is public, so a foreign server can append it to its chain.
	borrowed := *must(other.Identity("n1").Certificate())
	borrowed.Certificate = [][]byte{borrowed.Certificate[0], must(own.Identity("n1").Certificate()).Certificate[1]}
	leader := serve(t, own.Identity("n2").ServerConfig("http/1.1", nil), record)
	foreign := serve(t, other.Identity("n1").ServerConfig("http/1.1", nil), record)
	redirectTo := func(to string) string {
		return serve(t, own.Identity("n1").ServerConfig("http/1.1", nil), func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, to+r.URL.Path, http.StatusTemporaryRedirect)
		})
	}

	for name, c := range map[string]struct {
		server  string
		pins    []api.CAPin
		problem string
	}{
		"a node":                    {leader, own.Pins(), ""},
		"a redirect to a node":      {redirectTo("https://" + leader), own.Pins(), ""},
		"the second pin":            {leader, append(other.Pins(), own.Pins()...), ""},
		"a wrong pin":               {foreign, own.Pins(), "not from the CA that the token pins"},
		"no pin":                    {leader, nil, "certificate"},
		"a borrowed CA certificate": {serve(t, &tls.Config{Certificates: []tls.Certificate{borrowed}}, record), own.Pins(), "unknown CA"},
		"a redirect elsewhere":      {redirectTo("https://" + foreign), own.Pins(), "not from the CA that the token pins"},
		"a redirect to plaintext":   {redirectTo("http://" + leader), own.Pins(), "uses http instead of https"},
	} {
		received.Store("")
		token := api.GenerateToken()
		token.Servers, token.Pins = []string{"https://" + c.server}, c.pins
		client := api.NewWithToken("", token.Encode())
		if strings.HasPrefix(name, "a redirect") { // the others must fail without retrying
			client.Patience = 0
		}

		client.Waiting = func(err error) { t.Errorf("%s: retried after %v", name, err) }
		_, err := client.Node(t.Context())
		if c.problem == "" && (err != nil || received.Load() != "Bearer "+token.Encode()) {
			t.Errorf("%s: %v, with the credentials %q", name, err, received.Load())
		}
		if c.problem != "" && (err == nil || !strings.Contains(err.Error(), c.problem) || received.Load() != "") {
			t.Errorf("%s: %v, with the credentials %q", name, err, received.Load())
		}
	}
}

// C34: the Raft port accepts only nodes, and a client that stays silent delays none of them.
func TestPeersAuthenticateEachOtherC34(t *testing.T) {
	own := must(ca.New())
	listener := ca.NewListener(must(net.Listen("tcp", "127.0.0.1:0")), own.Identity("n1").PeerConfig(), false)
	defer listener.Close()

	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = io.WriteString(conn, "welcome")
			_ = conn.Close()
		}
	}()
	defer must(net.Dial("tcp", listener.Addr().String())).Close()

	foreign := must(ca.New()).Identity("n2").PeerConfig()
	foreign.VerifyConnection = nil
	for name, config := range map[string]*tls.Config{"node": own.Identity("n2").PeerConfig(), "another CA": foreign, "no certificate": {InsecureSkipVerify: true}, "plaintext": nil} {
		conn := must(net.Dial("tcp", listener.Addr().String()))
		if config != nil {
			conn = tls.Client(conn, config)
		}
		if name != "node" {
			_, _ = io.WriteString(conn, "hello")
		}
		if got, _ := io.ReadAll(conn); (string(got) == "welcome") != (name == "node") {
			t.Errorf("%s: received %q", name, got)
		}
		_ = conn.Close()
	}
}

func TestAPublicCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "public.pem")
		renew := func(name string) {
			issued := must(must(ca.New()).Identity(name, "hone.example.com").Certificate())
			text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issued.Certificate[0]}),
				pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(issued.PrivateKey))})...)
			if err := ca.WriteSecret(file, text); err != nil {
				t.Fatal(err)
			}
		}
		renew("public")
		var log bytes.Buffer
		config := must(ca.New()).Identity("node").ServerConfig("http/1.1", must(ca.LoadKeyPair(file, file, slog.New(slog.NewTextHandler(&log, nil)))))
		expect := func(want, host string, protocols ...string) {
			t.Helper()
			near, far := net.Pipe()
			defer near.Close()

			go func() { _ = tls.Server(far, config).Handshake() }()
			client := tls.Client(near, &tls.Config{ServerName: host, NextProtos: protocols, InsecureSkipVerify: true})
			if err := client.Handshake(); err != nil {
				t.Fatal(err)
			}
			if got := client.ConnectionState().PeerCertificates[0].Subject.CommonName; got != want {
				t.Errorf("%s, %v: the certificate %s, want %s", host, protocols, got, want)
			}
		}
		expect("public", "hone.example.com")
		expect("node", "n1.example.com")
		expect("node", "10.0.0.1")
		expect("node", "hone.example.com", api.PinnedProtocol, "http/1.1")

		time.Sleep(100 * 24 * time.Hour)
		expect("public", "hone.example.com")
		if !strings.Contains(log.String(), "has expired") {
			t.Errorf("the log has %q", &log)
		}
		if err := os.WriteFile(file, []byte("-----BEGIN CERT"), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		expect("public", "hone.example.com")
		renew("renewed")
		time.Sleep(time.Minute)
		expect("renewed", "hone.example.com")
	})
}
