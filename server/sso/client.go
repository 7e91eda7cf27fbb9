package sso

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// A provider announces the authentication methods of all its clients, but may accept only one of them from Hone's. So a
// request that is rejected with one method is repeated with the other.

// authoriseDevice begins the device flow. It sends the secret in the form first, whatever the provider announces: Dex
// reads it only there, and reports a missing one only after the person has confirmed.
func authoriseDevice(ctx context.Context, config oauth2.Config, verifier string) (*oauth2.DeviceAuthResponse, error) {
	challenge := oauth2.S256ChallengeOption(verifier)
	if config.ClientSecret == "" {
		return config.DeviceAuth(ctx, challenge)
	}

	response, err := config.DeviceAuth(ctx, challenge, oauth2.SetAuthURLParam("client_secret", config.ClientSecret))
	if !rejectsClient(err) {
		return response, err
	}

	// DeviceAuth sets no Authorization header, but net/http derives one from the URL, and keeps it out of errors.
	endpoint, _ := url.Parse(config.Endpoint.DeviceAuthURL) // it has just responded
	endpoint.User = url.UserPassword(url.QueryEscape(config.ClientID), url.QueryEscape(config.ClientSecret))
	config.Endpoint.DeviceAuthURL = endpoint.String()
	return config.DeviceAuth(ctx, challenge)
}

// redeem exchanges a code for tokens. The library's own detection of the method would send every pending poll twice.
func redeem(
	ctx context.Context, provider *oidc.Provider, config oauth2.Config, code string, options []oauth2.AuthCodeOption,
) (*oauth2.Token, error) {
	var announced struct {
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	_ = provider.Claims(&announced) // without a list, the method is client_secret_basic
	offersBasic := slices.Contains(announced.Methods, "client_secret_basic")
	offersPost := slices.Contains(announced.Methods, "client_secret_post")

	if config.ClientSecret != "" && (offersBasic || !offersPost) {
		config.Endpoint.AuthStyle = oauth2.AuthStyleInHeader
		tokens, err := config.Exchange(ctx, code, options...)
		if !rejectsClient(err) {
			return tokens, err
		}
	}

	config.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	return config.Exchange(ctx, code, options...)
}

// rejectsClient reports whether the provider did not accept the client's authentication.
func rejectsClient(err error) bool {
	rejection, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || rejection.ErrorCode == "authorization_pending" { // which Dex sends with the status 401
		return false
	}
	return rejection.ErrorCode == "invalid_client" || rejection.Response.StatusCode == http.StatusUnauthorized
}
