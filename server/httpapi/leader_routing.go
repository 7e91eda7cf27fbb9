package httpapi

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/server/httpapi/route"
)

// leaderTimeout is how long a request waits for a leader to be known. startTimeout is how long it waits for the
// node to start.
const (
	leaderTimeout = 2 * time.Second
	startTimeout  = 10 * time.Second
)

// RouteToLeader is the middleware that routes requests to the leader. The leader verifies its leadership with a quorum
// before each read and before it rejects a write. Reads are therefore linearizable, and no request is rejected on
// the basis of stale state. Any other node redirects clients to the leader, or forwards the requests of those that
// could not follow. Every node serves two kinds of request locally: those about the node itself, and reads with
// ?consistency=stale, whose responses carry the sequence up to which they are current.
//
// config is the TLS configuration for forwarding in a secure cluster, or nil.
func RouteToLeader(c *coordinator.Coordinator, config *tls.Config, next http.Handler) http.Handler {
	router := &leaderRouter{
		coordinator: c,
		node:        c.Node(),
		next:        next,
		proxy:       &leaderProxy{coordinator: c, name: c.Node().Name()},
	}
	if config != nil {
		router.proxy.secureTransport = relayTransport(config)
	}
	return http.HandlerFunc(router.serve)
}

type leaderRouter struct {
	coordinator *coordinator.Coordinator
	node        *replica.Node
	next        http.Handler
	proxy       *leaderProxy
}

// serve handles the requests that need no leader on this node, and passes all others to serveOrForward.
func (router *leaderRouter) serve(w http.ResponseWriter, r *http.Request) {
	// A leader with clock skew does not begin its term until its clock is confirmed, so let that request through
	// (C24).
	confirmsClock := r.Method == http.MethodPost && r.URL.Path == "/v1/cluster/clock" && router.node.Leading()
	if confirmsClock || isNodeLocal(r.URL.Path) {
		router.next.ServeHTTP(w, r)
		return
	}

	// Without a leader, an operator can still sign in to see what is wrong.
	if r.URL.Path == "/v1/session" {
		if _, ok := router.coordinator.RemoteLeader(); !ok {
			router.next.ServeHTTP(w, r)
			return
		}
	}

	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()

	select {
	case <-router.coordinator.Ready(): // until then, reads could miss acknowledged writes
	case <-timeout.C:
		router.writeNoLeader(w)
		return
	case <-r.Context().Done(): // avoid an empty 200: the node may be stopping while the client still waits
		router.writeNoLeader(w)
		return
	}

	r = route.WithConsistency(r)
	if isRead(r) && route.IsStale(r.Context()) {
		w.Header().Set("Hone-Consistency", "stale")
		w.Header().Set("Hone-Sequence", strconv.FormatUint(router.node.Sequence(), 10))
		router.next.ServeHTTP(w, r)
		return
	}
	router.serveOrForward(w, r)
}

// isNodeLocal reports whether a path is about the node itself, or the same on every node.
func isNodeLocal(path string) bool {
	switch path {
	case "/v1/node", "/v1/whoami", "/healthz", "/readyz", "/metrics", "/openapi.json", "/openapi.yaml", "/docs":
		return true
	}
	return strings.HasPrefix(path, "/docs/")
}

// isRead reports whether a request is read-only. A worker's websocket upgrade is a GET too, but is not read-only.
func isRead(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return r.Header.Get("Upgrade") == ""
	}
	return r.Method == http.MethodPost && r.URL.Path == "/v1/sql"
}

// serveOrForward serves the request if this node leads, or else sends it to the leader. It waits until either is
// possible. It also waits while the leader is silent: a client that was sent to a dead leader would back off, and miss
// the end of the election.
func (router *leaderRouter) serveOrForward(w http.ResponseWriter, r *http.Request) {
	timeout := time.NewTimer(leaderTimeout)
	defer timeout.Stop()

	for {
		leaderChanged := router.coordinator.LeaderChanged() // taken before the checks, so that no change is missed
		if _, leads := router.coordinator.LeadsSince(); leads {
			if !isRead(r) {
				if r.Header.Get("Upgrade") == "" { // a write, not a worker's websocket
					w = &verifyingWriter{ResponseWriter: w, leaderRouter: router, request: r}
				}
				router.next.ServeHTTP(w, r)
				return
			}
			if router.serveRead(w, r) {
				return
			}
		} else if leader, ok := router.coordinator.RemoteLeader(); ok &&
			!router.node.LeaderSilent() && r.Header.Get(relayedBy) == "" {
			// Another node leads and responds, and no follower has forwarded this request already.
			if followsRedirects(r) {
				redirect(w, r, leader)
			} else {
				router.proxy.serve(w, r, leader)
			}
			return
		}

		select {
		case <-leaderChanged:
		case <-timeout.C:
			router.writeNoLeader(w)
			return
		case <-r.Context().Done():
			router.writeNoLeader(w)
			return
		}
	}
}

// serveRead serves a read if this node is still the leader.
func (router *leaderRouter) serveRead(w http.ResponseWriter, r *http.Request) (served bool) {
	// Verify asks a quorum whether this node still leads. Tests plant the bug of skipping it, to see that it is caught.
	if !fault.Planted("read without asking the others") && router.node.Verify() != nil {
		return false
	}

	// A leader probe, which all workers send at once when a leader is silent.
	if r.Method == http.MethodHead && r.URL.Path == "/v1/status" {
		w.WriteHeader(http.StatusOK)
		return true
	}

	// Cancel the read when leadership ends: a long poll on a deposed leader might never finish.
	ctx, cancel, leads := router.coordinator.WhileLeading(r.Context())
	if !leads {
		return false
	}
	defer cancel()
	router.next.ServeHTTP(w, r.WithContext(ctx))
	return true
}

// leaderURL returns where a request continues. One that came over TLS stays on TLS, although a leader that is migrating
// to it has registered an http URL (C34).
func leaderURL(r *http.Request, leader state.Node) string {
	if address, plain := strings.CutPrefix(leader.URL, "http://"); plain && r.TLS != nil {
		return "https://" + address
	}
	return leader.URL
}

func redirect(w http.ResponseWriter, r *http.Request, leader state.Node) {
	to := leaderURL(r, leader)
	w.Header().Set("Location", to+r.URL.RequestURI())
	route.WriteProblem(w, api.NewProblem(http.StatusTemporaryRedirect, "node "+leader.Name+" leads; ask "+to))
}

// verifyingWriter is a ResponseWriter that verifies leadership before it sends a 4xx. A deposed leader with stale state
// could permanently reject a request that has since become valid. If verification fails, the client is told to
// retry.
type verifyingWriter struct {
	http.ResponseWriter
	leaderRouter *leaderRouter
	request      *http.Request
	// discard is true if the client was told to retry, so that the handler's response is dropped.
	discard bool
}

func (w *verifyingWriter) WriteHeader(status int) {
	if status < 400 || status >= 500 || w.leaderRouter.node.Verify() == nil {
		w.ResponseWriter.WriteHeader(status)
		return
	}

	w.discard = true
	clear(w.Header())
	leader, ok := w.leaderRouter.coordinator.RemoteLeader()
	if ok && followsRedirects(w.request) && w.request.Header.Get(relayedBy) == "" {
		redirect(w.ResponseWriter, w.request, leader)
	} else {
		w.leaderRouter.writeNoLeader(w.ResponseWriter)
	}
}

func (w *verifyingWriter) Write(b []byte) (int, error) {
	if w.discard {
		return len(b), nil
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *verifyingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (router *leaderRouter) writeNoLeader(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	route.WriteProblem(w, api.NewProblem(http.StatusServiceUnavailable,
		fmt.Sprintf("node %s knows of no leader at the moment; try another node, or retry the request",
			router.node.Name())))
}
