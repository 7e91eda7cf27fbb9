package web

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"hone/api"
)

// loginScript exchanges the code in the URL's fragment for a cookie.
const loginScript = "login.js"

type loginView struct {
	// Next is the page to show after signing in, and Problem why the last attempt failed.
	Next, Problem string
}

// serveLogin serves the page that hone open links to.
func (h *Handler) serveLogin(w http.ResponseWriter, r *http.Request) {
	h.writePage(w, http.StatusOK, "login", loginPage(&request{Request: r}, nil))
}

// loginPage returns the sign-in page. It takes the place of any page that the API refuses, so deep links are kept.
func loginPage(r *request, refusal *api.Problem) *page {
	v := loginView{Next: r.URL.RequestURI()}
	if r.URL.Path == "/login" || r.Method == http.MethodPost {
		v.Next = r.FormValue("next")
	}
	if r.Method == http.MethodPost {
		v.Problem = refusal.Error()
	}
	v.Next = localURL(v.Next)
	return &page{Title: "Sign in", Script: loginScript, Data: v, request: r, static: true}
}

// localURL returns the path and query of a URL, as a URL from the root. It never leads to another site.
func localURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "/"
	}
	return (&url.URL{Path: "/" + strings.TrimLeft(u.Path, "/"), RawQuery: u.RawQuery}).RequestURI()
}

func signIn(r *request) (result, error) {
	cookies, err := r.session(http.MethodPost, &api.SignIn{Code: strings.TrimSpace(r.PostFormValue("code"))})
	return result{Next: localURL(r.PostFormValue("next")), Leave: true, cookies: cookies}, err
}

func signOut(r *request) (result, error) {
	cookies, err := r.session(http.MethodDelete, nil)
	return result{Next: "/login", Leave: true, cookies: cookies}, err
}

// session calls the route that sets and clears the cookie, which api.Client has no use for.
func (r *request) session(method string, body *api.SignIn) (cookies []string, err error) {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body) // a string always encodes
	}
	call, err := http.NewRequestWithContext(r.Context(), method, "http://localhost/v1/session", bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	call.Header.Set("Content-Type", "application/json")
	answer, err := r.transport.RoundTrip(call)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		return nil, api.ReadProblem(answer)
	}
	return answer.Header["Set-Cookie"], nil
}
