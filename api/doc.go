// Package api defines the request and response types of Hone's HTTP API, and a Client for it. The CLI, training
// jobs, examples and servers all use these types, so they cannot diverge.
//
// # Scope
//
// The package owns the JSON schema, including the struct tags from which servers derive the OpenAPI description.
// It has no business rules: other packages validate requests and act on them. A list response is an object with one
// plural field, so that fields can be added later.
//
// Many responses have a sequence: a position in the cluster's log of changes. A read that passes one as atLeast waits
// until its result reflects all changes up to that position. docs/glossary.md defines the terms of the domain, and
// docs/rules.md the numbered rules, such as C22.
//
// # Errors
//
// Every server error is a [Problem] (RFC 9457, application/problem+json) with one entry per field error.
// [ProblemFrom] converts any Go error to one. The Client returns it as a *Problem, which carries the HTTP status. If
// no server could be reached, the *Problem has status 503 and Unreached set.
//
// # Retries and failover
//
// After a connection failure or a 503, the Client retries with exponential backoff and jitter until its retry budget
// ([Client].Patience) or the context ends. This is safe because every request is idempotent: documents are versioned
// by content, a seal states its row count, and a post carries an idempotency key (C22). An interrupted download
// resumes where it stopped.
//
// The Client can be given several nodes of a cluster ([Servers]). A follower responds with 307, and the Client
// repeats the request on the leader and remembers it. It follows at most five redirects, and never to another URL
// scheme. A node that fails is retried after all the others. While a node is silent, the Client polls the others for
// the leader ([LeaderWatch]), so it abandons a suspended or partitioned leader when, and only when, another node leads.
//
// # Secure clusters
//
// A [Token] holds a cluster's addresses, the pin of its CA and a secret. [FromEnv] and [NewWithToken] return a client
// that trusts that CA, and sends the token to every node that it has certified. A certificate that is rejected causes
// a [TrustError], which is not retried unless another server may still respond.
//
// # Rules
//
// C10 (a request with an unknown outcome is retried, never reported as failed and dropped), C22 (every post has an
// idempotency key, the caller's or a generated one), I8 (the digests of samples and manifests are verified on
// download), C34 (a token is sent only to a verified server).
package api
