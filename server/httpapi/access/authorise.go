package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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

// request implements [route.Access].
type request struct {
	guard *Guard
	who   principal
	// failed is why the caller is not authenticated, and presented is set if it sent a token.
	failed    reason
	presented bool
	client    string
	operation string
	logOnly   bool
	// generates is set for a worker on one of its own routes. It gets the units and assets of private spaces too.
	generates bool
	// kind and name identify the first resource that the request changes, for the audit log. Only the handler's
	// goroutine sets them, before it proposes.
	kind, name string
	// claim is the name that the request's commands take for its owner. It is set like kind.
	claim *state.AssignOwner
}

// Authorise is the first middleware of every route (C33).
func (g *Guard) Authorise(c huma.Context, next func(huma.Context)) {
	op := c.Operation()
	in, w := humago.Unwrap(c)
	r := &request{guard: g, client: in.RemoteAddr, operation: op.OperationID, logOnly: g.o.LogOnly && !grantsAccess(op)}
	if g.o.Authority == nil {
		r.who.Role = api.RoleOperator
	} else {
		r.who, r.failed = g.authenticate(in)
		r.presented = r.failed != "" && bearer(in.Header.Get("Authorization")) != ""
		stale := w.Header().Get("Hone-Consistency") != "" // set by Front
		if p := r.admit(r.failed, route.Roles(op), stale); p != nil {
			writeRefusal(w, p)
			return
		}
		r.generates = r.who.Role == api.RoleWorker && slices.Contains(route.Roles(op), api.RoleWorker)
		if err := r.seeNamed(c); err != nil {
			route.WriteProblem(w, api.ProblemFrom(err))
			return
		}
	}
	ctx := route.WithAccess(c.Context(), r)
	if op.Method == http.MethodGet || slices.Contains(route.Roles(op), api.RoleWorker) {
		next(huma.WithContext(c, ctx))
		return
	}
	path := clip(in.URL.Path)
	ctx = replica.WithRequest(ctx, func() state.Request {
		by := state.Request{Author: r.who.Name, TokenID: r.who.TokenID, Operation: op.OperationID, Path: path, Kind: r.kind, Name: clip(r.name), Claim: r.claim}
		if r.who.Name != "" {
			by.Role = string(r.who.Role)
		}
		return by
	})
	if err := r.ownNamed(ctx, c); err != nil {
		route.WriteProblem(w, api.ProblemFrom(err))
		return
	}
	next(huma.WithContext(c, ctx))
	if slices.Contains(postPaths, op.Path) && r.who.Name != "" && c.Status() == http.StatusOK && g.posts.isFirst([3]string{r.who.TokenID, r.operation, r.name}) {
		route.Note(ctx, g.node, g.o.Logger)
	}
}

// grantsAccess reports whether a route hands out rights that would outlast the log-only mode.
func grantsAccess(op *huma.Operation) bool {
	return strings.HasPrefix(op.Path, "/v1/tokens") || op.Path == "/v1/owners" || op.Path == "/v1/cluster/ca" || op.Path == codePath || op.Path == signOnPath
}

// allows reports whether a role may use a route.
func allows(role api.Role, op *huma.Operation) bool {
	return slices.ContainsFunc(route.Roles(op), role.Includes)
}

// admit returns the response to a caller that may not use a route. stale is set if the node answers from its own state.
func (r *request) admit(failed reason, roles []api.Role, stale bool) *api.Problem {
	g := r.guard
	if failed == "" && r.who.used && !slices.Contains(roles, api.RoleNode) {
		failed = usedToken
	}
	if failed != "" {
		known := r.who.Name
		r.who = principal{Caller: api.Caller{Role: api.RoleAnyone}}
		if g.o.LogOnly {
			r.who.Role = api.RoleOperator // as before the migration
		}
		if slices.Contains(roles, api.RoleAnyone) {
			return nil
		}
		if failed == unknownToken && !r.logOnly && !g.started() {
			return starting()
		}
		return r.refuse(failed, known, unauthenticated(failed))
	}
	switch {
	case !slices.ContainsFunc(roles, r.who.Has):
		return r.refuse(wrongRole, r.who.Name, route.Forbidden("%s, but this request needs the role %s", r.describe(), JoinRoles(roles, " or ")))
	case r.who.derived && r.who.Role == api.RoleOperator && r.operation != createTokens && r.operation != "cluster": // tokens list the nodes
		return r.refuse(wrongRole, r.who.Name, route.Forbidden("the recovery token can only create tokens"))
	case stale && r.who.Role != api.RoleOperator && !r.who.derived && !r.logOnly && g.isolated():
		return api.NewProblem(http.StatusServiceUnavailable,
			"this node has no leader and may have missed a revocation, so it serves only operators")
	}
	return nil
}

func starting() *api.Problem {
	return api.NewProblem(http.StatusServiceUnavailable, "the node is still starting, and cannot check this token yet")
}

func (g *Guard) started() bool { return wait.Closed(g.o.Coordinator.Ready()) }

// refuse records a refusal, and returns p unless refusals are only logged.
func (r *request) refuse(why reason, token string, p *api.Problem) *api.Problem {
	r.guard.refusals.add(refusal{reason: why, client: r.client, token: token, operation: r.operation, allowed: r.logOnly})
	if r.logOnly {
		return nil
	}
	return p
}

// forbid is refuse for a caller with a valid token.
func (r *request) forbid(why reason, format string, args ...any) error {
	if p := r.refuse(why, r.who.Name, route.Forbidden(format, args...)); p != nil {
		return p
	}
	return nil
}

func (r *request) describe() string {
	if r.who.readOnly {
		return fmt.Sprintf("this is the read-only form of token %s", r.who.Name)
	}
	return fmt.Sprintf("token %s has the role %s", r.who.Name, r.who.Role)
}

// JoinRoles lists roles for a message.
func JoinRoles(roles []api.Role, separator string) string {
	return strings.Join(lists.Map(roles, func(role api.Role) string { return string(role) }), separator)
}

// clip bounds client-supplied text that enters the state.
func clip(text string) string { return humanize.Clip(text, 256) }

func (r *request) Caller() api.Caller { return r.who.Caller }

func (r *request) Require(role api.Role, action string) error {
	if r.who.Has(role) {
		return nil
	}
	return r.forbid(wrongRole, "%s, but only the role %s may %s", r.describe(), role, action)
}

func (r *request) ReadProtected(dataset string) error {
	if !r.who.judges && !r.who.Has(api.RoleOperator) {
		if err := r.forbid(protectedData, "%s, but dataset %s is protected: only gates and operators may read its records", r.describe(), dataset); err != nil {
			return err
		}
	}
	r.auditRead(route.Dataset, dataset)
	return nil
}

func (r *request) Redeem(ctx context.Context, holder string) error {
	if r.who.Role != api.RoleNode || r.who.derived {
		return nil
	}
	_, err := r.guard.node.Propose(ctx, state.Command{EndTokens: &state.EndTokens{IDs: []string{r.who.TokenID}, Holder: "node " + clip(holder)}})
	if errors.Is(err, loop.ErrConflict) {
		r.guard.refusals.add(refusal{reason: usedToken, client: r.client, token: r.who.Name, operation: r.operation})
		return unauthenticated(usedToken)
	}
	return err
}

// postPaths are the routes that take rows. Their commands combine several requests, and come thousands a second.
var postPaths = []string{"/v1/outcomes", "/v1/scores", "/v1/observations"}
