package httpapi

import (
	"bufio"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"regexp"
	"sync"
	"time"

	"hone/server/httpapi/route"
)

// RequestIDHeader carries a request's ID, in the request and in its response.
const RequestIDHeader = "X-Request-Id"

// validRequestID matches the IDs that are accepted from a client or proxy. Any other is replaced.
var validRequestID = regexp.MustCompile(`^[A-Za-z0-9._:=-]{1,128}$`)

// RequestLog gives every request an ID, logs the request when it ends, and counts the responses by status.
type RequestLog struct {
	logger *slog.Logger

	mu        sync.Mutex
	responses map[int]uint64
}

// NewRequestLog returns a request log that writes to logger at the info level.
func NewRequestLog(logger *slog.Logger) *RequestLog {
	// These two counts are reported from the start, even while they are 0.
	return &RequestLog{logger: logger, responses: map[int]uint64{http.StatusOK: 0, http.StatusInternalServerError: 0}}
}

// Responses returns the number of responses so far, by status.
func (l *RequestLog) Responses() map[int]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.responses)
}

// Wrap is the outermost middleware. It logs neither the query string nor any header, because they may hold secrets.
func (l *RequestLog) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get(RequestIDHeader)
		if !validRequestID.MatchString(id) {
			id = rand.Text()[:16]
			r.Header.Set(RequestIDHeader, id) // so that the leader logs a relayed request under the same ID
		}

		ctx := route.WithRequestID(r.Context(), id)
		start := time.Now()
		response := &recordedResponse{ResponseWriter: w, id: id}
		defer func() { // also if the handler aborts the connection
			response.recordStatus(http.StatusOK) // the status if the handler has written nothing
			l.mu.Lock()
			l.responses[response.status]++
			l.mu.Unlock()
			// Rejected credentials are logged as counts, so that an unknown client cannot flood the log.
			isRoutine := response.status == http.StatusOK && pollPath.MatchString(r.URL.Path)
			if response.status != http.StatusUnauthorized && !isRoutine && l.logger.Enabled(ctx, slog.LevelInfo) {
				l.logger.InfoContext(ctx, "request", "method", r.Method,
					"path", loggedPath(r.URL.Path), "status", response.status,
					"seconds", time.Since(start).Round(time.Microsecond).Seconds(), "client", r.RemoteAddr)
			}
		}()
		next.ServeHTTP(response, r.WithContext(ctx))
	})
}

// pollPath matches the request that idle workers repeat every second.
var pollPath = regexp.MustCompile(`^/v1/workers/[^/]+/code$`)

// tokenText matches a token, which a user may have pasted into a path by mistake.
var tokenText = regexp.MustCompile(`hone1_[^/]*`)

// loggedPath returns a request's path without tokens, and of bounded length.
func loggedPath(path string) string {
	path = tokenText.ReplaceAllLiteralString(path, "REDACTED")
	return path[:min(len(path), 256)]
}

// recordedResponse records a response's status, and adds the request ID to its header.
type recordedResponse struct {
	http.ResponseWriter
	id     string
	status int
}

// recordStatus keeps the first status, and sets the ID header. It does so just before the header is sent, which
// replaces the leader's copy of the ID in a forwarded response.
func (r *recordedResponse) recordStatus(status int) {
	if r.status == 0 {
		r.status = status
		r.Header().Set(RequestIDHeader, r.id)
	}
}

func (r *recordedResponse) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols { // not 100 Continue
		r.recordStatus(status)
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *recordedResponse) Write(p []byte) (int, error) {
	r.recordStatus(http.StatusOK)
	return r.ResponseWriter.Write(p)
}

// ReadFrom keeps sendfile available.
func (r *recordedResponse) ReadFrom(from io.Reader) (int64, error) {
	r.recordStatus(http.StatusOK)
	return io.Copy(r.ResponseWriter, from)
}

// Flush implements [http.Flusher].
func (r *recordedResponse) Flush() { _ = r.FlushError() } // the next write reports the error

// FlushError supports [http.ResponseController].
func (r *recordedResponse) FlushError() error {
	r.recordStatus(http.StatusOK)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Hijack implements [http.Hijacker], for WebSockets.
func (r *recordedResponse) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	r.recordStatus(http.StatusSwitchingProtocols)
	return http.NewResponseController(r.ResponseWriter).Hijack()
}

// Unwrap supports [http.ResponseController].
func (r *recordedResponse) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// WithRequestIDs returns a logger that adds request_id to every record that is logged with a request's context.
func WithRequestIDs(logger *slog.Logger) *slog.Logger {
	return slog.New(requestIDHandler{logger.Handler()})
}

type requestIDHandler struct{ slog.Handler }

func (h requestIDHandler) Handle(ctx context.Context, r slog.Record) error {
	if id := route.RequestID(ctx); id != "" {
		r = r.Clone()
		r.AddAttrs(slog.String("request_id", id))
	}
	return h.Handler.Handle(ctx, r)
}

func (h requestIDHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return requestIDHandler{h.Handler.WithAttrs(attrs)}
}

func (h requestIDHandler) WithGroup(name string) slog.Handler {
	return requestIDHandler{h.Handler.WithGroup(name)}
}
