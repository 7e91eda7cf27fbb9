// Package steps runs a night. Each step reads facts from the [World], calls a decision of [hone/runner/night/plan], and
// acts on the world. The package does no I/O itself, so its tests run whole years in memory, and fail each call in turn.
// [hone/runner/night] implements the world with the server, the project's commands and its files.
//
// # Failures
//
// A night may fail or be killed before or after any call. A step therefore records what it is about to order, or finds
// out what an earlier attempt has done, and a repeated night ends as an uninterrupted one does. The next day's night
// does not need the failed one.
//
// # Rules guarded here
//
// C51: the history decides which model is in production, and it never promotes a model that has no copy.
package steps
