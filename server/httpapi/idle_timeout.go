package httpapi

import (
	"io"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/server/httpapi/route"
)

type request huma.Context

// idleTimeoutRequest is a request whose body has an idle timeout instead of a total one. By default huma allows five
// seconds for the whole body, or sets no limit if the route reads the body itself.
type idleTimeoutRequest struct{ request }

func withIdleTimeout(c huma.Context, next func(huma.Context)) { next(idleTimeoutRequest{c}) }

// Unwrap gives huma access to the underlying context.
func (u idleTimeoutRequest) Unwrap() huma.Context { return u.request }

// SetReadDeadline ignores the deadline that huma sets.
func (u idleTimeoutRequest) SetReadDeadline(time.Time) error { return nil }

func (u idleTimeoutRequest) BodyReader() io.Reader {
	return idleTimeoutReader{u.request, u.request.BodyReader()}
}

type idleTimeoutReader struct {
	of   huma.Context
	body io.Reader
}

func (t idleTimeoutReader) Read(p []byte) (int, error) {
	// This fails only without a connection, as in tests. The deadline ends with the body.
	_ = t.of.SetReadDeadline(time.Now().Add(route.IdleTimeout))
	return t.body.Read(p)
}
