package web

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"hone/api"
)

// fakeAPI responds to each "METHOD /path" with a fixed value, or with what a function returns. It records the requests.
type fakeAPI struct {
	mu        sync.Mutex
	responses map[string]any
	requests  []*http.Request
}

// newUI returns the UI in front of a leader without tokens, which also has the given responses.
func newUI(responses map[string]any) (*Handler, *fakeAPI) {
	f := &fakeAPI{responses: map[string]any{
		"GET /v1/alerts":         api.AlertList{},
		"GET /v1/loops":          api.LoopList{},
		"GET /v1/label-requests": api.LabelRequestList{},
		"GET /v1/experiments":    api.ExperimentList{},
		"GET /v1/models":         api.ModelList{},
		"GET /v1/node":           api.Node{Name: "n1", Leader: "n1"},
		"GET /v1/whoami":         api.Identity{Caller: api.Caller{Role: api.RoleOperator}},
		"GET /v1/cluster":        api.Cluster{Leader: "n1", Members: []api.Member{{Name: "n1", Role: "leader", Healthy: true}, {Name: "n2", Role: "voter", Healthy: true}}},
	}}
	for route, response := range responses {
		f.responses[route] = response
	}
	return New(Options{API: f}), f
}

func (f *fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	f.requests = append(f.requests, r)
	response, ok := f.responses[r.Method+" "+r.URL.Path]
	f.mu.Unlock()

	if !ok {
		response = api.NewProblem(http.StatusNotFound, "there is no "+r.URL.Path)
	}
	if respond, ok := response.(func(http.ResponseWriter, *http.Request) any); ok {
		response = respond(w, r)
	}
	if problem, ok := response.(*api.Problem); ok {
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(problem.Status)
	}
	_ = json.NewEncoder(w).Encode(response)
}

func (f *fakeAPI) set(route string, response any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.responses[route] = response
}

// calls returns the requests for a path so far.
func (f *fakeAPI) calls(path string) (found []*http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.requests {
		if r.URL.Path == path {
			found = append(found, r)
		}
	}
	return found
}

// visit requests a page, or posts a form if there is one. headers are names and values.
func visit(h http.Handler, target string, form url.Values, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	if form != nil {
		r = httptest.NewRequest(http.MethodPost, target, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}

	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// expect checks a response's status, and that its body has each text. A text that starts with ! must be absent.
func expect(t *testing.T, w *httptest.ResponseRecorder, status int, texts ...string) {
	t.Helper()
	if w.Code != status {
		t.Errorf("status %d, want %d:\n%s", w.Code, status, w.Body)
	}
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		if strings.Contains(w.Body.String(), text) == absent {
			t.Errorf("contains %q: %t, want %t:\n%s", text, absent, !absent, w.Body)
		}
	}
}

func TestEveryViewHasATemplate(t *testing.T) {
	for _, v := range views {
		if found := templates()[v.template]; found == nil || found.Lookup("main") == nil {
			t.Errorf("%s: templates/%s.html is missing", v.pattern, v.template)
		}
	}
}

func TestURLsAreRelative(t *testing.T) {
	h, _ := newUI(map[string]any{"POST /v1/cluster/transfer": api.Cluster{Leader: "n2"}})
	expect(t, visit(h, "/cluster", nil), http.StatusOK, `href="./fleet"`, `action="./cluster/transfer?to=n2"`, `src="./static/`, `!="/f`, `!="/s`)
	w := visit(h, "/cluster/transfer?to=n2", url.Values{})
	if to := w.Header().Get("Location"); w.Code != http.StatusSeeOther || to != "../cluster" {
		t.Errorf("an action responds with %d to %q, want 303 to ../cluster", w.Code, to)
	}
}

func TestTheAPIGetsTheVisitorsCredentials(t *testing.T) {
	h, f := newUI(nil)
	visit(h, "/cluster", nil, "Cookie", "session=ann", "Authorization", "Bearer secret")
	for _, r := range f.requests {
		if r.Header.Get("Cookie") != "session=ann" || r.Header.Get("Authorization") != "Bearer secret" || r.Header.Get("Via") == "" {
			t.Errorf("%s has the headers %v", r.URL, r.Header)
		}
	}
}

func TestRolesDecideWhichActionsAreShown(t *testing.T) {
	h, f := newUI(nil)
	expect(t, visit(h, "/cluster", nil), http.StatusOK, "Make leader", "!Sign out")
	f.set("GET /v1/whoami", api.Identity{Caller: api.Caller{Name: "ann", Role: api.RoleTuner}})
	expect(t, visit(h, "/cluster", nil), http.StatusOK, "!Make leader", "Sign out")
	f.set("GET /v1/whoami", api.Identity{Caller: api.Caller{Role: api.RoleAnyone}, Authentication: api.AuthenticationLogged})
	expect(t, visit(h, "/cluster", nil), http.StatusOK, "Make leader", "!Sign out")
}

func TestWithoutALeaderAPageShowsStaleStateAndItsAge(t *testing.T) {
	h, f := newUI(map[string]any{"GET /v1/node": api.Node{Name: "n2", ContactMillis: 95_000}})
	expect(t, visit(h, "/cluster", nil), http.StatusOK, "The cluster has no leader", "last updated 1 min ago", "!Make leader")
	if got := f.calls("/v1/cluster")[0].URL.RawQuery; got != "consistency=stale" {
		t.Errorf("the cluster was read with %q", got)
	}
}

func TestAVisitorWithoutATokenSignsInAndKeepsTheLink(t *testing.T) {
	h, _ := newUI(map[string]any{
		"GET /v1/whoami": api.Identity{Caller: api.Caller{Role: api.RoleAnyone}, Authentication: api.AuthenticationEnforced},
		"POST /v1/session": func(w http.ResponseWriter, r *http.Request) any {
			var in api.SignIn
			if json.NewDecoder(r.Body).Decode(&in) != nil || in.Code != "right" {
				return api.NewProblem(http.StatusUnauthorized, "the token is unknown")
			}
			w.Header().Set("Set-Cookie", "session=ann")
			return api.Identity{}
		},
	})
	expect(t, visit(h, "/cluster?x=1", nil), http.StatusUnauthorized, "Sign in", `name="next" value="/cluster?x=1"`)
	expect(t, visit(h, "/login?next=/fleet", nil), http.StatusOK, `name="next" value="/fleet"`, "!Overview")
	expect(t, visit(h, "/", nil), http.StatusOK, "Sign in") // for load balancers
	expect(t, visit(h, "/login", url.Values{"code": {"wrong"}}), http.StatusUnauthorized, "The token is unknown.", "!wrong")

	for next, want := range map[string]string{"/cluster?x=1": "./cluster?x=1", "": "./", "//example.com/a": "./a", `/\example.com`: "./%5Cexample.com", "javascript:x": "./"} {
		w := visit(h, "/login", url.Values{"code": {"right"}, "next": {next}})
		if to := w.Header().Get("Location"); to != want || w.Header().Get("Set-Cookie") != "session=ann" {
			t.Errorf("next=%s leads to %q with the headers %v, want %q", next, to, w.Header(), want)
		}
	}
}

func TestARejectedActionSaysWhy(t *testing.T) {
	h, _ := newUI(map[string]any{"POST /v1/cluster/transfer": api.NewProblem(http.StatusConflict, "node <n9> is not a voter")})
	expect(t, visit(h, "/cluster/transfer?to=n9", url.Values{}), http.StatusConflict, "Node &lt;n9&gt; is not a voter.", "!data-live")
	expect(t, visit(h, "/cluster/transfer?to=n9", url.Values{}, "Accept", "application/json"), http.StatusConflict, `"message":"node `)
	expect(t, visit(h, "/cluster/transfer", url.Values{"reason": {strings.Repeat("x", maxForm)}}), http.StatusBadRequest, "larger than 1 MiB")
}

func TestOnlyThisBuildsStaticFilesAreCached(t *testing.T) {
	h, _ := newUI(nil)
	for target, want := range map[string]string{staticURL("hone.css"): "max-age=31536000, immutable", "/static/older/hone.css": "no-store"} {
		if w := visit(h, target, nil); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != want {
			t.Errorf("%s: status %d, headers %v", target, w.Code, w.Header())
		}
	}
	expect(t, visit(h, staticURL("missing.js"), nil), http.StatusNotFound)
}
