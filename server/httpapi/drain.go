package httpapi

import (
	"io"
	"net/http"
	"time"

	"hone/server/httpapi/route"
)

// maxDrained is the maximum number of unread body bytes that Drain discards.
const maxDrained = 1 << 30

// Drain discards the unread body of a proxied request after the handler has responded. A proxy that cannot send a
// whole request marks the server as failed, and stops routing to it for a while.
func Drain(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !throughProxy(r) || r.ContentLength == 0 || r.Header.Get("Expect") != "" || r.Header.Get("Upgrade") != "" {
			next.ServeHTTP(w, r)
			return
		}

		body := r.Body
		r.Body = io.NopCloser(body) // the reverse proxy to the leader would close the body
		next.ServeHTTP(w, r)

		// Unsupported in some tests.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(route.IdleTimeout))

		// The proxy may have disconnected.
		_, _ = io.CopyN(io.Discard, body, maxDrained)
	})
}
