package httpapi_test

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"hone/coordinator"
)

// The page loads only files of this server, and may run no inline script. server/web/browser/docs.test.js tests what
// it shows.
func TestDocs(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		for path, contentType := range map[string]string{
			"/docs":               "text/html",
			"/docs/style.css":     "text/css",
			"/docs/docs.js":       "application/javascript",
			"/docs/swagger-ui.js": "application/javascript",
		} {
			answer := w.Request("GET", path, "")
			header := answer.Header()
			if answer.Code != 200 || !strings.HasPrefix(header.Get("Content-Type"), contentType) {
				t.Errorf("%s: %d %v", path, answer.Code, header)
			}
			if !utf8.Valid(answer.Body.Bytes()) {
				t.Errorf("%s is not text, although the request accepts no compression", path)
			}

			policy := header.Get("Content-Security-Policy")
			if !strings.HasPrefix(policy, "default-src 'self';") || strings.Contains(policy, "unsafe") {
				t.Errorf("the policy of %s is %q", path, policy)
			}
		}

		page := w.Must("GET", "/docs", "")
		for _, link := range regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(page, -1) {
			if !strings.HasPrefix(link[1], "data:") {
				w.Must("GET", "/"+link[1], "")
			}
		}
	})
}

// The page groups the routes by their tags.
func TestEveryRouteHasADeclaredTag(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		type tag struct{ Name string }
		var document struct {
			Tags  []tag
			Paths map[string]map[string]struct{ Tags []string }
		}
		if err := json.Unmarshal([]byte(w.Must("GET", "/openapi.json", "")), &document); err != nil {
			t.Fatal(err)
		}

		for path, methods := range document.Paths {
			for method, o := range methods {
				if len(o.Tags) == 0 || !slices.Contains(document.Tags, tag{o.Tags[0]}) {
					t.Errorf("%s %s has the tags %q", method, path, o.Tags)
				}
			}
		}
	})
}

// A path or method that there is not is a problem document like any refusal.
func TestUnknownRoutes(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		for _, c := range []struct {
			method, path string
			status       int
			allow        string
		}{
			{"GET", "/index.html", 404, ""},
			{"GET", "/v1", 404, ""},
			{"GET", "/v1/spaces/", 404, ""},
			{"POST", "/v2/campaigns", 404, ""},
			{"DELETE", "/v1/spaces", 405, "GET, HEAD, POST"},
			{"GET", "/v1/campaigns/c/pause", 405, "POST"},
			{"BREW", "/v1/status", 405, "GET, HEAD"},
			{"POST", "/docs", 405, "GET, HEAD"},
			{"POST", "/v1/staging/w/u/n", 405, "GET, HEAD, PUT"},
			{"GET", "/<script>", 404, ""},
		} {
			answer := w.Request(c.method, strings.ReplaceAll(c.path, "<", "%3C"), "")
			var p struct {
				Status        int
				Title, Detail string
			}
			err := json.Unmarshal(answer.Body.Bytes(), &p)
			if err != nil || answer.Code != c.status || p.Status != c.status || p.Title != http.StatusText(c.status) || p.Detail == "" ||
				answer.Header().Get("Content-Type") != "application/problem+json" || answer.Header().Get("Allow") != c.allow {
				t.Errorf("%s %s: %d, Allow %q: %s", c.method, c.path, answer.Code, answer.Header().Get("Allow"), answer.Body)
			}
		}
	})
}
