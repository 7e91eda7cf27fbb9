// Package experiments computes the verdicts of experiments, and describes them for lists and for SQL.
//
// The replicated state says which campaigns and seeds an experiment has. [Judge.Verdict] compares their models, with
// package verdicts; every command and page displays its result. On the leader, [Judge.Run] stores the main figures of
// the same comparison in the state, so that [Summary] and the SQL tables need no query. A verdict also says which
// signals steered the arm, or why none did.
//
// # Failures
//
// Stored figures disappear as soon as their models change, until the leader has computed new ones. A comparison that
// fails is logged and retried. If the program that trains the models stops sending heartbeats, the experiment becomes
// interrupted; a new leader begins that timeout again.
//
// # Rules guarded here
//
// C41 (one verdict), C39 (a request's comparison reads only what its caller may see).
package experiments
