// Package loops has the routes for the history of nightly loops. hone night decides and reports; the server checks that
// each entry fits the history, and stores it.
//
// # Rules guarded here
//
// C51 (a decision is final), C39 (a loop is as private as its space).
package loops
