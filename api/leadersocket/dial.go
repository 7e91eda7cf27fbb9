package leadersocket

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"hone/api"
	"hone/loop"
)

const (
	// maxHops limits consecutive redirects.
	maxHops = 5
	// handshakeTimeout bounds how long a server may take to open a socket.
	handshakeTimeout = 10 * time.Second
)

// errNotLeading wraps the response of a follower: it is reachable, and will soon know the leader.
var errNotLeading = errors.New("it does not lead")

// ErrLeaderChanged ends the wait for a silent server after the leadership has moved.
var ErrLeaderChanged = errors.New("the server is silent, and another one leads")

// ErrRejected means that retrying cannot help: the cluster refuses the client's Hone token, or no server has a
// certificate that the token trusts.
var ErrRejected = errors.New("the token does not work")

// Dialer opens websockets to the leader of a cluster.
type Dialer struct {
	// Client has the servers and the credentials.
	Client *api.Client
	// Transport provides the proxy, the dial function and, unless Client has a pin, the TLS configuration.
	Transport *http.Transport
	// Path and Subprotocol identify the socket.
	Path, Subprotocol string
	// SilenceTimeout is how long the leader may be silent before the other nodes are asked who leads.
	SilenceTimeout time.Duration
	// Wrap, if set, wraps the network connection.
	Wrap func(net.Conn) net.Conn
}

// Socket is an established websocket.
type Socket struct {
	Conn   *websocket.Conn
	Server string
	// Watch must be told of all activity from the server.
	Watch *api.LeaderWatch
	// Context is done when another node leads, or the context of Dial ends.
	Context context.Context
	cancel  context.CancelCauseFunc
}

// Release stops watching the leader. The caller closes Conn.
func (s *Socket) Release() {
	s.Watch.End()
	s.cancel(nil)
}

// Dial opens a websocket to the leader. It tries the servers in order and skips unreachable ones. If a follower
// cannot name the leader, Dial gives up and the next attempt tries the next server after a backoff: thousands
// of workers polling every node at once would keep the nodes from electing a leader.
//
// It gives up likewise if a follower redirects to a leader that is unreachable. The order of the servers carries over
// to the next attempt: one that answered moves to the front, and one that failed is passed over.
func (d *Dialer) Dial(ctx context.Context) (*Socket, error) {
	tried := make(map[string]bool)
	var allErrors error
	var bestError error // the most informative: a rejected token, or else the first

	allUntrusted := true // no server so far has a trusted certificate
	for _, server := range d.Client.Servers.Turn() {
		// Follow the redirects that start at this server.
		for hops := 0; server != "" && !tried[server]; hops++ {
			tried[server] = true
			socket, next, dialErr := d.dialOne(ctx, server)
			if dialErr == nil {
				d.Client.Servers.Answered(server)
				return socket, nil
			}

			d.Client.Servers.Failed(server)
			_, isTrustErr := errors.AsType[*api.TrustError](dialErr)
			allUntrusted = allUntrusted && isTrustErr

			dialErr = fmt.Errorf("%s: %w", server, dialErr)
			if bestError == nil || refusesToken(dialErr) {
				bestError = dialErr
			}

			if allErrors == nil {
				allErrors = dialErr
			} else {
				allErrors = fmt.Errorf("%w; %w", allErrors, dialErr)
			}

			// A follower has answered, now or earlier, and there is no redirect left to follow.
			leaderUnknown := next == "" && errors.Is(allErrors, errNotLeading)
			if leaderUnknown || hops == maxHops || ctx.Err() != nil {
				return nil, allErrors
			}
			server = next
		}
	}

	// Only the rejection of a Hone token is final. Any other bearer token is meant for a proxy.
	if (refusesToken(bestError) || allUntrusted) && api.IsToken(d.Client.Token) {
		return nil, fmt.Errorf("%w: %w", ErrRejected, bestError)
	}
	return nil, allErrors
}

// refusesToken reports whether an error is a response with the status 401 or 403.
func refusesToken(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && (p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden)
}

// tlsConfig returns the TLS configuration for a server, or nil for the library's default.
func (d *Dialer) tlsConfig() *tls.Config {
	config := d.Client.TLSConfig()
	if config == nil && d.Transport.TLSClientConfig != nil {
		// The transport offers HTTP/2, which has no websocket upgrade, and the library would blame any failure on that.
		config = d.Transport.TLSClientConfig.Clone()
		config.NextProtos = nil
	}
	return config
}

// proxied reports whether the transport reaches a server through a proxy.
func (d *Dialer) proxied(server string) bool {
	to, err := url.Parse(server)
	if err != nil || d.Transport.Proxy == nil {
		return false
	}
	proxy, err := d.Transport.Proxy(&http.Request{URL: to})
	return proxy != nil || err != nil
}

// dialOne opens a websocket to one server. With an error, next is the server to try instead: the one that this server
// redirects to, or that the other nodes name as the leader. It is "" if there is none.
func (d *Dialer) dialOne(ctx context.Context, server string) (_ *Socket, next string, err error) {
	socket := &Socket{Server: server}
	socket.Context, socket.cancel = context.WithCancelCause(ctx)

	// Watch for a change of leader from the start, so that a server that hangs in the handshake is abandoned too.
	// The callback runs on another goroutine. It sets leader before it cancels the context, and leader is read only
	// once the context has that cause.
	var leader string
	socket.Watch = d.Client.Vigil(server, d.SilenceTimeout, func(newLeader string) {
		d.Client.Servers.Failed(server)
		d.Client.Servers.Answered(newLeader) // as reported by the other nodes
		leader = newLeader
		socket.cancel(ErrLeaderChanged)
	})

	defer func() {
		if err != nil {
			socket.Release()
		}
	}()

	// The websocket library honours the context only until the connection is established, so close the connection when
	// the context ends. stopClosing undoes that, and returns false if it is too late.
	stopClosing := func() bool { return true }
	defer func() { stopClosing() }()
	dialer := d.websocketDialer(server, func(tcp net.Conn) {
		stopClosing = context.AfterFunc(socket.Context, func() { _ = tcp.Close() })
	})

	header := http.Header{}
	if credentials := d.Client.Credentials(server); credentials != "" {
		header.Set("Authorization", credentials)
	}

	var resp *http.Response
	socket.Conn, resp, err = dialer.DialContext(socket.Context, "ws"+strings.TrimPrefix(server, "http")+d.Path, header)
	if resp != nil {
		defer resp.Body.Close()
	}

	switch {
	case err == nil && stopClosing():
		socket.Watch.Heard()
		return socket, "", nil
	case errors.Is(context.Cause(socket.Context), ErrLeaderChanged):
		return nil, leader, fmt.Errorf("%w: %s", ErrLeaderChanged, leader)
	case err == nil:
		// The socket opened, but its context has ended, which closes the connection.
		return nil, "", context.Cause(socket.Context)
	case resp == nil:
		return nil, "", err
	}

	next, err = d.explainNoUpgrade(resp, server)
	return nil, next, err
}

// websocketDialer configures the library for a server. onConnect is called with the new connection, before any
// handshake.
func (d *Dialer) websocketDialer(server string, onConnect func(tcp net.Conn)) *websocket.Dialer {
	connect := d.Transport.DialContext
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}

	// open returns a dial function for the library, which connects with TLS if there is a configuration. Wrap goes
	// above TLS, so that it can batch writes into one record.
	open := func(config *tls.Config) func(context.Context, string, string) (net.Conn, error) {
		return func(dialCtx context.Context, network, address string) (net.Conn, error) {
			tcp, err := connect(dialCtx, network, address)
			if err != nil {
				return nil, err
			}

			onConnect(tcp)
			conn := tcp
			if config != nil {
				config.ServerName, _, _ = net.SplitHostPort(address)
				secured := tls.Client(tcp, config)
				if err := secured.HandshakeContext(dialCtx); err != nil {
					_ = tcp.Close()
					return nil, err
				}
				conn = secured
			}

			if d.Wrap != nil {
				conn = d.Wrap(conn)
			}
			return conn, nil
		}
	}

	dialer := &websocket.Dialer{
		Proxy:            d.Transport.Proxy,
		NetDialContext:   open(nil),
		TLSClientConfig:  d.tlsConfig(),
		HandshakeTimeout: handshakeTimeout,
		Subprotocols:     []string{d.Subprotocol},
		ReadBufferSize:   4 << 10,
		WriteBufferSize:  4 << 10,
	}

	// With a pinned certificate and no proxy, open does the TLS handshake in place of the library.
	if pinned := d.Client.TLSConfig(); pinned != nil && !d.proxied(server) {
		dialer.NetDialTLSContext = open(pinned)
		dialer.TLSClientConfig = nil
	}
	return dialer
}

// explainNoUpgrade returns the error for a response that did not open the websocket. If the response is a redirect,
// next is the server that it names.
func (d *Dialer) explainNoUpgrade(resp *http.Response, server string) (next string, err error) {
	if next, problem := api.Redirected(resp, server, d.Path); next != "" || problem != nil {
		if problem == nil {
			problem = fmt.Errorf("it names %s as the leader", next)
		}
		return next, fmt.Errorf("%w: %w", errNotLeading, problem)
	}

	problem := api.ReadProblem(resp)
	err = fmt.Errorf("%s: %w", resp.Status, problem)
	if resp.StatusCode == http.StatusUpgradeRequired {
		err = errors.New(
			"a proxy blocks the websocket: configure it to forward the Upgrade and Connection headers (docs/behind-a-proxy.md)")
	}
	if errors.Is(problem, loop.ErrUnavailable) {
		err = fmt.Errorf("%w: %w", errNotLeading, err)
	}
	return "", err
}
