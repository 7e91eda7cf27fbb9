package web

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/server/report"
	"hone/server/resultcache"
)

// request is a visitor's request for a view or an action.
type request struct {
	*http.Request
	// API calls the HTTP API with the visitor's credentials. Its responses are buffered, so it is not for downloads.
	API *api.Client
	// Live is false for a page's first paint, which should not wait for slow data, and true for its updates.
	Live bool
	// Caller is the visitor. For updates it has only the role and the owners, because visitors share updates. For
	// actions it is empty: they leave authorisation to the API.
	Caller api.Caller

	transport *transport
	results   *resultcache.Cache
	images    *report.ImageSource
	node      api.Node
	isProject bool // see Options.Project
}

// requestTimeout bounds the API calls of one page or action.
const requestTimeout = 30 * time.Second

// newRequest prepares the API client for a visitor. t is the tick, a period in which live updates share API responses,
// or nil. The audience identifies the visitors who may share responses and cached results. It starts as those with the
// same credentials, and identify widens it.
func (h *Handler) newRequest(r *http.Request, t *tick) (*request, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	if r.Method == http.MethodGet {
		ctx = resultcache.SharingQueries(ctx)
	}
	tr := &transport{api: h.API, visitor: r, tick: t, audience: credentials(r)}
	client := *h.client
	client.HTTP = &http.Client{Transport: tr}

	// Do not retry, not even during an election: a page reports a failure at once, and its next update tries again.
	client.Patience = 0
	client.Election = 0
	return &request{
		Request:   r.WithContext(ctx),
		API:       &client,
		transport: tr,
		results:   &h.results,
		images:    &h.images,
		isProject: h.Project,
	}, cancel
}

// credentials returns a key that is equal for requests that the API cannot tell apart.
func credentials(r *http.Request) (key string) {
	for _, name := range credentialHeaders {
		key += strings.Join(r.Header[name], "; ") + "\n"
	}
	return key
}

// identify finds out who the visitor is, and whether the node knows a leader. If it does not, the client makes stale
// reads.
func (r *request) identify() error {
	identity, err := r.API.Whoami(r.Context())
	if err != nil {
		return err
	}

	r.Caller = identity.Caller
	switch {
	case identity.Role == api.RoleAnyone && identity.Authentication == api.AuthenticationLogged:
		r.Caller.Role = api.RoleOperator // the server logs what it would reject, and allows it
	case identity.Role == api.RoleAnyone:
		return api.NewProblem(http.StatusUnauthorized, "sign in first")
	}

	// Widen the audience, which so far was these credentials, to all visitors with the same role and owners. That is
	// safe: the visitor's own credentials have just been accepted, and what the API shows depends only on the role and
	// the owners. The exception is the read-only form of a gate's token: a viewer that reads protected and private
	// datasets. So a viewer that sends a token keeps an audience of its own.
	if r.Header.Get("Authorization") == "" || r.Caller.Role != api.RoleViewer {
		r.transport.audience = fmt.Sprintf("%s %q", r.Caller.Role, r.Caller.Owners)
	}
	r.node, err = r.API.Node(r.Context())
	r.API.Stale = err == nil && r.node.Leader == ""
	return err
}

// query returns a query parameter, without surrounding spaces.
func (r *request) query(name string) string { return strings.TrimSpace(r.URL.Query().Get(name)) }

// offset returns the query parameter that a [pager] sets. An invalid one means the first page.
func (r *request) offset() int {
	n, _ := strconv.Atoi(r.query("offset"))
	return max(n, 0)
}

// with returns the request's URL with parameters replaced, given as names and values. An empty value removes a
// parameter. The offset is removed unless it is given, because it refers to another list.
func (r *request) with(pairs ...string) string {
	query := r.URL.Query()
	query.Del("offset")
	for i := 0; i+1 < len(pairs); i += 2 {
		query.Del(pairs[i])
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return strings.TrimSuffix(r.URL.EscapedPath()+"?"+query.Encode(), "?")
}

// can reports whether the visitor has the permissions of a role.
func (r *request) can(role api.Role) bool { return r.Caller.Has(role) }

// owns reports whether the visitor's owners allow changes of a resource. declared is the owner that the resource's
// document names. Without one, the resource may have been assigned to an owner.
func (r *request) owns(kind, name, declared string) bool {
	owned := r.Caller.Owns(declared)
	if owned || declared != "" {
		return owned
	}

	assigned, err := cached(r.Context(), r, revisionAt(r.node.Applied),
		[]any{"owns", kind, name}, func(ctx context.Context) (string, error) {
			all, err := r.API.Owners(ctx)
			for _, o := range all {
				if o.Kind == kind && o.Name == name {
					return o.Owner, nil
				}
			}
			return "", err
		})
	return err == nil && r.Caller.Owns(assigned)
}

// webAuthor is the author that forms state.
const webAuthor = "web"

// steer returns the author and reason of a posted form. A server with tokens replaces the author with the token's name.
func (r *request) steer() api.Steer {
	return api.Steer{Author: webAuthor, Reason: strings.TrimSpace(r.PostFormValue("reason"))}
}

// relativeRoot returns the relative URL of the UI's root.
func relativeRoot(r *http.Request) string {
	if depth := strings.Count(r.URL.EscapedPath(), "/") - 1; depth > 0 {
		return strings.Repeat("../", depth)
	}
	return "./"
}
