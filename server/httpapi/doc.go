// Package httpapi implements a node's HTTP API, except for the routes of packages ingest and gpuworker. The API is
// described at /openapi.json and, as HTML, at /docs.
//
// # Structure
//
//	request ─▶ OriginGuard ─▶ RouteToLeader ─▶ a route ─┬─▶ replica.Node: state reads and commands
//	                                │                   ├─▶ coordinator.Coordinator: leader-only state and actions
//	                                ▼                   └─▶ Samples, Queries, Objects: views and the lake
//	                           the leader
//
// This package has the middleware and assembles the API. The routes are in the resource packages, which [Register]
// calls: assets, attention, browse, budgets, campaigns, cluster, datasets, deletions, labels, models, reviews and
// spaces. They share package route, and never import this package.
// Package apidocs serves /docs. Tests that send requests to a whole node are here.
//
// A handler parses the request, calls its dependencies, and responds with types from package api. State changes are
// commands in the Raft log, and actions that need the leader are methods of the coordinator.
//
// The routes import the coordinator, which knows nothing about HTTP. There is no interface between them: it
// would have about twenty methods and one implementation, and would only repeat the coordinator's method set.
//
// [RouteToLeader] does leader routing, so that clients can contact any node: a follower redirects them to the leader.
// Before the leader serves a read, it confirms its leadership with a quorum. Any node serves stale reads on request,
// and labels them.
//
// Package access has the middleware for tokens and roles, which server puts on both sides of RouteToLeader.
//
// [OriginGuard] checks the Host and origin of every request first. A server may have no tokens, and a browser sends a
// simple POST for any web page without a CORS preflight (CSRF). A page whose host name resolves to 127.0.0.1 could even
// read the responses (DNS rebinding). So OriginGuard accepts only requests whose Host is one of this server's names or
// an IP address, and rejects cross-origin requests.
//
// # Limits
//
// One middleware (bodies.go) applies admission control to every route that takes a body. It rejects a body larger
// than the route's MaxBodyBytes, and reserves memory ([BodyMemory]) first to read the body and then to decode it. New
// routes get this automatically.
//
// # Errors
//
// Every error response is a problem document (RFC 9457) with the field and a remedy. A handler that fails in the
// middle of a response aborts the connection, so that a truncated response never looks complete.
//
// # Rules
//
// C10 (a retry after a lost response has no further effect) applies to every route.
package httpapi
