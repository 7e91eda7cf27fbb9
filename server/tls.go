package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/ca"
	"hone/server/httpapi/route"
	"hone/server/sso"
)

// TLSOptions configure a secure server. A server is also secure if its data directory has a CA, or if it listens
// beyond loopback without Options.InsecureListen.
type TLSOptions struct {
	// Secure enables TLS and tokens on loopback too.
	Secure bool
	// CA is the file of the cluster's CA. By default the first node creates one, and others get it with JoinToken.
	CA        string
	JoinToken string
	// Certificate and Key are the PEM files of a public certificate, for clients that have no pin. A pin is the
	// fingerprint of the cluster's CA, which a token carries.
	Certificate, Key string
	// AllowHTTP also accepts clients without TLS, such as a proxy. They need tokens like all others.
	AllowHTTP bool
	// Migrating also accepts clients and nodes without TLS, and connects to such nodes.
	Migrating bool
	// SSO enables single sign-on, and so also TLS and tokens.
	SSO *sso.Config
}

// nodeTLS is the transport security of a node (C34). Its methods treat nil as a server without TLS.
type nodeTLS struct {
	options   TLSOptions
	authority *ca.Authority // the cluster's CA
	identity  *ca.Identity  // this node's certificate, which that CA signs
	public    *ca.KeyPair   // the public certificate of the options, or nil
}

// wantsTLS reports whether the server is secure.
func (o *Options) wantsTLS() (bool, error) {
	flags := o.TLS
	requested := flags.Secure || flags.CA != "" || flags.Certificate != "" ||
		flags.AllowHTTP || flags.Migrating || flags.SSO != nil
	hasCA := exists(ca.Path(o.Dir))
	switch {
	case o.InsecureListen && requested:
		return false, usage.Errorf(
			"--insecure-listen disables TLS and tokens, which the other flags ask for: remove it")
	case o.InsecureListen && hasCA:
		return false, usage.Errorf("%s makes this a secure server: remove --insecure-listen", ca.Path(o.Dir))
	case o.InsecureListen || requested || hasCA:
		return !o.InsecureListen, nil
	}

	// The peer address is opened only after the CA is created. Check it now, so that a mistyped address does not count
	// as exposed and leave a CA behind.
	if _, _, err := net.SplitHostPort(o.Peers.Listen); o.Peers.Listen != "" && err != nil {
		return false, usage.Errorf("--peer-listen %q is not HOST:PORT: %v", o.Peers.Listen, err)
	}

	// No flag decides it. The server is secure if it listens beyond loopback (a peer address with certificates of its
	// own does not count), or if it is a new node that joins with a Hone token.
	exposedToPeers := o.Peers.Listen != "" && o.Peers.Certificates == nil && !isLoopback(o.Peers.Listen)
	joinsWithToken := len(o.Peers.Join) > 0 && api.IsToken(flags.JoinToken) && !exists(RaftDir(o.Dir))
	return o.exposedToClients() || exposedToPeers || joinsWithToken, nil
}

// exposedToClients reports whether other machines can reach the HTTP or the Flight SQL address.
func (o *Options) exposedToClients() bool {
	return !isLoopback(o.Listen) || (o.Flight != "" && !isLoopback(o.Flight))
}

// exists reports whether a path exists. An error other than its absence counts as existence.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// openTLS finds, fetches or creates the cluster's CA. The caller has locked the data directory.
func (o *Options) openTLS(ctx context.Context, listenAddr net.Addr) (_ *nodeTLS, err error) {
	s := &nodeTLS{options: o.TLS}
	if s.options.Certificate != "" {
		s.public, err = ca.LoadKeyPair(s.options.Certificate, s.options.Key, o.Logger)
		if err != nil {
			return nil, &loop.Error{Field: "--tls-cert", Problem: err.Error()}
		}
	}

	caPath := ca.Path(o.Dir)
	switch {
	case s.options.CA != "":
		s.authority, err = o.adoptCA(caPath)
	case exists(caPath):
		s.authority, err = ca.Load(caPath)
	case o.Peers.Clustered && exists(RaftDir(o.Dir)):
		// Each node would create a CA of its own, and trust no other node.
		err = invalid.Errorf("--ca", "%s belongs to a cluster, but has no CA", o.Dir).
			WithRemedy("pass the cluster's CA, or a new one from hone cluster ca --create, to all nodes, as docs/reference/security.md describes; or pass --insecure-listen")
	case len(o.Peers.Join) > 0:
		s.authority, err = o.redeemJoinToken(ctx)
	default:
		s.authority, err = ca.New()
	}

	if err == nil && !exists(caPath) {
		err = s.authority.Save(caPath)
	}
	if err != nil {
		return nil, err
	}
	s.identity = s.authority.Identity(o.Peers.Node, o.certifiedHosts(listenAddr)...)
	return s, nil
}

// adoptCA copies the CA of --ca into the data directory. If the directory has a different CA, that CA is saved under
// another name first, because there may be no other copy of its key.
func (o *Options) adoptCA(caPath string) (*ca.Authority, error) {
	given, err := ca.Load(o.TLS.CA)
	if err != nil {
		return nil, &loop.Error{Field: "--ca", Problem: err.Error()}
	}

	if previous, err := ca.Load(caPath); err == nil && previous.Pins()[0] != given.Pins()[0] {
		backupPath := filepath.Join(o.Dir, "ca-"+previous.Pins()[0].String()+".key")
		if err := previous.Save(backupPath); err != nil {
			return nil, err
		}
		o.Logger.Warn("--ca replaces this node's CA: nodes and tokens that know only the previous one cannot connect",
			"previous", backupPath)
	}
	return given, given.Save(caPath)
}

// redeemJoinToken exchanges the one-time node token for the cluster's CA.
func (o *Options) redeemJoinToken(ctx context.Context) (*ca.Authority, error) {
	if !api.IsToken(o.TLS.JoinToken) {
		return nil, usage.Errorf(
			"--join needs a node token in HONE_TOKEN or HONE_TOKEN_FILE: run hone token create %s --role node; for a cluster without TLS pass --insecure-listen",
			o.Peers.Node)
	}

	token, err := api.ParseToken(o.TLS.JoinToken)
	if err != nil {
		return nil, err
	}

	if len(token.Pins) == 0 {
		return nil, invalid.Errorf("token",
			"it was created through a proxy, so it does not identify the cluster's CA").
			WithRemedy("create it with --server set to a node")
	}

	client := directClient(token, o.Peers.Join...)
	defer client.HTTP.CloseIdleConnections()

	client.Patience = joinTimeout

	// The second argument identifies the token's holder. Retries of this call repeat it; no other process can.
	file, err := client.RedeemNodeToken(ctx, o.Peers.Node+"/"+rand.Text())
	if err != nil {
		return nil, o.Peers.joinError(err)
	}
	return ca.Parse(file)
}

// certifiedHosts lists the names and addresses by which clients may reach this node.
func (o *Options) certifiedHosts(listenAddr net.Addr) []string {
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	for _, address := range slices.Concat(o.Hosts, []string{o.Listen, o.Flight, o.Peers.advertised(listenAddr)}) {
		if host, _, err := net.SplitHostPort(address); err == nil {
			address = host
		}
		if !net.ParseIP(address).IsUnspecified() {
			hosts = append(hosts, address)
		}
	}

	if o.exposedToClients() {
		interfaceAddrs, _ := net.InterfaceAddrs() // without them, clients can still use a name
		for _, address := range interfaceAddrs {
			if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
				hosts = append(hosts, network.IP.String())
			}
		}
	}
	return hosts
}

// url returns the URL that the node registers. While it migrates, nodes without TLS must be able to use it.
func (s *nodeTLS) url(address string) string {
	if s == nil || s.options.Migrating {
		return "http://" + address
	}
	return "https://" + address
}

// httpListener accepts plaintext too, so that guard can tell such clients what is wrong.
func (s *nodeTLS) httpListener(tcp net.Listener) net.Listener {
	if s == nil {
		return tcp
	}
	return ca.NewListener(tcp, s.identity.ServerConfig("http/1.1", s.public), true)
}

// flightListener is the listener for Flight SQL. It accepts plaintext only if the options allow that.
func (s *nodeTLS) flightListener(tcp net.Listener) net.Listener {
	if s == nil {
		return tcp
	}
	return ca.NewListener(tcp, s.identity.ServerConfig("h2", s.public), s.options.AllowHTTP || s.options.Migrating)
}

// guard serves the CA's certificate, and rejects plaintext requests other than health checks.
func (s *nodeTLS) guard(next http.Handler) http.Handler {
	if s == nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case path == api.CAPath && r.Method == http.MethodGet:
			w.Header().Set("Content-Type", "application/x-pem-file")
			_, _ = w.Write(s.authority.PEM())
		case r.TLS != nil || path == "/healthz" || path == "/readyz":
			next.ServeHTTP(w, r)
		case (s.options.AllowHTTP || s.options.Migrating) && path != api.RedeemPath:
			// Redeeming a node token returns the CA's key, so that route always needs TLS.
			next.ServeHTTP(w, r)
		default:
			route.WriteProblem(w, api.NewProblem(http.StatusBadRequest,
				"this server requires TLS: set HONE_TOKEN or HONE_TOKEN_FILE, and leave out the server's URL or begin it with https://; in a browser, use hone open"))
		}
	})
}

// clientConfig returns the TLS configuration for requests to the other nodes.
func (s *nodeTLS) clientConfig() *tls.Config {
	if s == nil {
		return nil
	}
	return api.NewWithToken("", s.authority.Token(ca.NodeToken).Encode()).TLSConfig()
}

// caFile returns the content of the CA's file, which a joining node receives.
func (s *nodeTLS) caFile() []byte {
	if s == nil {
		return nil
	}
	return s.authority.File()
}

// client returns a client with this node's own credentials, for the nodes at the given addresses or URLs.
func (s *nodeTLS) client(addresses ...string) *api.Client {
	if s == nil {
		return api.New(strings.Join(addresses, ","))
	}
	return directClient(s.authority.Token(ca.NodeToken), addresses...)
}

// directClient returns a client that uses TLS, no proxy, and trusts only the token's pins.
func directClient(token api.Token, addresses ...string) *api.Client {
	token.Servers = lists.Map(addresses, withTLS)
	client := api.NewWithToken("", token.Encode())
	client.HTTP.Transport.(*http.Transport).Proxy = nil
	return client
}

// withTLS returns the https URL of an address or URL.
func withTLS(address string) string {
	return "https://" + strings.TrimRight(strings.TrimPrefix(strings.TrimPrefix(address, "http://"), "https://"), "/")
}
