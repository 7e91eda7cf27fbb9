package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"hone/api"
	"hone/internal/invalid"
	"hone/server/httpapi/route"
)

// OriginGuard protects against cross-site request forgery (CSRF) and DNS rebinding. The server may have no tokens, and
// a browser sends requests on behalf of any web page. OriginGuard detects a foreign page by its origin or, if the
// page's own host name resolves to this machine, by the Host header.
type OriginGuard struct {
	hosts map[string]bool
	// loopbackOnly is true if the server listens only on loopback.
	loopbackOnly bool
	origin       http.CrossOriginProtection
}

// NewOriginGuard returns an OriginGuard that allows the given host names. Unless the server listens only on loopback,
// it also allows every name without a dot: those belong to the local network, like Docker Compose service names.
func NewOriginGuard(loopbackOnly bool, hosts ...string) (*OriginGuard, error) {
	g := &OriginGuard{hosts: map[string]bool{}, loopbackOnly: loopbackOnly}
	for _, host := range hosts {
		name, ok := hostName(host)
		if !ok || strings.ContainsAny(host, "/@* ") {
			return nil, invalid.Errorf("host", "%q is not a host name", host).
				WithRemedy("write it as in hone.example.com")
		}
		g.hosts[name] = true
	}
	return g, nil
}

// Wrap rejects requests that fail the Host or origin check, and passes the others to next.
func (g *OriginGuard) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.allowsHost(r.Host) {
			name, _ := hostName(r.Host)
			route.WriteProblem(w, api.NewProblem(http.StatusForbidden, fmt.Sprintf(
				"host name %.200q is not allowed (DNS rebinding protection); if it is this server's name, or reaches it through a proxy or a forwarded port, start the server with --host %.200s",
				name, name)))
			return
		}

		if err := g.origin.Check(forOriginCheck(r)); err != nil {
			route.WriteProblem(w, api.NewProblem(http.StatusForbidden,
				"cross-origin request rejected: only this server's own pages and non-browser clients are allowed"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// forOriginCheck returns the request to run the origin check on, with its method changed to POST. The check allows
// every GET, but a GET opens the worker websocket, and other GETs are expensive. Only a navigation, where a user
// follows a link, is harmless. That of a frame is not, because a page can repeat it unnoticed.
func forOriginCheck(r *http.Request) *http.Request {
	dest := r.Header.Get("Sec-Fetch-Dest")
	navigates := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Mode") == "navigate"
	if navigates && (dest == "" || dest == "document") {
		return r
	}

	asPost := *r
	asPost.Method = http.MethodPost
	return &asPost
}

// allowsHost reports whether a Host header is allowed. Every IP address is, because DNS rebinding needs a name.
func (g *OriginGuard) allowsHost(host string) bool {
	name, ok := hostName(host)
	if !ok {
		return false
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}

	onLocalNetwork := !g.loopbackOnly && !strings.Contains(name, ".")
	return name == "localhost" || strings.HasSuffix(name, ".localhost") || g.hosts[name] || onLocalNetwork
}

// hostName returns the normalised host of a Host header, without the port.
func hostName(host string) (name string, ok bool) {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	} else if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}

	// Only an IPv6 address may contain colons.
	name = strings.TrimSuffix(strings.ToLower(host), ".")
	_, err := netip.ParseAddr(name)
	return name, name != "" && (err == nil || !strings.ContainsAny(name, ":[]"))
}
