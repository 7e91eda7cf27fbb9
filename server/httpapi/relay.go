package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// relayedBy is the header that names the node that forwarded a request. A node that receives it and is not the
// leader does not forward the request again.
const relayedBy = "Hone-Relayed-By"

// leaderProxy is a reverse proxy to the leader. It serves clients that cannot follow a redirect.
type leaderProxy struct {
	coordinator *coordinator.Coordinator
	name        string
	// secureTransport replaces plainTransport in a secure cluster.
	secureTransport http.RoundTripper
}

// plainTransport is the transport from a follower to the leader in a cluster without TLS.
var plainTransport http.RoundTripper = relayTransport(nil)

func relayTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		DialContext:           (&net.Dialer{Timeout: 2 * time.Second}).DialContext,
		TLSClientConfig:       config,
		TLSHandshakeTimeout:   10 * time.Second,
		MaxIdleConnsPerHost:   64,
		IdleConnTimeout:       30 * time.Second, // the leader closes idle connections after that
		ExpectContinueTimeout: time.Second,
		DisableCompression:    true,
	}
}

// throughProxy reports whether a request came through a proxy. Most proxies add a header; nginx by default does
// not, but uses HTTP/1.0.
func throughProxy(r *http.Request) bool {
	for _, header := range []string{"X-Forwarded-For", "Forwarded", "Via", "X-Real-Ip"} {
		if r.Header.Get(header) != "" {
			return true
		}
	}
	return !r.ProtoAtLeast(1, 1)
}

// followsRedirects reports whether a client can be sent to the leader. One behind a proxy cannot reach it. On a secure
// cluster only Hone's own clients can, because browsers, curl and HTTP libraries drop credentials when the host
// changes.
func followsRedirects(r *http.Request) bool {
	// A client that signs on may have no pin yet, and trust only this node's public certificate.
	if throughProxy(r) || r.URL.Path == "/v1/sso" {
		return false
	}

	// The header Upgrade marks a WebSocket connection, such as a worker's.
	agent := r.UserAgent()
	return r.TLS == nil || agent == "hone" || agent == "hone-python" || r.Header.Get("Upgrade") != ""
}

// serve forwards a request to the leader. It cancels the request if the leader changes, because the old leader may
// be suspended and never respond.
func (p *leaderProxy) serve(w http.ResponseWriter, r *http.Request, leader state.Node) {
	target, err := url.Parse(leaderURL(r, leader))
	if err != nil {
		p.writeRetry(w, leader, err)
		return
	}

	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)

	// Watch for a new leader, which is this node or one at another address, until the request ends.
	go func() {
		for {
			leaderChanged := p.coordinator.LeaderChanged()
			current, elsewhere := p.coordinator.RemoteLeader()
			_, leads := p.coordinator.LeadsSince()
			if leads || (elsewhere && current.URL != leader.URL) {
				cancel(errLeaderMoved)
				return
			}

			select {
			case <-leaderChanged:
			case <-ctx.Done():
				return
			}
		}
	}()

	proxy := &httputil.ReverseProxy{
		Transport:     cmp.Or(p.secureTransport, plainTransport),
		FlushInterval: -1, // a campaign watch needs each line immediately
		ErrorLog:      log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Set(relayedBy, p.name)
			// The request has passed this node's origin check. The leader's check expects other host names.
			for name := range r.Out.Header {
				if name == "Origin" || strings.HasPrefix(name, "Sec-Fetch-") {
					r.Out.Header.Del(name)
				}
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if errors.Is(context.Cause(ctx), errLeaderMoved) {
				err = errLeaderMoved
			}
			p.writeRetry(w, leader, err)
		},
	}
	proxy.ServeHTTP(w, r.WithContext(ctx))
}

var errLeaderMoved = errors.New("the leader has changed")

// writeRetry tells the client that the outcome of its request is unknown, and that it should retry. The client need not
// wait, because this node delays the next request during an election.
func (p *leaderProxy) writeRetry(w http.ResponseWriter, leader state.Node, err error) {
	w.Header().Set("Retry-After", "0")
	route.WriteProblem(w, api.NewProblem(http.StatusServiceUnavailable,
		fmt.Sprintf("node %s got no response from the leader, node %s (%v); retry the request",
			p.name, leader.Name, err)))
}
