// Package operations runs long-running operations, which may outlast the request that started them.
//
// # Contents
//
// A [Registry] holds the operations of one leader term. Requests are deduplicated by operation ID: a request for a
// running operation joins it. A client that disconnects does not cancel the operation. The most recent finished
// operations are kept, so that clients can fetch their results.
//
// [Audience] limits who sees an operation, and [Advance] reports progress from deep within its work.
//
// # Failures
//
// A failed operation keeps its error, and a new request restarts it. When the term ends, all running operations fail
// with loop.ErrUnavailable. The next leader starts with an empty Registry, and waiting clients retry there. Retrying is
// safe because each kind of operation either takes effect through a single log entry or is idempotent. If no
// client waits, the operation is lost: requests are not replicated, because an erasure's condition may name a person.
//
// # Rules
//
// C10 (a request whose response was lost is retried, and either joins the operation or has no further effect).
package operations
