package web

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// via is the Via header of the UI's API requests. It makes a follower relay them to the leader instead of redirecting.
const via = "1.1 hone-web"

// credentialHeaders are the headers that identify a visitor.
var credentialHeaders = []string{"Authorization", "Cookie"}

// transport serves a client's requests in process, on behalf of a visitor.
type transport struct {
	api     http.Handler
	visitor *http.Request
	// tick, if set, shares successful GET responses among the streams of the same audience. audience is a key that is
	// equal for visitors to whom the API shows the same data.
	tick     *tick
	audience string
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var recorded *response
	var err error
	if t.tick != nil && r.Method == http.MethodGet {
		// Do runs the function once per key, and shares its result if the bool is true.
		recorded, err = t.tick.responses.Do(r.Context(), t.audience+"\n"+r.URL.RequestURI(), func() (*response, bool, error) {
			recorded, err := t.serve(r)
			return recorded, err == nil && recorded.status == http.StatusOK, err
		})
	} else {
		recorded, err = t.serve(r)
	}

	if err != nil {
		return nil, err
	}

	return &http.Response{
		StatusCode:    recorded.status,
		Status:        fmt.Sprintf("%d %s", recorded.status, http.StatusText(recorded.status)),
		Header:        recorded.header,
		ContentLength: int64(recorded.body.Len()),
		Body:          io.NopCloser(bytes.NewReader(recorded.body.Bytes())),
		Request:       r,
	}, nil
}

// serve calls the API's handler as if the visitor had sent the request, and records the response.
func (t *transport) serve(r *http.Request) (recorded *response, err error) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()

	recorded = &response{header: http.Header{}, status: http.StatusOK}
	if strings.HasSuffix(r.URL.Path, "/rows") { // a dataset's rows may not fit in memory; see maxRowBytes
		recorded.cancelWhenFull = cancel
	}

	// Turn the client's request into one as a server would receive it from the visitor.
	r = r.Clone(ctx)
	r.RequestURI = r.URL.RequestURI()
	r.URL.Scheme = ""
	r.URL.Host = ""
	r.Host = t.visitor.Host
	r.RemoteAddr = t.visitor.RemoteAddr
	r.TLS = t.visitor.TLS
	if r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()

	r.Header.Set("Via", via)
	r.Header.Set("Cache-Control", "max-stale") // pages poll, and must not compute each summary again for every change
	for _, name := range append(credentialHeaders, "X-Forwarded-For", "X-Forwarded-Proto") {
		if values := t.visitor.Header[name]; values != nil {
			r.Header[name] = values
		}
	}

	defer func() {
		// This is how a handler reports that it failed in the middle of a response.
		if p := recover(); p == http.ErrAbortHandler { //nolint:errorlint // a panic's value is not wrapped
			// That is expected if the stream of rows was cut off on purpose.
			if recorded.cancelWhenFull == nil || recorded.body.Len() < maxRowBytes {
				err = errors.New("the response was interrupted")
			}
		} else if p != nil {
			panic(p)
		}
	}()
	t.api.ServeHTTP(recorded, r)
	return recorded, nil
}

// response is an [http.ResponseWriter] that keeps the response in memory.
type response struct {
	status int
	header http.Header
	body   bytes.Buffer
	// cancelWhenFull, if set, cancels the request once the body has maxRowBytes.
	cancelWhenFull context.CancelFunc
}

// maxRowBytes is where the stream of a dataset's rows is cut off. A page reads only its beginning.
const maxRowBytes = 2 << 20

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }

func (r *response) Write(b []byte) (int, error) {
	if r.cancelWhenFull != nil && r.body.Len() >= maxRowBytes {
		r.cancelWhenFull()
		return 0, context.Canceled
	}
	return r.body.Write(b)
}
