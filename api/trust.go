package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"hone/loop"
)

// A secure cluster has a CA of its own, which the system does not trust. A Hone token therefore carries the addresses
// of the nodes and a pin of that CA, and a client with the token accepts the certificates that the pinned CA signed.

// CAPin identifies a CA: it is the SHA-256 of its certificate's SubjectPublicKeyInfo (RFC 7469).
type CAPin [32]byte

// PinOf returns the pin of a CA's certificate.
func PinOf(ca *x509.Certificate) CAPin { return sha256.Sum256(ca.RawSubjectPublicKeyInfo) }

// String abbreviates the pin for messages.
func (p CAPin) String() string { return hex.EncodeToString(p[:6]) }

// PinnedProtocol is offered in ALPN, beside HTTP/1.1, by clients that have a pin. A node then presents the certificate
// from the cluster's CA, even if it has a public one for that host name.
const PinnedProtocol = "hone-pinned"

// CAPath is where a secure node serves the certificate of the cluster's CA, as PEM, without authentication.
const CAPath = "/ca.pem"

// TrustError means that a server's certificate was rejected. Nothing was sent to that server.
type TrustError struct{ Reason string }

func (e *TrustError) Error() string { return e.Reason }

// VerifyPinned checks a peer's chain, which must include a pinned CA, and returns a *TrustError or nil. It ignores
// host names: a cluster's CA certifies only its nodes, so they may be reached by any address (C34).
func VerifyPinned(chain []*x509.Certificate, pins []CAPin, now time.Time) error {
	i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return slices.Contains(pins, PinOf(c)) })

	// chain[0] is the server's own certificate, so the CA must come after it.
	if i < 1 {
		return &TrustError{
			fmt.Sprintf("the server's certificate is not from the CA that the token pins (%s): the token is for another cluster, the cluster has a new CA, or a proxy terminates TLS",
				pins[0]),
		}
	}
	roots := x509.NewCertPool()
	roots.AddCert(chain[i])
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now})
	return explainCertificate(err)
}

// explainCertificate converts an error of certificate verification to a *TrustError with a remedy. It returns any
// other error unchanged.
func explainCertificate(err error) error {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	_, unknownCA := errors.AsType[x509.UnknownAuthorityError](err)
	_, wrongHost := errors.AsType[x509.HostnameError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return &TrustError{
			fmt.Sprintf("the server's certificate has expired or is not valid yet (%s): check the clocks of both machines, or renew the certificate if it is your own",
				invalid.Detail),
		}
	case unknownCA:
		return &TrustError{
			"the server's certificate is from an unknown CA: for a secure cluster, set HONE_TOKEN or HONE_TOKEN_FILE to one of its tokens, or pass --pin to hone login; for a proxy, name its CA in SSL_CERT_FILE",
		}
	case isInvalid, wrongHost:
		return &TrustError{"the server's certificate is rejected: " + err.Error()}
	}

	return err
}

// NewWithToken is [New] with a bearer token. A Hone token also supplies the servers, if the list is "", and the CA to
// trust; the default scheme is then https. Servers that the list adds to the token's may instead have a certificate
// from one of the system's CAs, as a proxy has.
func NewWithToken(servers, token string) *Client {
	t, err := ParseToken(token)
	// A token that is not Hone's is meant for a proxy, and is sent as it is. A damaged Hone token is an error.
	if err != nil {
		c := New(servers)
		c.Token = token
		if IsToken(token) {
			c.parseErr = err
		}
		return c
	}

	list := strings.Split(cmp.Or(strings.TrimSpace(servers), strings.Join(t.Servers, ",")), ",")
	for i, server := range list {
		server = strings.TrimSpace(server)
		if server != "" && !strings.Contains(server, "://") {
			list[i] = "https://" + server
		}
	}

	c := New(strings.Join(list, ","))
	c.Token = token

	// Of the servers that the token does not list, those with https may have a public certificate. Plain http is
	// allowed only on loopback.
	var public []string
	for _, server := range c.Servers.configured {
		u, err := url.Parse(server)
		switch {
		case err != nil || slices.Contains(t.Servers, server):
			// New has already rejected an invalid URL, and the token's own servers need no exception.
		case u.Scheme == "https":
			public = append(public, u.Hostname())
		case u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
			c.parseErr = cmp.Or(c.parseErr, error(&loop.Error{
				Field:   "server",
				Problem: server + " would receive the token unencrypted",
				Remedy:  "write https://, or omit --server and HONE_SERVER to use the token's addresses",
			}))
		}
	}

	if len(t.Pins) > 0 {
		c.caPins = t.Pins
		c.publicHosts = public
		c.SetTransport(c.HTTP.Transport.(*http.Transport)) // replaces it with a copy that checks the pins
	}
	return c
}

// Err returns the error in the client's servers or token, which every request would return.
func (c *Client) Err() error { return c.parseErr }

// TLSConfig returns a new TLS configuration that trusts what the client trusts, or nil if the client has no pin.
func (c *Client) TLSConfig() *tls.Config {
	if len(c.caPins) == 0 {
		return nil
	}
	return &tls.Config{
		InsecureSkipVerify:          true, // VerifyConnection replaces the default verification
		VerifyConnection:            c.verify,
		NextProtos:                  []string{PinnedProtocol, "http/1.1"},
		DynamicRecordSizingDisabled: true,
	}
}

// verify accepts a certificate from a pinned CA, or a public one for a host that the user named.
func (c *Client) verify(s tls.ConnectionState) error {
	err := VerifyPinned(s.PeerCertificates, c.caPins, time.Now())
	if err == nil {
		return nil
	}

	for _, host := range c.publicHosts {
		// Skip the hosts that this connection is not for. ServerName is "" for an IP address, which may be any of them.
		if s.ServerName != "" && !strings.EqualFold(s.ServerName, strings.TrimSuffix(host, ".")) {
			continue
		}

		intermediates := x509.NewCertPool()
		for _, certificate := range s.PeerCertificates[1:] {
			intermediates.AddCert(certificate)
		}
		_, verifyErr := s.PeerCertificates[0].Verify(x509.VerifyOptions{DNSName: host, Intermediates: intermediates})
		if verifyErr == nil {
			return nil
		}
		// An invalid public certificate, such as an expired one, explains the failure better than the missing pin.
		if _, invalid := errors.AsType[x509.CertificateInvalidError](verifyErr); invalid {
			err = explainCertificate(verifyErr)
		}
	}

	return err
}

// SetTransport makes the client connect through t or, if it has a pin, through a copy of t that checks the pin.
func (c *Client) SetTransport(t *http.Transport) {
	if config := c.TLSConfig(); config != nil {
		t = t.Clone()
		t.TLSClientConfig = config
		// config offers only HTTP/1.1, so undo the original's support for HTTP/2.
		t.ForceAttemptHTTP2 = false
		t.TLSNextProto = nil
		// With the default of 2, concurrent requests would repeat handshakes.
		t.MaxIdleConnsPerHost = cmp.Or(t.MaxIdleConnsPerHost, 64)
		c.pinnedTransport = t
	}
	c.HTTP = &http.Client{Transport: t}
}

// CA returns the certificate of the cluster's CA as PEM, followed by its successor's if there is one.
func (c *Client) CA(ctx context.Context) ([]byte, error) {
	text, _, err := c.fetchCA(ctx)
	return text, err
}

// fetchCA returns what [Client.CA] returns. direct reports whether the connection's certificate is from a pinned CA,
// which shows that the client reached a node itself, and not a proxy.
func (c *Client) fetchCA(ctx context.Context) (text []byte, direct bool, err error) {
	resp, err := c.send(ctx, request{method: http.MethodGet, path: CAPath})
	if errors.Is(err, loop.ErrNotFound) {
		return nil, false, loop.NotFound("server", "%s has no CA and uses no tokens: start it with --secure", c.Servers)
	} else if err != nil {
		return nil, false, err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	direct = len(c.caPins) > 0 && resp.TLS != nil && VerifyPinned(resp.TLS.PeerCertificates, c.caPins, time.Now()) == nil
	return text, direct, err
}

// GenerateToken returns a random token, which the cluster does not know yet, with the addresses of all nodes and the
// pins of their CA. If the client reaches the cluster through a proxy, the token has the proxy's address instead.
func (c *Client) GenerateToken(ctx context.Context) (Token, error) {
	t := GenerateToken()
	text, direct, err := c.fetchCA(ctx)
	if err != nil || !direct {
		t.Servers = slices.Clone(c.Servers.configured)
		return t, err
	}

	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return t, fmt.Errorf("GET %s: %w", CAPath, err)
		}
		t.Pins = append(t.Pins, PinOf(certificate))
	}

	cluster, err := c.Cluster(ctx)
	for _, m := range cluster.Members {
		if _, address, ok := strings.Cut(m.URL, "://"); ok {
			t.Servers = append(t.Servers, "https://"+address) // a node that is migrating to TLS registers http
		}
	}
	return t, err
}
