package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"hone/api"
	"hone/loop"
)

const (
	socketPath = "/v1/workers"
	// maxHops limits consecutive redirects.
	maxHops = 5
	// handshakeTimeout bounds how long a server may take to open a socket.
	handshakeTimeout = 10 * time.Second
)

// errNotLeading wraps the response of a follower: it is reachable, and will soon know the leader.
var errNotLeading = errors.New("it does not lead")

// errMoved ends the wait for a silent server after the leadership has moved.
var errMoved = errors.New("the server is silent, and another one leads")

// opened is an established websocket. Its leader watchdog, vigil, keeps running, and over is done when another
// node leads.
type opened struct {
	conn   *websocket.Conn
	server string
	vigil  *api.LeaderWatch
	over   context.Context
	end    context.CancelCauseFunc
}

func (o *opened) close() {
	o.vigil.End()
	o.end(nil)
}

// dial opens a websocket to the leader. It tries the servers in order and skips unreachable ones. If a follower
// cannot name the leader, dial gives up and the next attempt tries the next server after a backoff: thousands
// of workers polling every node at once would keep the nodes from electing a leader.
func (a *Agent) dial() (o *opened, err error) {
	asked := make(map[string]bool)
	for _, server := range a.client.Servers.Turn() {
		for hops := 0; server != "" && !asked[server]; hops++ {
			asked[server] = true
			o, next, trouble := a.dialOne(server)
			if trouble == nil {
				a.client.Servers.Answered(server)
				return o, nil
			}
			a.client.Servers.Failed(server)
			trouble = fmt.Errorf("%s: %w", server, trouble)
			if err != nil {
				trouble = fmt.Errorf("%w; %w", err, trouble)
			}
			if err = trouble; next == "" && errors.Is(err, errNotLeading) || hops == maxHops || a.life.Err() != nil {
				return nil, err
			}
			server = next
		}
	}
	return nil, err
}

// dialOne opens a websocket to one server, or returns the server that it redirects to.
func (a *Agent) dialOne(server string) (_ *opened, next string, err error) {
	o := &opened{server: server}
	o.over, o.end = context.WithCancelCause(a.life)
	var leader string
	o.vigil = a.client.Vigil(server, a.o.Silence, func(other string) {
		a.client.Servers.Failed(server)
		a.client.Servers.Answered(other) // as reported by the other nodes
		leader = other
		o.end(errMoved)
	})
	defer func() {
		if err != nil {
			o.close()
		}
	}()
	t := a.o.Transport
	connect := t.DialContext
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}
	// The websocket library honours the context only until the connection is established.
	hangUp := func() bool { return true }
	defer func() { hangUp() }()
	secured := t.TLSClientConfig
	if secured != nil {
		// The transport offers HTTP/2, which has no websocket upgrade, and the library would blame any failure on
		// that.
		secured = secured.Clone()
		secured.NextProtos = nil
	}
	dialer := websocket.Dialer{
		Proxy: t.Proxy,
		NetDialContext: func(dialing context.Context, network, address string) (net.Conn, error) {
			conn, err := connect(dialing, network, address)
			if err == nil {
				hangUp = context.AfterFunc(o.over, func() { _ = conn.Close() })
				conn = &stream{Conn: conn}
			}
			return conn, err
		},
		TLSClientConfig:  secured,
		HandshakeTimeout: handshakeTimeout,
		Subprotocols:     []string{Subprotocol},
		ReadBufferSize:   4 << 10,
		WriteBufferSize:  4 << 10,
	}
	header := http.Header{}
	if credentials := a.client.Credentials(server); credentials != "" {
		header.Set("Authorization", credentials)
	}
	var answer *http.Response
	o.conn, answer, err = dialer.DialContext(o.over, "ws"+strings.TrimPrefix(server, "http")+socketPath, header)
	if answer != nil {
		defer answer.Body.Close()
	}
	switch {
	case err == nil && hangUp():
		o.vigil.Heard()
		return o, "", nil
	case errors.Is(context.Cause(o.over), errMoved):
		return nil, leader, fmt.Errorf("%w: %s", errMoved, leader)
	case err == nil:
		return nil, "", context.Cause(o.over)
	case answer == nil:
		return nil, "", err
	}
	if next, problem := api.Redirected(answer, server, socketPath); next != "" || problem != nil {
		if problem == nil {
			problem = fmt.Errorf("it names %s as the leader", next)
		}
		return nil, next, fmt.Errorf("%w: %w", errNotLeading, problem)
	}
	problem := api.ReadProblem(answer)
	err = fmt.Errorf("%s: %w", answer.Status, problem)
	if answer.StatusCode == http.StatusUpgradeRequired {
		err = errors.New("a proxy blocks the worker's websocket: configure it to forward the Upgrade and Connection headers (docs/behind-a-proxy.md)")
	}
	if errors.Is(problem, loop.ErrUnavailable) {
		err = fmt.Errorf("%w: %w", errNotLeading, err)
	}
	return nil, "", err
}
