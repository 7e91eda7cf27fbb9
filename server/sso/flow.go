package sso

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"hone/api"
)

// Person is a user whom the provider has identified.
type Person struct {
	// Subject is a hash of the issuer and the provider's ID of the person. Unlike the name, it never changes.
	Subject string
	// Name is the name claim in lower case, percent-encoded so that it has only printable ASCII, and no '#'.
	Name string
	// Role is "" if the configuration grants none of Groups a role.
	Role api.Role
	// Groups are the person's groups at the provider, and Owners the owners that the configuration grants them.
	Owners, Groups []string
}

// client bounds the load that anonymous callers can put on the provider.
var client = &http.Client{
	Timeout:   10 * time.Second,
	Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxConnsPerHost: 16, IdleConnTimeout: time.Minute},
}

// Step begins or continues a sign-in. It returns the person once the provider has identified one, and otherwise what
// the caller must do next. The error is an [*api.Problem].
//
// A browser takes two steps: the first sends it to the provider, and the second redeems the code that it returns with.
// In the device flow, the first step gets a code for the user to confirm, and each later step polls the provider once.
func (c *Config) Step(ctx context.Context, in api.SignOn) (next api.SignOnStep, _ *Person, _ error) {
	ctx = oidc.ClientContext(ctx, client)
	provider, err := oidc.NewProvider(ctx, c.Issuer)
	if err != nil {
		return next, nil, c.providerError(err)
	}

	config := oauth2.Config{
		ClientID:     c.ClientID,
		ClientSecret: c.secret,
		Endpoint:     provider.Endpoint(),
		Scopes:       append([]string{oidc.ScopeOpenID, "email", "profile"}, c.Scopes...),
	}
	browser := in.Host != "" // otherwise the caller uses the device flow (RFC 8628)
	if browser {
		// The flow's cookie returns only to the host that set it, so prefer that host's URL to the first one.
		ofHost := slices.IndexFunc(c.RedirectURLs, func(u string) bool {
			return strings.Contains(u, "://"+in.Host+"/")
		})
		config.RedirectURL = c.RedirectURLs[max(0, ofHost)]
	} else if c.DeviceClientID != "" {
		config.ClientID = c.DeviceClientID
		config.ClientSecret = c.deviceSecret
	}

	// The caller carries the sign-in's state in Flow, so any node can serve any step. It is empty in the first step.
	// Later it is the PKCE verifier (a random secret, RFC 7636), from which state and nonce are derived, followed in
	// the device flow by a space and the device code.
	verifier, deviceCode, _ := strings.Cut(cmp.Or(in.Flow, oauth2.GenerateVerifier()), " ")
	state := hash("state", verifier)
	nonce := hash("nonce", verifier)
	exchangeOptions := []oauth2.AuthCodeOption{oauth2.VerifierOption(verifier)}

	firstStep := in.Flow == ""
	if browser {
		switch {
		case firstStep: // send it to the provider
			return api.SignOnStep{
				Flow: verifier,
				URL:  config.AuthCodeURL(state, oidc.Nonce(nonce), oauth2.S256ChallengeOption(verifier)),
			}, nil, nil
		case in.State != state:
			return next, nil, unauthorised("the provider's response belongs to another sign-in; sign in again")
		case in.Error != "":
			return next, nil, unauthorised("the identity provider refused the sign-in: %.100q", in.Error)
		}
	} else {
		if config.Endpoint.DeviceAuthURL == "" {
			return next, nil, unauthorised(
				"the identity provider does not offer the device flow; ask an operator for a token")
		}
		if firstStep { // get a code for the user to confirm at the provider
			device, err := authoriseDevice(ctx, config, verifier)
			if err != nil {
				return next, nil, c.providerError(err)
			}
			return api.SignOnStep{
				Flow:     verifier + " " + device.DeviceCode,
				URL:      cmp.Or(device.VerificationURIComplete, device.VerificationURI),
				UserCode: device.UserCode,
				Interval: cmp.Or(device.Interval, 5), // seconds between polls; 5 is the protocol's default
			}, nil, nil
		}

		// Poll once. The library's own loop would tie the flow to this node and request.
		exchangeOptions = append(exchangeOptions,
			oauth2.SetAuthURLParam("grant_type", "urn:ietf:params:oauth:grant-type:device_code"),
			oauth2.SetAuthURLParam("device_code", deviceCode))
		nonce = "" // the device flow sends none
	}

	// Redeem the code. In the device flow, the user may not have confirmed yet; the caller then polls again,
	// with the Flow that it already has.
	tokens, err := redeem(ctx, provider, config, in.Code, exchangeOptions)
	rejection, ok := errors.AsType[*oauth2.RetrieveError](err)
	if ok && (rejection.ErrorCode == "authorization_pending" || rejection.ErrorCode == "slow_down") {
		return api.SignOnStep{SlowDown: rejection.ErrorCode == "slow_down"}, nil, nil
	}
	if err != nil {
		return next, nil, c.providerError(err)
	}

	person, err := c.identify(ctx, provider, config.ClientID, tokens, nonce)
	return next, person, err
}

// identify verifies the ID token among tokens, and reads the person from it. The token must have been issued to
// clientID, and must carry the nonce unless that is "".
func (c *Config) identify(
	ctx context.Context, provider *oidc.Provider, clientID string, tokens *oauth2.Token, nonce string,
) (*Person, error) {
	rawIDToken, _ := tokens.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: clientID}).Verify(ctx, rawIDToken)
	if err == nil && (id.Subject == "" || (nonce != "" && id.Nonce != nonce)) {
		err = errors.New("it has no subject, or the nonce of another sign-in")
	}
	if err != nil {
		return nil, unauthorised(
			"the provider's ID token is not valid (%.300v); an operator must check the server's clock and its --sso file", err)
	}

	var idClaims claims
	_ = id.Claims(&idClaims)                                         // Verify has decoded them
	if party := idClaims["azp"]; party != nil && party != clientID { // azp is the authorised party
		return nil, unauthorised("the ID token was issued to another client (azp %.100q); tell an operator", party)
	}
	if err := c.addUserInfoClaims(ctx, provider, tokens, idClaims); err != nil {
		return nil, err
	}
	return c.person(id.Subject, idClaims)
}

// person reads verified claims.
func (c *Config) person(subject string, claims claims) (*Person, error) {
	name, _ := claims[c.NameClaim].(string)
	switch {
	case name == "":
		return nil, unauthorised(
			"the provider's ID token lacks the claim %s; an operator must set name_claim or scopes in the --sso file",
			c.NameClaim)
	case c.NameClaim == "email" && fmt.Sprint(claims["email_verified"]) != "true": // some providers send a string
		return nil, unauthorised("the identity provider has not verified the address %.100q; verify it there", name)
	}

	p := &Person{Subject: hash(c.Issuer, subject), Name: url.PathEscape(strings.ToLower(name))}
	groups, isList := claims[c.GroupsClaim].([]any)
	if !isList {
		groups = []any{claims[c.GroupsClaim]}
	}

	for _, group := range groups {
		if text, ok := group.(string); ok {
			p.Groups = append(p.Groups, text)
		}
	}
	p.Role, p.Owners = c.grant(p.Groups)
	return p, nil
}

// hash derives 32 hex digits from a text. Each purpose gives an independent value.
func hash(purpose, text string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(purpose+" "+text)))[:32]
}

// providerError converts the error of a request to the provider.
func (c *Config) providerError(err error) error {
	rejection, ok := errors.AsType[*oauth2.RetrieveError](err)
	if ok && rejection.ErrorCode != "" && rejection.Response.StatusCode < http.StatusInternalServerError {
		return unauthorised("the identity provider refused the sign-in: %.300q",
			strings.TrimSpace(rejection.ErrorCode+" "+rejection.ErrorDescription))
	}
	return api.NewProblem(http.StatusServiceUnavailable,
		fmt.Sprintf("the identity provider %s is unavailable or misconfigured (%.300v); existing tokens and sessions still work",
			c.Issuer, err))
}

func unauthorised(format string, args ...any) error {
	return api.NewProblem(http.StatusUnauthorized, fmt.Sprintf(format, args...))
}
