package accesscmd

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"hone/api"
)

// The server's cookie has the prefix __Host- and the attribute Secure, which not all browsers accept from
// http://127.0.0.1. Between the browser and the forwarder it has neither.
const (
	hostPrefix   = "__Host-"
	cookiePrefix = "hone-"
)

// newForwarder returns a reverse proxy to any node of the client's cluster. It adds no credentials, and keeps the Host
// and Origin headers, so the node's checks against cross-site requests and DNS rebinding apply.
func newForwarder(client *api.Client) http.Handler {
	return &httputil.ReverseProxy{
		Transport: &http.Transport{
			DialTLSContext:     dialAny(client),
			IdleConnTimeout:    30 * time.Second,
			DisableCompression: true,
		},
		FlushInterval: -1, // live pages are event streams
		ErrorLog:      log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			// dialAny chooses the node.
			r.Out.URL.Scheme = "https"
			r.Out.URL.Host = "cluster"
			r.SetXForwarded()          // so that a follower relays instead of redirecting
			r.Out.Header.Del("Cookie") // the cookies of other programs on this machine are not forwarded
			for _, cookie := range r.In.Cookies() {
				if strings.HasPrefix(cookie.Name, cookiePrefix) {
					r.Out.AddCookie(&http.Cookie{Name: hostPrefix + cookie.Name, Value: cookie.Value})
				}
			}
		},
		ModifyResponse: func(response *http.Response) error {
			cookies := response.Cookies()
			response.Header.Del("Set-Cookie")
			for _, cookie := range cookies {
				cookie.Name = strings.TrimPrefix(cookie.Name, hostPrefix)
				cookie.Secure = false
				response.Header.Add("Set-Cookie", cookie.String())
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "hone open cannot reach the cluster: "+err.Error(), http.StatusBadGateway)
		},
	}
}

// dialAny returns a dial function that ignores its address, and connects to the first node that responds and has a
// pinned certificate.
func dialAny(client *api.Client) func(ctx context.Context, network, _ string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 3 * time.Second}, Config: client.TLSConfig()}
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		var failures error
		for _, server := range client.Servers.Turn() {
			nodeURL, err := url.Parse(server)
			if err != nil {
				return nil, err
			}
			if nodeURL.Port() == "" {
				nodeURL.Host += ":443"
			}

			conn, err := dialer.DialContext(ctx, network, nodeURL.Host)
			if err == nil {
				client.Servers.Answered(server)
				return conn, nil
			}
			failures = errors.Join(failures, err)
		}

		return nil, failures
	}
}
