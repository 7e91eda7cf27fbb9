package httpapi

import (
	"io"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/server/httpapi/route"
)

// request lets a struct embed a huma.Context. Under its own name, the field would hide the method Context.
type request huma.Context

// idleTimeoutRequest is a request whose body has an idle timeout instead of a total one. By default huma allows five
// seconds for the whole body, or sets no limit if the route reads the body itself.
type idleTimeoutRequest struct{ request }

func withIdleTimeout(c huma.Context, next func(huma.Context)) { next(idleTimeoutRequest{c}) }

// Unwrap gives huma access to the underlying context.
func (r idleTimeoutRequest) Unwrap() huma.Context { return r.request }

// SetReadDeadline ignores the deadline that huma sets.
func (r idleTimeoutRequest) SetReadDeadline(time.Time) error { return nil }

func (r idleTimeoutRequest) BodyReader() io.Reader {
	return idleTimeoutReader{r.request, r.request.BodyReader()}
}

type idleTimeoutReader struct {
	request huma.Context
	body    io.Reader
}

func (t idleTimeoutReader) Read(p []byte) (int, error) {
	// This fails only without a connection, as in tests. The deadline ends with the body.
	_ = t.request.SetReadDeadline(time.Now().Add(route.IdleTimeout))
	return t.body.Read(p)
}
