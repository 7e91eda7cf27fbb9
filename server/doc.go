// Package server assembles a Hone server from its components and runs it: the Raft node, the coordinator, the lake,
// the analytics view, the gates, ingestion, the worker hub, HTTP and Flight SQL.
//
// The components do not import each other. Each declares the interfaces that it needs, and this package injects the
// implementations; adapters.go has those that need an adapter. The package also divides the memory budget among the
// components, and locks the data directory.
//
// # Subpackages
//
//   - [hone/server/httpapi]: the HTTP API: middleware, leader routing, and a subpackage of routes for each resource
//   - [hone/server/web]: the web UI, on top of the HTTP API
//   - [hone/server/experiments]: the verdicts of experiments, and their summaries
//   - [hone/server/changes]: the changes of each campaign's policy, space and target, for SQL
//   - [hone/server/flight]: the Arrow Flight SQL server
//   - [hone/server/ca]: a secure cluster's CA: node certificates, derived keys and the TLS listener
//   - [hone/server/sso]: single sign-on with OpenID Connect, and the mapping of groups to roles and owners
//   - [hone/server/buildinfo]: the binary's release and commit
//   - [hone/server/resultcache]: sharing expensive results between clients that poll
//   - [hone/server/sqlconsole]: schema queries and value formatting, for `hone sql` and the SQL page
//
// # Failures
//
// If one component fails, [Run] stops the others, each before its dependencies, and returns the error. Invalid
// options are reported as usage errors that name the flag of `hone serve`.
package server
