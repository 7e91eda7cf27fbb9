// Package access authenticates and authorises requests, and has the routes for tokens, owners, browser sessions
// and single sign-on.
// docs/security.md describes the model.
//
// # Structure
//
//	request ─▶ OriginGuard ─▶ Guard.Filter ─▶ RouteToLeader ─▶ Guard.Authorise ─▶ body limits ─▶ handler
//
// [Guard.Authorise] makes the decision. It runs at the route, so it also covers requests that are made in process, and
// it reads the state only after httpapi.RouteToLeader has waited for the node to be current. It checks the credential,
// the route's role and the owner of a resource that the URL names, and attributes the request's commands for the audit
// log. A handler checks what depends on the body through [route.Access].
//
// It also rejects a URL that names something private, and gives handlers the function that says which owners' private
// resources the caller sees.
//
// [Guard.Filter] rejects early what is certain to fail, so that a wrong token costs one hash and one lookup, and no
// quorum check. Nothing is rate-limited, since a whole fleet may share one address. Filter also registers open
// requests and sockets, which [Guard.Run] ends when their token does.
//
// [Guard.Run] also appends the state's audit log to a file. Requests add their reads of protected and private data.
//
// # Failure modes
//
// A follower may not have applied a new token yet, so it sends a request with an unknown token to the leader. It may
// also have missed a revocation, so after a minute without a leader it serves stale reads only to operators. Sign-in
// codes are the leader's soft state: a failover invalidates them, but not the sessions, which are signed cookies. A
// sign-out is recorded in the session's token, and so needs a leader.
//
// # Rules
//
// C33, C39.
package access
