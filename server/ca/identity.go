package ca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"hone/api"
)

const (
	certificateLifetime = 90 * 24 * time.Hour
	renewAfter          = 30 * 24 * time.Hour
)

// Identity is a node's certificate, which renews itself. It is safe for concurrent use.
type Identity struct {
	authority *Authority
	node      string
	hosts     []string

	mu       sync.Mutex
	current  *tls.Certificate
	issuedAt time.Time
}

// Identity returns the identity of a node. hosts are the names and IP addresses that its certificates list, for clients
// that check them.
func (a *Authority) Identity(node string, hosts ...string) *Identity {
	return &Identity{authority: a, node: node, hosts: slices.Compact(slices.Sorted(slices.Values(hosts)))}
}

// Certificate returns the current certificate, with the CA's in its chain. It issues a new one, with a new key, after a
// third of the lifetime or if the clock was set back.
func (i *Identity) Certificate() (*tls.Certificate, error) {
	i.mu.Lock()
	defer i.mu.Unlock()

	now := time.Now().Round(0) // certificates go by the wall clock

	// The age is negative if the clock was set back. The certificate is backdated by clockSkew, so it survives a small
	// step.
	age := now.Sub(i.issuedAt)
	if i.current != nil && age > -clockSkew/2 && age < renewAfter {
		return i.current, nil
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: i.node},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              now.Add(certificateLifetime),
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}

	for _, host := range i.hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if host != "" {
			template.DNSNames = append(template.DNSNames, host)
		}
	}

	issuer := i.authority.certificates[0] // the CA's own; a second one is its successor's
	leaf, err := x509.CreateCertificate(rand.Reader, template, issuer, &key.PublicKey, i.authority.key)
	if err != nil {
		return nil, fmt.Errorf("issue the node's certificate: %w", err)
	}
	i.current = &tls.Certificate{Certificate: [][]byte{leaf, issuer.Raw}, PrivateKey: key}
	i.issuedAt = now
	return i.current, nil
}

// ServerConfig returns the TLS configuration of a port for clients, which speaks the given ALPN protocol. A client that
// pins the cluster's CA announces api.PinnedProtocol, and gets the node's own certificate. Other clients get the public
// certificate, if there is one and it is for the host that they ask for.
func (i *Identity) ServerConfig(protocol string, public *KeyPair) *tls.Config {
	return &tls.Config{
		NextProtos: []string{protocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if public != nil && hello.ServerName != "" && !slices.Contains(hello.SupportedProtos, api.PinnedProtocol) {
				if certificate := public.Certificate(); hello.SupportsCertificate(certificate) == nil {
					return certificate, nil
				}
			}
			return i.Certificate()
		},
		// A session ticket arrives after the handshake and makes the socket readable. A client that polls the socket
		// would mistake it for the beginning of the response.
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}

// PeerConfig returns the configuration of both ends of a connection between nodes: mutual TLS with the cluster's CA.
func (i *Identity) PeerConfig() *tls.Config {
	pins := i.authority.Pins()[:1] // the hash that identifies the CA, without that of an announced successor
	return &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return i.Certificate() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return i.Certificate()
		},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // VerifyConnection replaces the default verification
		VerifyConnection: func(s tls.ConnectionState) error {
			return api.VerifyPinned(s.PeerCertificates, pins, time.Now())
		},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}
