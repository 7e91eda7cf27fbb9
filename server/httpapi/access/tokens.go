package access

import (
	"context"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	tag          = "Access"
	createTokens = "create-tokens"
)

type revokeRequest struct {
	Token string `path:"token" doc:"A token's ID, or a name to revoke all tokens of that name" example:"gpus"`
	Body  *api.Steer
}

func (c *routes) registerTokens(to huma.API) {
	route.Add(to, c, c.createTokens,
		route.Post("/v1/tokens", createTokens,
			"Register tokens by their hashes", tag, api.RoleOperator),
		"All are registered, or none. A token that is registered already stays as it is, even if it was revoked.")

	route.Add(to, c, c.listTokens,
		route.Get("/v1/tokens", "list-tokens",
			"List tokens", tag, api.RoleOperator))

	route.Add(to, c, c.revokeToken,
		route.Post("/v1/tokens/{token}/revoke", "revoke-token",
			"Revoke a token", tag, api.RoleOperator),
		"Its read-only form and its browser sessions end with it, and its connections are closed within about a",
		"second.")
}

var errNoTokens = loop.Conflict("", "this server has no authentication, and so no tokens: start it with --secure")

// createTokens registers tokens, all or none. The client has generated them, and sends only their hashes.
func (c *routes) createTokens(ctx context.Context, in *route.Body[api.NewTokens]) (api.TokenList, error) {
	if c.guard.Authority == nil {
		return api.TokenList{}, errNoTokens
	}

	command := &state.CreateTokens{}
	ids := map[string]bool{}
	names := []string{}
	for _, requested := range in.Body.Tokens {
		t, err := parseToken(&requested)
		if err != nil {
			return api.TokenList{}, err
		}
		command.Tokens = append(command.Tokens, t)
		ids[t.ID] = true
		names = append(names, t.Name)
	}

	// Name the tokens in the request's entry in the audit log.
	r := requestOf(ctx)
	r.kind = "token"
	r.name = strings.Join(names, ",")
	if _, err := c.Node.Propose(ctx, state.Command{CreateTokens: command}); err != nil {
		return api.TokenList{}, err
	}
	return c.tokensWhere(func(t *state.Token) bool { return ids[t.ID] }), nil
}

// validID matches the ID of a stored token. It excludes the IDs of the tokens that are derived from the CA's key.
var validID = regexp.MustCompile(`^[0-9a-f]{16,64}$`)

// rolesWithOwners are the roles that can have owners.
var rolesWithOwners = []api.Role{api.RoleViewer, api.RoleReviewer, api.RoleTrainer, api.RoleTuner, api.RoleWorker}

// parseToken validates a requested token, and converts it to its stored form. A token has two hashes: of itself, and
// of its read-only form.
func parseToken(requested *api.NewToken) (state.Token, error) {
	t := state.Token{ID: requested.ID, Name: requested.Name, Role: string(requested.Role), Owners: requested.Owners}
	reject := func(field, problem, remedy string) (state.Token, error) {
		return t, &loop.Error{Field: field, Problem: fmt.Sprintf("token %s: %s", t.Name, problem), Remedy: remedy}
	}

	// The schema has checked the hashes' form.
	_, _ = hex.Decode(t.Hash[:], []byte(requested.Hash))
	_, _ = hex.Decode(t.ReadOnlyHash[:], []byte(requested.ReadOnlyHash))
	switch {
	case !validID.MatchString(requested.ID):
		return reject("id", "the ID is not 16 to 64 hexadecimal digits", "")
	case t.Hash == t.ReadOnlyHash:
		return reject("read_only_hash", "both hashes are equal, so the read-only form would have all rights", "")
	case len(requested.Owners) > 0 && !slices.Contains(rolesWithOwners, requested.Role):
		return reject("owners", "owners cannot limit the role "+t.Role,
			"only a viewer, reviewer, trainer, tuner or worker has owners")
	case requested.Expires == "" && requested.Role == api.RoleNode:
		return reject("expires", "a node's token must expire", "")
	case requested.Expires == "":
		return t, nil
	}

	expires, err := time.Parse(time.RFC3339, requested.Expires)
	if err != nil || expires.Unix() <= 0 {
		return reject("expires", fmt.Sprintf("%q is not a time", requested.Expires), "for example 2030-01-31T12:00:00Z")
	}
	t.Expires = expires.UnixMicro()
	return t, nil
}

func (c *routes) listTokens(context.Context, *struct{}) (api.TokenList, error) {
	return c.tokensWhere(func(*state.Token) bool { return true }), nil
}

// revokeToken revokes the token with an ID, or all tokens with a name, and returns them.
func (c *routes) revokeToken(ctx context.Context, in *revokeRequest) (api.TokenList, error) {
	matches := func(t *state.Token) bool { return t.ID == in.Token || t.Name == in.Token }
	command := &state.EndTokens{}
	r := requestOf(ctx)
	for _, t := range c.tokensWhere(matches).Tokens {
		command.IDs = append(command.IDs, t.ID)
		r.kind = "token"
		r.name = t.Name
	}

	if len(command.IDs) == 0 {
		return api.TokenList{}, loop.NotFound("token", "no token has the name or ID %q; hone token list shows them",
			in.Token)
	}
	if in.Body != nil {
		command.Reason = in.Body.Reason
	}
	if err := c.revoke(ctx, command); err != nil {
		return api.TokenList{}, err
	}
	return c.tokensWhere(matches), nil
}

// revoke ends some tokens, and then records that in the lake for a restore. A failing lake must not delay the end.
func (c *routes) revoke(ctx context.Context, command *state.EndTokens) error {
	if _, err := c.Node.Propose(ctx, state.Command{EndTokens: command}); err != nil || c.guard.Lake == nil {
		return err
	}

	ctx = context.WithoutCancel(ctx) // the caller may have revoked its own token
	for _, id := range command.IDs {
		if err := c.guard.Lake.PutRecord(ctx, replica.RevocationPath(id), nil); err != nil {
			return fmt.Errorf("the token is revoked, but the lake has no record of that yet, so repeat the request: %w", err)
		}
	}
	return nil
}

func (c *routes) tokensWhere(keep func(*state.Token) bool) api.TokenList {
	var all []state.Token
	c.Node.View(func(s *state.State) { all = s.Tokens() })
	list := api.TokenList{Tokens: []api.TokenInfo{}}
	for i := range all {
		if keep(&all[i]) {
			list.Tokens = append(list.Tokens, Describe(&all[i]))
		}
	}
	return list
}

// Describe converts a stored token, without its hashes.
func Describe(t *state.Token) api.TokenInfo {
	text := func(micros int64) string { return route.ToSecond(time.UnixMicro(micros)) }
	info := api.TokenInfo{
		ID:      t.ID,
		Name:    t.Name,
		Role:    api.Role(t.Role),
		Owners:  t.Owners,
		State:   "active",
		Created: text(t.Created),
	}
	if t.Expires != 0 {
		info.Expires = text(t.Expires)
	}

	switch {
	case t.Revoked != nil:
		info.Revoked = text(*t.Revoked)
		info.State = "revoked"
	case t.Holder != "": // a node has joined with this one-time token
		info.State = "used"
	case !t.Active(time.Now().UnixMicro()):
		info.State = "expired"
	}
	return info
}
