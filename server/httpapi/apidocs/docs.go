package apidocs

import (
	"embed"
	"net/http"

	"github.com/swaggest/swgui/v5/static"
	"github.com/vearutop/statigz"
)

//go:embed docs.html docs.js
var page embed.FS

// contentSecurityPolicy lets the page load only what this server serves, and run no inline script. Swagger UI's
// stylesheet has its icons as data URLs.
const contentSecurityPolicy = "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; " +
	"form-action 'none'; frame-ancestors 'none'"

// Register adds the page and the files that it loads.
func Register(mux *http.ServeMux) {
	own := statigz.FileServer(page)
	swaggerUI := statigz.FileServer(static.FS)
	mux.Handle("GET /docs", serveFile(own, "docs.html"))
	mux.Handle("GET /docs/docs.js", serveFile(own, "docs.js"))
	mux.Handle("GET /docs/style.css", serveFile(swaggerUI, "swagger-ui.css"))
	mux.Handle("GET /docs/swagger-ui.js", serveFile(swaggerUI, "swagger-ui-bundle.js"))
}

// serveFile returns a handler that responds with the named file of files.
func serveFile(files http.Handler, name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-cache")

		forFile := r.Clone(r.Context())
		forFile.URL.Path = name
		files.ServeHTTP(w, forFile)
	}
}
