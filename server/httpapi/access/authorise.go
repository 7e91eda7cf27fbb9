package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi/route"
)

// request is the access state of one HTTP request or Flight SQL call. It implements [route.Access].
type request struct {
	guard  *Guard
	caller principal
	// authFailure is why the caller is not authenticated, or "". sentToken is set if such a caller sent a token.
	authFailure reason
	sentToken   bool
	// client is the remote address, and operation the route's ID.
	client    string
	operation string
	// logOnly is set if a rejection is only logged, and the request is served. A server uses this mode while it
	// migrates from no authentication to tokens.
	logOnly bool
	// onWorkerRoute is set for a worker on one of its own routes. It gets the units and assets of private spaces too.
	onWorkerRoute bool
	// kind and name identify the first resource that the request changes, for the audit log. Only the handler's
	// goroutine sets them, before it proposes.
	kind, name string
	// claim assigns a name to the caller's owner, together with the request's commands. It is set like kind.
	claim *state.AssignOwner
	// reads has the resources that the response may contain. It is set before the handler runs.
	reads []resource
}

// resource identifies something that can have an owner, such as a campaign.
type resource struct{ kind, name string }

// postKey identifies the posts of rows that share one entry in the audit log.
type postKey struct{ tokenID, operation, name, space string }

// Authorise is the first middleware of every route (C33).
func (g *Guard) Authorise(c huma.Context, next func(huma.Context)) {
	op := c.Operation()
	httpRequest, w := humago.Unwrap(c)
	r := &request{
		guard:     g,
		client:    httpRequest.RemoteAddr,
		operation: op.OperationID,
		logOnly:   g.LogOnly && !grantsAccess(op),
	}

	// Identify the caller, and check its role and that it may see what the URL names.
	if g.Authority == nil { // a server without authentication, on which everyone is an operator
		r.caller.Role = api.RoleOperator
	} else {
		r.caller, r.authFailure = g.authenticateCurrent(httpRequest)
		r.sentToken = r.authFailure != "" && bearer(httpRequest.Header.Get("Authorization")) != ""
		stale := w.Header().Get("Hone-Consistency") != "" // set by httpapi.RouteToLeader
		if p := r.admit(r.authFailure, route.Roles(op), stale); p != nil {
			writeRefusal(w, p)
			return
		}

		r.onWorkerRoute = r.caller.Role == api.RoleWorker && slices.Contains(route.Roles(op), api.RoleWorker)
		if err := r.checkURLVisibility(c); err != nil {
			route.WriteProblem(w, api.ProblemFrom(err))
			return
		}
	}

	// Register the request, so that it ends if the caller loses the right to see what it reads.
	if len(r.reads) > 0 {
		var done func()
		_, httpRequest, done = g.connections.addRequest(credential{reader: r}, w, httpRequest)
		defer done()
	}

	ctx := route.WithAccess(httpRequest.Context(), r)

	// Reads change nothing. The handlers of workers' routes check the worker's name themselves: see bindWorkerName.
	if op.Method == http.MethodGet || slices.Contains(route.Roles(op), api.RoleWorker) {
		next(huma.WithContext(c, ctx))
		return
	}

	ctx, space := r.attribute(ctx, c, httpRequest.URL.Path)
	if err := r.checkURLOwners(ctx, c); err != nil {
		route.WriteProblem(w, api.ProblemFrom(err))
		return
	}

	next(huma.WithContext(c, ctx))

	// Posts of rows are too many to audit one by one: record the first of each token, route and target in an hour.
	postedRows := slices.Contains(postPaths, op.Path) && r.caller.Name != "" && c.Status() == http.StatusOK
	if postedRows && g.posts.isFirst(postKey{r.caller.TokenID, r.operation, r.name, space}) {
		route.RecordAudit(ctx, g.node, g.Logger)
	}
}

// attribute returns a context whose commands are attributed to the caller in the audit log, and the space that a post
// of rows names. The entry is built when a command is proposed, so it has the kind, name and claim that the checks of
// owners (owners.go) have set by then.
func (r *request) attribute(ctx context.Context, c huma.Context, path string) (_ context.Context, space string) {
	op := c.Operation()
	if slices.Contains(postPaths, op.Path) {
		space = clip(c.Query("space"))
	}
	version := clip(c.Param("version"))

	stated, _ := url.PathUnescape(c.Header("Hone-Author")) // a malformed header names nobody
	return replica.WithRequest(ctx, func() state.Request {
		entry := state.Request{
			Author:    cmp.Or(r.caller.Name, clip(humanize.Printable(stated))),
			TokenID:   r.caller.TokenID,
			Operation: op.OperationID,
			Path:      clip(path),
			Kind:      r.kind,
			Name:      clip(r.name),
			Claim:     r.claim,
			Space:     space,
			Version:   version,
		}
		if r.caller.Name != "" {
			entry.Role = string(r.caller.Role)
		}
		return entry
	}), space
}

// grantsAccess reports whether a route hands out rights that would outlast the log-only mode.
func grantsAccess(op *huma.Operation) bool {
	return strings.HasPrefix(op.Path, "/v1/tokens") || op.Path == "/v1/owners" ||
		op.Path == "/v1/cluster/ca" || op.Path == codePath || op.Path == ssoPath
}

// allows reports whether a role may use a route.
func allows(role api.Role, op *huma.Operation) bool {
	return slices.ContainsFunc(route.Roles(op), role.Includes)
}

// admit returns nil if the caller may use a route with these roles, and otherwise the error response. stale is set if
// the node serves the request from its own state, which may lag behind the leader's. A caller that is not
// authenticated becomes anonymous.
func (r *request) admit(authFailure reason, roles []api.Role, stale bool) *api.Problem {
	g := r.guard

	// A node token that has been used remains valid only on the routes for nodes.
	if authFailure == "" && r.caller.used && !slices.Contains(roles, api.RoleNode) {
		authFailure = usedToken
	}

	if authFailure != "" {
		tokenName := r.caller.Name
		r.caller = principal{Caller: api.Caller{Role: api.RoleAnyone}}
		// The server's mode decides the role. r.logOnly, false on routes that grant access, decides the refusal.
		if g.LogOnly {
			r.caller.Role = api.RoleOperator // as before the migration
		}
		if slices.Contains(roles, api.RoleAnyone) {
			return nil
		}
		if authFailure == unknownToken && !r.logOnly && !g.started() {
			return stillStartingProblem()
		}
		return r.refuseUnlessLogOnly(authFailure, tokenName, unauthenticated(authFailure))
	}

	// A derived token is computed from the CA's key instead of being stored. With the role operator, it is the recovery
	// token.
	isRecoveryToken := r.caller.derived && r.caller.Role == api.RoleOperator
	switch {
	case !slices.ContainsFunc(roles, r.caller.Has):
		return r.refuseUnlessLogOnly(wrongRole, r.caller.Name,
			route.Forbidden("%s, but this request needs the role %s", r.describe(), JoinRoles(roles, " or ")))
	case isRecoveryToken && r.operation != createTokens && r.operation != "cluster":
		// The route "cluster" is allowed because a new token lists the nodes.
		return r.refuseUnlessLogOnly(wrongRole, r.caller.Name,
			route.Forbidden("the recovery token can only create tokens"))
	case stale && r.caller.Role != api.RoleOperator && !r.caller.derived && !r.logOnly && g.isolated():
		return api.NewProblem(http.StatusServiceUnavailable,
			"this node has no leader and may have missed a revocation, so it serves only operators")
	}
	return nil
}

func stillStartingProblem() *api.Problem {
	return api.NewProblem(http.StatusServiceUnavailable, "the node is still starting, and cannot check this token yet")
}

// started reports whether the node's state is ready. Until then, a token that it does not know may still be valid.
func (g *Guard) started() bool { return wait.Closed(g.Coordinator.Ready()) }

// refuseUnlessLogOnly records that the request is rejected, and returns p. In log-only mode it returns nil.
func (r *request) refuseUnlessLogOnly(cause reason, token string, p *api.Problem) *api.Problem {
	r.guard.refusals.add(refusal{
		reason:    cause,
		client:    r.client,
		token:     token,
		operation: r.operation,
		allowed:   r.logOnly,
	})

	if r.logOnly {
		return nil
	}
	return p
}

// forbid is refuseUnlessLogOnly for a caller with a valid token.
func (r *request) forbid(cause reason, format string, args ...any) error {
	if p := r.refuseUnlessLogOnly(cause, r.caller.Name, route.Forbidden(format, args...)); p != nil {
		return p
	}
	return nil
}

// describe says what the caller's token is, as the beginning of an error message.
func (r *request) describe() string {
	if r.caller.readOnly {
		return fmt.Sprintf("this is the read-only form of token %s", r.caller.Name)
	}
	return fmt.Sprintf("token %s has the role %s", r.caller.Name, r.caller.Role)
}

// JoinRoles lists roles for a message.
func JoinRoles(roles []api.Role, separator string) string {
	return strings.Join(lists.Map(roles, func(role api.Role) string { return string(role) }), separator)
}

// clip bounds client-supplied text that enters the state.
func clip(text string) string { return humanize.Clip(text, 256) }

func (r *request) Caller() api.Caller { return r.caller.Caller }

// Require returns an error unless the caller has the role. action completes the sentence "only the role R may".
func (r *request) Require(role api.Role, action string) error {
	if r.caller.Has(role) {
		return nil
	}
	return r.forbid(wrongRole, "%s, but only the role %s may %s", r.describe(), role, action)
}

// ReadProtected returns an error unless the caller may read the records of a protected dataset (C31). It audits the
// read.
func (r *request) ReadProtected(dataset string) error {
	if !r.caller.runsGates && !r.caller.Has(api.RoleOperator) {
		err := r.forbid(protectedData,
			"%s, but dataset %s is protected: only gates and operators may read its records", r.describe(), dataset)
		if err != nil {
			return err
		}
	}
	r.auditRead(route.Dataset, dataset)
	return nil
}

// Redeem uses up the caller's token if it is the one-time token of a joining node, and does nothing for any other.
// holder identifies that node, so that it can retry; for another holder the token is no longer valid.
func (r *request) Redeem(ctx context.Context, holder string) error {
	if r.caller.Role != api.RoleNode || r.caller.derived {
		return nil
	}

	_, err := r.guard.node.Propose(ctx, state.Command{EndTokens: &state.EndTokens{
		IDs:    []string{r.caller.TokenID},
		Holder: "node " + clip(holder),
	}})
	if errors.Is(err, loop.ErrConflict) {
		r.guard.refusals.add(refusal{reason: usedToken, client: r.client, token: r.caller.Name, operation: r.operation})
		return unauthenticated(usedToken)
	}
	return err
}

// postPaths are the routes that take rows. Their commands combine several requests, and come thousands a second.
var postPaths = []string{"/v1/outcomes", "/v1/scores", "/v1/observations"}
