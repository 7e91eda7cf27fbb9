package api

import (
	"context"
	"net/http"
	"slices"
)

// Role is the set of routes that a token may use. docs/security.md has the table.
type Role string

// The roles. Each includes RoleViewer, RoleTuner also includes RoleReviewer and RoleTrainer, and RoleOperator includes
// all.
const (
	RoleViewer   Role = "viewer"
	RoleReviewer Role = "reviewer"
	RoleTrainer  Role = "trainer"
	RoleTuner    Role = "tuner"
	RoleWorker   Role = "worker"
	RoleGate     Role = "gate"
	RoleOperator Role = "operator"
	RoleNode     Role = "node"
	// RoleAnyone is what a route requires if it needs no token, and the role of a caller without one.
	RoleAnyone Role = "anyone"
)

// RolesExtension is the OpenAPI extension in which each operation lists the roles that may use it, as a []Role.
const RolesExtension = "x-hone-roles"

// Roles returns the roles that a token can have.
func Roles() []Role {
	return []Role{RoleViewer, RoleReviewer, RoleTrainer, RoleTuner, RoleWorker, RoleGate, RoleOperator, RoleNode}
}

// Includes reports whether r may do everything that other may.
func (r Role) Includes(other Role) bool {
	switch other {
	case r, RoleAnyone: // every role includes itself, and may use the routes that need no token
		return true
	case RoleViewer:
		return r != RoleAnyone && r != "" // any role that a token can have
	case RoleReviewer, RoleTrainer:
		return r == RoleTuner || r == RoleOperator
	default:
		return r == RoleOperator
	}
}

// Caller is who sent a request. On a server without tokens it is an operator without a name.
type Caller struct {
	Name    string   `json:"name,omitempty" example:"ann" doc:"The token's name, which is recorded as the author of changes"`
	TokenID string   `json:"token_id,omitempty"`
	Role    Role     `json:"role" enum:"viewer,reviewer,trainer,tuner,worker,gate,operator,node,anyone"`
	Owners  []string `json:"owners,omitempty" doc:"The owners whose resources the caller may change; all if absent"`
	Expires string   `json:"expires,omitempty" format:"date-time" doc:"When the token or the browser session expires"`
}

// Has reports whether the caller's role includes role.
func (c Caller) Has(role Role) bool { return c.Role.Includes(role) }

// Owns reports whether the caller may change a resource of this owner, which is "" if it has none.
func (c Caller) Owns(owner string) bool {
	return len(c.Owners) == 0 || slices.Contains(c.Owners, owner)
}

// Owner returns the owner to whom the caller's new resources belong, or "".
func (c Caller) Owner() string {
	if len(c.Owners) == 0 {
		return ""
	}
	return c.Owners[0]
}

// The values of Identity.Authentication.
const (
	AuthenticationOff      = "off"
	AuthenticationLogged   = "log"
	AuthenticationEnforced = "enforce"
)

// Identity is the response of GET /v1/whoami.
type Identity struct {
	Caller
	Authentication string   `json:"authentication" enum:"off,log,enforce" doc:"Whether the server has no tokens, only logs what it would refuse, or refuses it"`
	Operations     []string `json:"operations" doc:"The IDs of the operations in /openapi.json that the role allows"`
	SingleUser     bool     `json:"single_user,omitempty" doc:"Whether a server without tokens accepts only the user who runs it, and root"`
	SingleSignOn   bool     `json:"single_sign_on,omitempty" doc:"Whether people can sign in through an identity provider"`
}

// NewToken registers a token. The client generates the secret, and sends only hashes.
type NewToken struct {
	ID           string   `json:"id" maxLength:"64" doc:"The token's public ID"`
	Name         string   `json:"name" maxLength:"64" example:"gpus" doc:"Recorded as the author of changes. Tokens that share a name must have the same role and owners"`
	Role         Role     `json:"role" enum:"viewer,reviewer,trainer,tuner,worker,gate,operator,node"`
	Owners       []string `json:"owners,omitempty" maxItems:"64" doc:"Limits a reviewer's, trainer's or tuner's changes to the resources of these owners, whose private spaces they and a viewer may read. New resources belong to the first"`
	Expires      string   `json:"expires,omitempty" format:"date-time" doc:"When the token expires; never if absent. Required for the role node"`
	Hash         string   `json:"hash" pattern:"^[0-9a-f]{64}$" doc:"The SHA-256 of the secret"`
	ReadOnlyHash string   `json:"read_only_hash" pattern:"^[0-9a-f]{64}$" doc:"The SHA-256 of the secret of the token's read-only form"`
}

// NewTokens is the request body of POST /v1/tokens.
type NewTokens struct {
	Tokens []NewToken `json:"tokens" minItems:"1" maxItems:"1000"`
}

// TokenInfo describes a token, without its secret or hashes.
type TokenInfo struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	Role    Role     `json:"role" enum:"viewer,reviewer,trainer,tuner,worker,gate,operator,node"`
	Owners  []string `json:"owners,omitempty"`
	State   string   `json:"state" enum:"active,expired,revoked,used" doc:"used means that a node has joined with it"`
	Created string   `json:"created" format:"date-time"`
	Expires string   `json:"expires,omitempty" format:"date-time"`
	Revoked string   `json:"revoked,omitempty" format:"date-time"`
}

// TokenList lists tokens by name, and tokens of one name oldest first.
type TokenList struct {
	Tokens []TokenInfo `json:"tokens"`
}

// Ownership says who may change a space, policy, model line or dataset, or which token name may use a worker's name.
type Ownership struct {
	Kind  string `json:"kind" enum:"campaign,space,policy,model,dataset,worker"`
	Name  string `json:"name" maxLength:"128" example:"shapes"`
	Owner string `json:"owner" maxLength:"128" example:"perception" doc:"An owner, or for a worker a token's name. Empty removes the assignment"`
}

// OwnershipList is the response of GET /v1/owners.
type OwnershipList struct {
	Owners []Ownership `json:"owners"`
}

// SignInCode lets a browser sign in as the token that requested it. It works once.
type SignInCode struct {
	Code    string `json:"code"`
	Expires string `json:"expires" format:"date-time"`
}

// SignIn is the request body of POST /v1/session.
type SignIn struct {
	Code string `json:"code" minLength:"1" maxLength:"4096" doc:"A sign-in code, or a token"`
}

// SignOn is the request body of POST /v1/sso. Its zero value begins the device flow (RFC 8628), in which the client
// shows a code and polls until the person has confirmed that code in a browser.
type SignOn struct {
	Host  string `json:"host,omitempty" doc:"For a browser, the host of the web UI. Without it, the device flow is used"`
	Flow  string `json:"flow,omitempty" doc:"Continues the flow that the first response named"`
	Code  string `json:"code,omitempty" doc:"The parameter code of the provider's redirect"`
	State string `json:"state,omitempty" doc:"The parameter state of the provider's redirect"`
	Error string `json:"error,omitempty" doc:"The parameter error of the provider's redirect"`
}

// SignOnStep is the response of POST /v1/sso. In the device flow it has no token until the person has confirmed.
type SignOnStep struct {
	Flow     string `json:"flow,omitempty" doc:"A secret that identifies the flow"`
	URL      string `json:"url,omitempty" doc:"The provider's page at which the person signs in"`
	UserCode string `json:"user_code,omitempty" doc:"The code that the person confirms in the device flow"`
	Interval int64  `json:"interval,omitempty" doc:"The seconds between two requests of the device flow"`
	SlowDown bool   `json:"slow_down,omitempty" doc:"Adds five seconds to the interval"`
	Token    string `json:"token,omitempty" doc:"The person's token, with the pins of the CA and without addresses"`
}

// SignOn begins or continues single sign-on.
func (c *Client) SignOn(ctx context.Context, in SignOn) (SignOnStep, error) {
	return postJSON[SignOnStep](ctx, c, "/v1/sso", in)
}

// SignOut revokes the client's token if it is from single sign-on.
func (c *Client) SignOut(ctx context.Context) error {
	return c.call(ctx, request{method: http.MethodDelete, path: "/v1/session"}, new(Identity))
}

// Whoami returns the identity that the server authenticates the client as, and its allowed operations.
func (c *Client) Whoami(ctx context.Context) (Identity, error) {
	return get[Identity](ctx, c, "/v1/whoami", nil)
}

// CreateTokens registers tokens, all or none. Tokens that are registered already stay as they are.
func (c *Client) CreateTokens(ctx context.Context, tokens ...NewToken) ([]TokenInfo, error) {
	list, err := postJSON[TokenList](ctx, c, "/v1/tokens", NewTokens{tokens})
	return list.Tokens, err
}

// Tokens lists all tokens, including those that have expired or were revoked.
func (c *Client) Tokens(ctx context.Context) ([]TokenInfo, error) {
	list, err := get[TokenList](ctx, c, "/v1/tokens", nil)
	return list.Tokens, err
}

// RevokeToken revokes the token with this ID, or all tokens with this name, and returns them.
func (c *Client) RevokeToken(ctx context.Context, nameOrID string, why Steer) ([]TokenInfo, error) {
	list, err := postJSON[TokenList](ctx, c, v1Path("tokens", nameOrID, "revoke"), why)
	return list.Tokens, err
}

// Owners lists the resources that have an owner, and the worker names that are bound to a token.
func (c *Client) Owners(ctx context.Context) ([]Ownership, error) {
	list, err := get[OwnershipList](ctx, c, "/v1/owners", nil)
	return list.Owners, err
}

// SetOwner assigns a resource to an owner.
func (c *Client) SetOwner(ctx context.Context, o Ownership) error {
	_, err := postJSON[Ownership](ctx, c, "/v1/owners", o)
	return err
}

// SignInCode requests a code with which a browser signs in as the client's token.
func (c *Client) SignInCode(ctx context.Context) (SignInCode, error) {
	return postJSON[SignInCode](ctx, c, "/v1/session/code", struct{}{})
}
