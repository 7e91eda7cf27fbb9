package route

import (
	"context"
	"fmt"
	"net/http"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
)

// Kind is a kind of resource that can have an owner.
type Kind = string

// The kinds of resource. The owner of a worker, which may also be a gate machine, is a token's name.
const (
	Campaign Kind = state.CampaignKind
	Space    Kind = state.SpaceKind
	Policy   Kind = state.PolicyKind
	Model    Kind = state.ModelKind
	Dataset  Kind = state.DatasetKind
	Worker   Kind = "worker"
)

// Access holds the permissions of one request (C33). The authorisation middleware has checked the route's role, and
// the owner of a resource that the path names. Handlers check what depends on the request's body.
type Access interface {
	// Caller returns who sent the request.
	Caller() api.Caller
	// Require returns an error unless the caller has the role. action completes the sentence "only the role R may".
	Require(role api.Role, action string) error
	// RequireOwner returns an error unless the caller may change the resource. If the resource does not exist yet, the
	// command that creates it makes it the caller's. declared is the owner that the request gives the resource, or "".
	RequireOwner(ctx context.Context, kind Kind, name, declared string) error
	// CanSee reports whether the caller may see what is private to an owner (C39). Everybody sees the owner "". It
	// takes no lock.
	CanSee(owner string) bool
	// Audience is equal for callers only if they see the same resources. Such callers may share cached results.
	Audience() string
	// ReadProtected returns an error unless the caller may read the records of a protected dataset (C31).
	ReadProtected(dataset string) error
	// Redeem uses up the caller's token if it is a one-time token, and returns an error if another holder has done
	// so. holder identifies the joining node, so that it can retry.
	Redeem(ctx context.Context, holder string) error
}

type accessKey struct{}

// WithAccess returns a context for a request with these permissions.
func WithAccess(ctx context.Context, a Access) context.Context {
	return context.WithValue(replica.WithReader(ctx, a.CanSee), accessKey{}, a)
}

// AccessOf returns the permissions of a request. An API without the middleware allows everything.
func AccessOf(ctx context.Context) Access {
	if a, ok := ctx.Value(accessKey{}).(Access); ok {
		return a
	}
	return unrestricted{}
}

// Caller returns who sent a request.
func Caller(ctx context.Context) api.Caller { return AccessOf(ctx).Caller() }

// Forbidden returns a problem with status 403.
func Forbidden(format string, args ...any) *api.Problem {
	return api.NewProblem(http.StatusForbidden, fmt.Sprintf(format, args...))
}

type unrestricted struct{}

func (unrestricted) Caller() api.Caller {
	return api.Caller{Role: api.RoleOperator}
}
func (unrestricted) Require(api.Role, string) error                           { return nil }
func (unrestricted) RequireOwner(context.Context, Kind, string, string) error { return nil }
func (unrestricted) CanSee(string) bool                                       { return true }
func (unrestricted) Audience() string                                         { return "" }
func (unrestricted) ReadProtected(string) error                               { return nil }
func (unrestricted) Redeem(context.Context, string) error                     { return nil }
