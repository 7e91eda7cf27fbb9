package web

import (
	"bytes"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/server/report/htmltable"
)

// view is a page of the UI.
type view struct {
	// pattern is an [http.ServeMux] pattern without a method.
	pattern string
	// template names a file in templates/, without .html. section is its entry in the navigation bar.
	template, section string
	load              func(*request) (page, error)
	// local marks a view that keeps updating from the node's own state while there is no leader.
	local bool
	// static marks a view that is never loaded for an update. It shows its errors itself: an error page would reload.
	static bool
	// unversioned, if set, serves the paths without an @. A pattern cannot tell NAME from NAME@VERSION.
	unversioned *view
}

// forPath returns the view that serves a path.
func (v *view) forPath(path string) *view {
	if v.unversioned != nil && !strings.Contains(path, "@") {
		return v.unversioned
	}
	return v
}

// page is what a view shows. It is the dot of the view's template.
type page struct {
	Title string
	// JSON is the API route that has the page's data, and Command the command that shows it.
	JSON, Command string
	// Script names a module in static/ that the page needs.
	Script string
	Data   any
	// Redirect, if set, is the URL of the page to show instead, from the root. An update must not set it.
	Redirect string
	// Cookie, if set, is sent with the first paint.
	Cookie *http.Cookie

	request *request
	section string
	// static marks a page without live updates.
	static bool
}

// Can reports whether the visitor has the permissions of a role.
func (p *page) Can(role api.Role) bool { return p.request.can(role) }

// With returns the page's URL with query parameters replaced, given as names and values.
func (p *page) With(pairs ...string) string { return p.request.with(pairs...) }

// Query returns a query parameter.
func (p *page) Query(name string) string { return p.request.query(name) }

// Live reports whether the page has live updates.
func (p *page) Live() bool { return !p.static }

// Caller returns the visitor.
func (p *page) Caller() api.Caller { return p.request.Caller }

// Node returns the node that serves the page.
func (p *page) Node() api.Node { return p.request.node }

// Stale reports whether the page shows the node's own state, because there is no leader.
func (p *page) Stale() bool { return p.request.API != nil && p.request.API.Stale }

// Age returns the time since the node last heard from a leader, or 0 if it never has.
func (p *page) Age() time.Duration {
	return time.Duration(max(0, p.request.node.ContactMillis)) * time.Millisecond
}

// IsProject reports whether the server is that of one project.
func (p *page) IsProject() bool { return p.request.isProject }

// Sections returns the navigation bar.
func (p *page) Sections() []link {
	if p.Script == loginScript {
		return nil
	}
	shown := lists.Filter(sections, func(s link) bool { return !p.IsProject() || !slices.Contains(sharedSections, s.Text) })
	return lists.Map(shown, func(s link) link {
		return link{Text: s.Text, URL: s.URL, Current: s.Text == p.section}
	})
}

// load runs a view's function.
func (r *request) load(v *view) (*page, error) {
	p, err := v.load(r)
	p.request = r
	p.section = v.section
	p.static = v.static
	return &p, err
}

// servePage identifies the visitor, and responds with a view as a whole document.
func (h *Handler) servePage(w http.ResponseWriter, httpRequest *http.Request, v *view) {
	r, cancel := h.newRequest(httpRequest, nil)
	defer cancel()

	var p *page
	err := r.identify()
	if err == nil {
		p, err = r.load(v)
	}
	if err != nil {
		h.serveProblem(w, r, err)
		return
	}
	if p.Redirect != "" {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Location", relativeRoot(httpRequest)+strings.TrimPrefix(p.Redirect, "/"))
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	if p.Cookie != nil {
		http.SetCookie(w, p.Cookie)
	}
	h.writePage(w, http.StatusOK, v.template, p)
}

// serveProblem responds with a page that explains an error.
func (h *Handler) serveProblem(w http.ResponseWriter, r *request, err error) {
	problem := h.problem(r, err)
	status := problem.Status
	if r.URL.Path == "/" { // the default health check of load balancers, which succeeds while the node runs
		status = http.StatusOK
	}

	if problem.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
		h.writePage(w, status, "login", loginPage(r, problem))
		return
	}

	// After a server error or a 404 the page stays live, and replaces itself as soon as the view works. Other errors,
	// and failed forms, would not go away by waiting.
	static := r.Method == http.MethodPost || (problem.Status < 500 && problem.Status != http.StatusNotFound)
	h.writePage(w, status, "problem", &page{Title: problem.Title, Data: problem, request: r, static: static})
}

// problem converts an error, and logs it if the visitor will not see its cause.
func (h *Handler) problem(r *request, err error) *api.Problem {
	problem := api.ProblemFrom(err)
	if _, fromAPI := errors.AsType[*api.Problem](err); !fromAPI && problem.Status == http.StatusInternalServerError {
		h.Logger.Error("a page failed", "path", r.URL.Path, "error", err)
	}
	return problem
}

func (h *Handler) writePage(w http.ResponseWriter, status int, name string, p *page) {
	body, err := p.render(name, "document")
	if err != nil {
		http.Error(w, h.problem(p.request, err).Detail, http.StatusInternalServerError)
		return
	}
	setHeaders(w, "text/html; charset=utf-8", "no-store")
	writeBody(w, p.request.Request, status, body)
}

// urlAttributes are the beginnings of the attributes whose URLs [page.render] makes relative. Users' text cannot
// contain them, because its quotes are escaped.
var urlAttributes = []string{` href="`, ` src="`, ` action="`, ` formaction="`}

// render executes a part of the layout with a view's template: the whole "document", or the "content" that updates
// replace. It makes URLs relative, so that the UI also works under a proxy's path prefix.
func (p *page) render(name, part string) ([]byte, error) {
	t, ok := templates()[name]
	if !ok {
		return nil, fmt.Errorf("render: there is no template %q", name)
	}

	var out bytes.Buffer
	if err := t.ExecuteTemplate(&out, part, p); err != nil {
		return nil, fmt.Errorf("render %s: %w", name, err)
	}

	body := out.Bytes()
	base := relativeRoot(p.request.Request)
	for _, attribute := range urlAttributes {
		body = bytes.ReplaceAll(body, []byte(attribute+"/"), []byte(attribute+base))
	}
	return body, nil
}

// templates has each view's template, combined with the shared ones. They are parsed on first use, because most
// commands of the binary never need them.
var templates = sync.OnceValue(func() map[string]*template.Template {
	indentation := regexp.MustCompile(`\n\s+`)
	parse := func(t *template.Template, name string) *template.Template {
		text, _ := files.ReadFile(name) // reading an embedded file does not fail
		template.Must(t.New(name).Parse(indentation.ReplaceAllString(string(text), "\n")))
		return t
	}

	shared := template.New("").Funcs(functions).Funcs(htmltable.Functions)
	names, _ := fs.Glob(files, "templates/shared/*.html")
	for _, name := range names {
		parse(shared, name)
	}

	all := map[string]*template.Template{}
	names, _ = fs.Glob(files, "templates/*.html")
	for _, name := range names {
		set := parse(template.Must(shared.Clone()), name)
		template.Must(set.AddParseTree("main", set.Lookup(name).Tree)) // the layout calls the file's body by this name
		all[strings.TrimSuffix(path.Base(name), ".html")] = set
	}
	return all
})
