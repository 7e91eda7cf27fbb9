package access

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/server/sso"
)

// ssoSignOn is one step of single sign-on. The last step creates an ordinary token, so that no other request depends on
// the identity provider. A person's subject identifies the account, whereas two accounts may have the same name.
func (c *routes) ssoSignOn(ctx context.Context, in *route.Body[api.SignOn]) (api.SignOnStep, error) {
	config := c.guard.SSO
	r := requestOf(ctx)
	if config == nil {
		return api.SignOnStep{}, loop.Conflict("",
			"node %s has no single sign-on: ask an operator for a token, or start every node with --sso FILE",
			c.Node.Name())
	}

	next, person, err := config.Step(ctx, in.Body)
	if err != nil {
		c.guard.refusals.add(refusal{reason: failedSignOn, client: r.client, operation: r.operation})
	}

	// Until the provider has identified a person, the response is the next step.
	if person == nil {
		return next, err
	}

	lifetime := config.Lifetime
	if in.Body.Host != "" { // the request is a browser's, which keeps only the session's cookie
		lifetime = min(lifetime, sessionLifetime)
	}

	// The token is named after the person, with a suffix if another user has that name.
	token := api.GenerateToken()
	name := fmt.Sprintf("%s%.100s", state.PersonPrefix, person.Name)
	c.Node.View(func(s *state.State) {
		if s.NameTaken(name, person.Subject) {
			name += "#" + person.Subject[:8]
		}
	})

	stored := state.Token{
		ID:           token.ID,
		Name:         name,
		Subject:      person.Subject,
		Role:         string(person.Role),
		Owners:       person.Owners,
		Expires:      time.Now().Add(lifetime).UnixMicro(),
		Hash:         token.Hash(),
		ReadOnlyHash: token.ReadOnly().Hash(),
	}

	// The request had no token, so name the person as its author in the audit log.
	r.caller = principal{Caller: api.Caller{Name: stored.Name, Role: person.Role}}
	r.kind = "token"
	r.name = stored.Name
	if person.Role == "" {
		return next, c.refusePerson(ctx, person)
	}

	r.caller.TokenID = stored.ID
	token.Pins = c.guard.Authority.Pins()
	_, err = c.Node.Propose(ctx, state.Command{CreateTokens: &state.CreateTokens{Person: &stored}})
	return api.SignOnStep{Token: token.Encode()}, err
}

// refusePerson refuses a person who has no role, and revokes the tokens from the time when the person had one.
func (c *routes) refusePerson(ctx context.Context, p *sso.Person) error {
	r := requestOf(ctx)
	command := &state.EndTokens{Reason: "the person is no longer in a group that has a role"}
	active := c.tokensWhere(func(t *state.Token) bool {
		return t.Subject == p.Subject && t.Active(time.Now().UnixMicro())
	})
	for _, t := range active.Tokens {
		command.IDs = append(command.IDs, t.ID)
	}

	if len(command.IDs) > 0 {
		if err := c.revoke(ctx, command); err != nil {
			return err
		}
	}
	return r.refuseUnlessLogOnly(failedSignOn, r.name, api.NewProblem(http.StatusForbidden, fmt.Sprintf(
		"the account %s is in no group that has a role in Hone (the provider lists the groups %q); ask an operator for access",
		p.Name, p.Groups)))
}
