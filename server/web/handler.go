package web

import (
	"bytes"
	"compress/gzip"
	"log/slog"
	"net/http"
	"strings"
	"sync"

	"hone/api"
	"hone/server/report"
	"hone/server/resultcache"
)

// contentSecurityPolicy lets pages load only this server's files, and forbids inline scripts and styles.
const contentSecurityPolicy = "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; " +
	"form-action 'self'; frame-ancestors 'none'"

// Options holds the dependencies of the UI.
type Options struct {
	// API serves the HTTP API, including authentication and leader routing.
	API    http.Handler
	Logger *slog.Logger
	// Project is set on the server of one project. The UI then hides what only shared servers need.
	Project bool
	// Renders finds that project's images from before the camera, and RealSets its labelled real images.
	Renders  report.Renders
	RealSets report.RealSets
}

// Handler serves the UI, and passes all other requests to the API.
type Handler struct {
	Options
	mux     *http.ServeMux
	client  *api.Client
	ticks   ticks
	results resultcache.Cache
	images  report.ImageSource
}

// New returns the UI in front of an API.
func New(o Options) *Handler {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}

	h := &Handler{Options: o, mux: http.NewServeMux(), client: api.New("http://localhost")}
	h.images.Renders = o.Renders
	h.images.RealSets = o.RealSets
	for _, v := range views {
		h.mux.HandleFunc("GET "+v.pattern, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Accept") == eventStream {
				h.serveStream(w, r, v.forPath(r.URL.Path))
			} else {
				h.servePage(w, r, v.forPath(r.URL.Path))
			}
		})
	}

	for _, a := range actions {
		h.mux.HandleFunc("POST "+a.pattern, func(w http.ResponseWriter, r *http.Request) { h.serveAction(w, r, &a) })
	}

	h.mux.HandleFunc("GET /login", h.serveLogin)
	h.mux.HandleFunc("GET "+signOnPath, h.serveSignOn)
	h.mux.HandleFunc("GET /static/{version}/{name...}", serveStatic)
	h.mux.HandleFunc("POST /sql/csv", h.serveCSV)
	h.mux.HandleFunc("/", h.serveOther)
	return h
}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/v1/") {
		h.serveAPI(w, r)
		return
	}
	h.mux.ServeHTTP(w, r)
}

// serveAPI passes a request to the API. A browser cannot follow a redirect to the leader, which is another origin, so
// its requests are marked for relaying.
func (h *Handler) serveAPI(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.UserAgent(), "Mozilla/") {
		r = r.Clone(r.Context())
		r.Header.Add("Via", via)
	}
	h.API.ServeHTTP(w, r)
}

// serveOther passes a request for neither a view nor /v1 to the API, which also serves its documentation and probes. A
// visitor who follows a wrong link gets the problem as a page.
func (h *Handler) serveOther(w http.ResponseWriter, httpRequest *http.Request) {
	if httpRequest.Method != http.MethodGet || !strings.Contains(httpRequest.Header.Get("Accept"), "text/html") {
		h.serveAPI(w, httpRequest)
		return
	}

	filter := &notFoundFilter{ResponseWriter: w}
	h.serveAPI(filter, httpRequest)
	if !filter.caught {
		return
	}

	w.Header().Del("Content-Length")
	r, cancel := h.newRequest(httpRequest, nil)
	defer cancel()
	if err := r.identify(); err != nil {
		h.serveProblem(w, r, err)
		return
	}
	problem := api.NewProblem(http.StatusNotFound, "there is no page "+r.URL.Path)
	h.writePage(w, problem.Status, "problem", &page{Title: problem.Title, Data: problem, request: r, static: true})
}

// notFoundFilter discards a response that says that a path is unknown, or that needs a sign-in to say so.
type notFoundFilter struct {
	http.ResponseWriter
	caught bool
}

func (f *notFoundFilter) WriteHeader(status int) {
	f.caught = status == http.StatusNotFound || status == http.StatusUnauthorized
	if !f.caught {
		f.ResponseWriter.WriteHeader(status)
	}
}

func (f *notFoundFilter) Write(p []byte) (int, error) {
	if f.caught {
		return len(p), nil
	}
	return f.ResponseWriter.Write(p)
}

// setHeaders sets the headers that all of the UI's responses have.
func setHeaders(w http.ResponseWriter, contentType, cacheControl string) {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", cacheControl)
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Vary", "Accept, Accept-Encoding")
}

// writeBody sends a body, compressed if the client accepts that.
func writeBody(w http.ResponseWriter, r *http.Request, status int, body []byte) {
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		var compressed bytes.Buffer
		z := compressors.Get().(*gzip.Writer)
		z.Reset(&compressed)
		_, _ = z.Write(body) // writes to memory do not fail
		_ = z.Close()
		compressors.Put(z)
		body = compressed.Bytes()
		w.Header().Set("Content-Encoding", "gzip")
	}

	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have disconnected
}

var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
