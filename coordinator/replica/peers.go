package replica

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"hone/api"
)

// Peers configures the Raft transport between nodes.
type Peers struct {
	// Listener accepts connections from other nodes.
	Listener net.Listener
	// Address is the advertised HOST:PORT. Default: the Listener's address.
	Address string
	// Certificates enables mutual TLS; nil for plain TCP.
	Certificates *Certificates
	// Dial, if set, connects to a peer's HOST:PORT instead. It and Listener then provide TLS.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// peerTimeout bounds one RPC to a peer. For a snapshot it applies per 256 KiB.
const peerTimeout = 5 * time.Second

// Transport is a raft transport that supports pre-vote and closing.
type Transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// orderedTransport disables raft's heartbeat fast path. The fast path runs, concurrently with the main loop, a function
// that is safe only in that loop (hashicorp/raft issue 695: diverging logs). Heartbeats therefore queue in the main
// loop, and the timeouts allow for a slow disk.
type orderedTransport struct{ Transport }

func (orderedTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// newTransport creates the node's transport: the one in its hooks, an in-memory one if it has no peers, or else TCP.
func (n *Node) newTransport(logger hclog.Logger) (Transport, error) {
	if n.o.Hooks.Transport != nil {
		return orderedTransport{n.o.Hooks.Transport}, nil
	}
	if n.o.Peers == nil {
		_, inmem := raft.NewInmemTransport(raft.ServerAddress(n.o.Name))
		return orderedTransport{inmem}, nil
	}

	s, err := newStream(n.o.Peers, handshake{n.Cluster(), n.o.Name})
	if err != nil {
		return nil, fmt.Errorf("listen to peers: %w", err)
	}

	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  s,
		MaxPool: 3, // idle connections per peer
		Timeout: peerTimeout,
		Logger:  logger,
	})
	return namedTransport{orderedTransport{network}, n}, nil
}

// address returns this node's peer address, or "" if it has none.
func (n *Node) address() string {
	switch {
	case n.o.Hooks.Transport != nil:
		return string(n.o.Hooks.Transport.LocalAddr())
	case n.o.Peers == nil:
		return ""
	case n.o.Peers.Address != "":
		return n.o.Peers.Address
	default:
		return n.o.Peers.Listener.Addr().String()
	}
}

// namedTransport dials peers as NAME@HOST:PORT, at their most recently registered address; raft's configuration keeps
// the address that a node joined with. If that address now belongs to another node, as happens with containers, raft
// would count one node's vote twice.
type namedTransport struct {
	Transport
	n *Node
}

// resolve returns the NAME@HOST:PORT to dial for a peer.
func (t namedTransport) resolve(id raft.ServerID, configured raft.ServerAddress) raft.ServerAddress {
	// A heartbeat must not wait for the state's lock: an entry that is slow to apply would cause an election. So the
	// registered address is cached, and refreshed only if the lock is free.
	if m := t.n.machine; m.mu.TryRLock() {
		registered, _ := m.state.Node(string(id))
		m.mu.RUnlock()
		t.n.addresses.Store(id, registered.Address)
	}

	// A recently discovered address overrides the registered one, which overrides raft's.
	address := string(configured)
	if registered, ok := t.n.addresses.Load(id); ok && registered != "" {
		address = registered.(string)
	}
	if found, ok := t.n.discovered.Load(string(id)); ok && time.Since(found.(discoveredAddress).at) < discoveryTTL {
		address = found.(discoveredAddress).address
	}
	return raft.ServerAddress(string(id) + "@" + address)
}

// EncodePeer makes raft record its vote by node name, because the address may belong to another node by the next vote
// request.
func (t namedTransport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

func (t namedTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	return t.Transport.AppendEntriesPipeline(id, t.resolve(id, to))
}

func (t namedTransport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return t.Transport.AppendEntries(id, t.resolve(id, to), req, resp)
}

func (t namedTransport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return t.Transport.RequestVote(id, t.resolve(id, to), req, resp)
}

func (t namedTransport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return t.Transport.RequestPreVote(id, t.resolve(id, to), req, resp)
}

func (t namedTransport) InstallSnapshot(
	id raft.ServerID,
	to raft.ServerAddress,
	req *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse,
	state io.Reader,
) error {
	return t.Transport.InstallSnapshot(id, t.resolve(id, to), req, resp, state)
}

func (t namedTransport) TimeoutNow(
	id raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return t.Transport.TimeoutNow(id, t.resolve(id, to), req, resp)
}

// stream is the raft.StreamLayer: TCP, with TLS if there are certificates. The dialer first sends a handshake that
// names the intended cluster and node, which raft does not do. Without it, another node at a member's former address
// would accept the leader's entries, and vote.
type stream struct {
	net.Listener
	self         handshake
	certificates *Certificates
	connect      func(ctx context.Context, address string) (net.Conn, error) // Peers.Dial; may be nil
	advertised   net.Addr
	listenAddr   *net.TCPAddr // nil if the listener is not TCP
}

func newStream(p *Peers, self handshake) (*stream, error) {
	s := &stream{
		Listener:     p.Listener,
		self:         self,
		certificates: p.Certificates,
		connect:      p.Dial,
		advertised:   p.Listener.Addr(),
	}
	s.listenAddr, _ = p.Listener.Addr().(*net.TCPAddr)
	if p.Address != "" {
		s.advertised = address(p.Address)
	}
	if p.Certificates == nil {
		return s, nil
	}

	// Bad certificates should fail the start, not the first connection.
	if _, err := p.Certificates.config(); err != nil {
		return nil, err
	}

	s.Listener = tls.NewListener(p.Listener, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return p.Certificates.config() },
	})
	return s, nil
}

// Addr returns the advertised address, which raft reports to peers.
func (s *stream) Addr() net.Addr { return s.advertised }

// handshake names the cluster and node that a connection is intended for.
type handshake struct{ cluster, node string }

// On the wire, a handshake is a digest of the cluster ID followed by the node name, zero-padded to nameBytes.
// sample.ValidName guarantees that the name fits.
const nameBytes = 64

func (g handshake) encode() (out [sha256.Size + nameBytes]byte) {
	cluster := sha256.Sum256([]byte("hone/peer/2 " + g.cluster))
	copy(out[:], cluster[:])
	copy(out[sha256.Size:], g.node)
	return out
}

// Accept returns the next connection. Its handshake is verified on the first Read.
func (s *stream) Accept() (net.Conn, error) {
	conn, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}

	raw := conn
	if tlsConn, ok := conn.(*tls.Conn); ok {
		raw = tlsConn.NetConn()
	}

	if tcp, ok := raw.(*net.TCPConn); ok {
		// raft reads a snapshot in its main loop, and would block for minutes on a leader that has lost power.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable:   true,
			Idle:     2 * time.Second,
			Interval: time.Second,
			Count:    3,
		})
	}
	return &handshakeConn{Conn: conn, self: s.self}, nil
}

// handshakeConn verifies the handshake on the first Read, so that a slow peer does not block Accept.
type handshakeConn struct {
	net.Conn
	self     handshake
	verified bool
}

func (c *handshakeConn) Read(p []byte) (int, error) {
	if !c.verified {
		// Read the first bytes separately: an HTTP client may send less than a whole handshake, and then wait.
		got := handshake{}.encode() // only a buffer of the right size
		want := c.self.encode()
		const methodLen = 4 // enough bytes to recognise an HTTP method
		if _, err := io.ReadFull(c.Conn, got[:methodLen]); err != nil {
			return 0, err
		}
		if slices.Contains([]string{"GET ", "HEAD", "POST", "PUT ", "DELE"}, string(got[:methodLen])) {
			return 0, c.rejectHTTP()
		}
		if _, err := io.ReadFull(c.Conn, got[methodLen:]); err != nil {
			return 0, err
		}

		switch {
		case [sha256.Size]byte(got[:]) != [sha256.Size]byte(want[:]): // the cluster's digest
			return 0, fmt.Errorf(
				"%s is not a node of this cluster: this is the peer port; clients and --join must use the --listen address",
				c.RemoteAddr())
		case got != want:
			return 0, fmt.Errorf("%s expected node %s at this address, but this is %s",
				c.RemoteAddr(), bytes.TrimRight(got[sha256.Size:], "\x00"), c.self.node)
		}
		c.verified = true
	}

	return c.Conn.Read(p)
}

// rejectHTTP sends an error response to an HTTP client, which would otherwise wait forever.
func (c *handshakeConn) rejectHTTP() error {
	const problem = "this is the peer port; clients and --join must use the --listen address"
	body, err := json.Marshal(api.NewProblem(http.StatusMisdirectedRequest, problem))
	if err != nil {
		return err
	}

	_ = c.SetDeadline(time.Now().Add(peerTimeout))
	_, _ = c.Conn.Read(make([]byte, 4<<10)) // unread data would reset the connection and lose the response
	_, _ = fmt.Fprintf(c.Conn,
		"HTTP/1.1 421 Misdirected Request\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
		api.ProblemType, len(body), body)
	return fmt.Errorf("%s sent an HTTP request: %s", c.RemoteAddr(), problem)
}

// Dial connects to a peer at NAME@HOST:PORT. The peer's certificate must name that host.
func (s *stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	name, address, _ := strings.Cut(string(to), "@")
	conn, err := s.dial(address, timeout)
	if err != nil {
		return nil, err
	}

	if s.isSelf(conn) {
		return nil, errors.Join(
			fmt.Errorf("%s resolves to this node itself: start the other node with a --peer-listen or --advertise HOST that its peers can reach", to),
			conn.Close())
	}

	err = conn.SetWriteDeadline(time.Now().Add(timeout))
	if err == nil {
		encoded := handshake{s.self.cluster, name}.encode()
		_, err = conn.Write(encoded[:])
	}
	if err == nil {
		err = conn.SetWriteDeadline(time.Time{})
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// isSelf reports whether a dialled connection leads to this node's own listener.
func (s *stream) isSelf(conn net.Conn) bool {
	from, fromTCP := conn.LocalAddr().(*net.TCPAddr)
	to, toTCP := conn.RemoteAddr().(*net.TCPAddr)
	if !fromTCP || !toTCP || s.listenAddr == nil {
		return false
	}

	sameMachine := to.IP.Equal(from.IP)
	listensThere := s.listenAddr.IP.IsUnspecified() || s.listenAddr.IP.Equal(to.IP)
	return sameMachine && listensThere && to.Port == s.listenAddr.Port
}

// dial connects to HOST:PORT with Peers.Dial if that is set, and otherwise by TCP or TLS.
func (s *stream) dial(to string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	if s.connect != nil {
		return s.connect(ctx, to)
	}
	if s.certificates == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", to)
	}

	config, err := s.certificates.config()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", to)
}

// address is an advertised HOST:PORT as a net.Addr.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }
