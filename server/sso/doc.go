// Package sso identifies people through an OpenID Connect provider, and maps their groups to a role and owners.
// docs/security.md describes the configuration.
//
// There are two flows: the authorisation code flow for browsers, and the device flow for the command line. The server
// is the provider's client in both, and fetches every ID token from the provider itself. It accepts none from a caller,
// so none can be replayed. A flow's only state is a secret that the caller keeps, so any node can continue it.
//
// The server asks UserInfo only if the ID token lacks the name, email_verified or the groups. It rejects a response
// about another subject, and an ID token whose azp is another client. It sends the client's secret as
// client_secret_basic or client_secret_post, whichever the provider accepts.
//
// # Failure modes
//
// Nothing is cached: each step reads the provider's metadata, and each sign-in its keys. A server therefore starts
// while the provider is down, accepts a new signing key at once, and rejects one that was withdrawn. If a node fails
// after it has redeemed a code, the person signs in again. If the provider withholds a person's groups, or its UserInfo
// endpoint fails, the step fails and returns no person, so no token is revoked.
package sso
