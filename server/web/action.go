package web

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"hone/api"
)

// action handles a posted form.
type action struct {
	// pattern is an [http.ServeMux] pattern without a method.
	pattern string
	handle  func(*request) (result, error)
}

// result is the outcome of an action.
type result struct {
	// Message confirms it in one sentence.
	Message string `json:"message,omitempty"`
	// Next is the page that shows the outcome, from the root. A page with a script stays where it is, unless Leave is
	// set.
	Next  string `json:"next"`
	Leave bool   `json:"leave,omitempty"`

	// cookies are Set-Cookie headers of the API.
	cookies []string
}

const (
	// maxForm bounds a posted form, in bytes.
	maxForm = 1 << 20
	// actionRetryTimeout is how long an action is retried, which is enough for an election.
	actionRetryTimeout = 10 * time.Second
)

// serveAction responds to a plain form with a redirect or a page, and to the script with JSON.
func (h *Handler) serveAction(w http.ResponseWriter, httpRequest *http.Request, a *action) {
	r, cancel := h.newRequest(httpRequest, nil)
	defer cancel()

	r.API.Patience = actionRetryTimeout
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	var outcome result
	err := r.ParseForm()
	if err != nil {
		err = api.NewProblem(http.StatusBadRequest, "the form is malformed, or larger than 1 MiB")
	} else {
		outcome, err = a.handle(r)
	}

	if err != nil {
		err = withoutFieldPaths(h.problem(r, err))
	}

	w.Header()["Set-Cookie"] = outcome.cookies
	outcome.Next = relativeRoot(httpRequest) + strings.TrimPrefix(outcome.Next, "/")

	wantsJSON := r.Header.Get("Accept") == "application/json"
	switch {
	case wantsJSON && err != nil:
		problem := h.problem(r, err)
		writeJSON(w, problem.Status, result{Message: problem.Error()})
	case wantsJSON:
		writeJSON(w, http.StatusOK, outcome)
	case err != nil:
		h.serveProblem(w, r, err)
	default:
		// http.Redirect would make the URL absolute, which fails behind a proxy with a path prefix.
		w.Header().Set("Location", outcome.Next)
		w.WriteHeader(http.StatusSeeOther)
	}
}

// withoutFieldPaths removes locations such as pins[0].slice.light from a problem. They are paths in the request that
// the UI has built, and name nothing in the visitor's form.
func withoutFieldPaths(problem *api.Problem) *api.Problem {
	out := *problem
	out.Errors = slices.Clone(problem.Errors)
	for i, mistake := range out.Errors {
		if strings.ContainsAny(mistake.Location, "[.") {
			out.Detail = strings.TrimPrefix(out.Detail, mistake.Location+": ")
			out.Errors[i].Location = ""
		}
	}
	return &out
}

func writeJSON(w http.ResponseWriter, status int, r result) {
	setHeaders(w, "application/json", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(r) // the client may have disconnected
}
