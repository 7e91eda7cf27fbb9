package sso

import (
	"context"
	"fmt"
	"net/http"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"hone/api"
)

// claims are the statements of a provider about a person.
type claims map[string]any

// addUserInfoClaims takes the name and the groups from the UserInfo endpoint if the ID token's claims lack them
// (OpenID Connect Core 5.4). It fails if the groups stay unknown: a person without groups would lose all earlier
// tokens.
func (c *Config) addUserInfoClaims(
	ctx context.Context, provider *oidc.Provider, tokens *oauth2.Token, id claims,
) error {
	lacksName := id[c.NameClaim] == nil || (c.NameClaim == "email" && id["email_verified"] == nil)
	lacksGroups := id[c.GroupsClaim] == nil

	var info claims
	if (lacksName || lacksGroups) && provider.UserInfoEndpoint() != "" {
		response, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
		if err != nil {
			return c.providerError(fmt.Errorf("UserInfo: %w", err))
		}
		if response.Subject != id["sub"] {
			return unauthorised("the provider's UserInfo and ID token have different subjects; tell an operator")
		}
		_ = response.Claims(&info) // UserInfo has decoded them
	}

	if lacksName && info[c.NameClaim] != nil {
		// Take both, so that one address is never verified by a statement about another.
		id[c.NameClaim] = info[c.NameClaim]
		id["email_verified"] = info["email_verified"]
	}
	if lacksGroups {
		id[c.GroupsClaim] = info[c.GroupsClaim]
	}

	if id[c.GroupsClaim] == nil && (id.withholds(c.GroupsClaim) || info.withholds(c.GroupsClaim)) {
		return api.NewProblem(http.StatusForbidden, "the identity provider did not list the account's groups, "+
			"probably because there are too many; an operator must have it send only the groups that are assigned to "+
			"Hone, or set groups_claim to roles; existing tokens and sessions still work")
	}
	return nil
}

// withholds reports whether a claim is only referred to (OpenID Connect Core 5.6.2), as in Entra ID's group overage.
func (c claims) withholds(name string) bool {
	references, _ := c["_claim_names"].(map[string]any)
	return references[name] != nil || (name == "groups" && c["hasgroups"] != nil)
}
