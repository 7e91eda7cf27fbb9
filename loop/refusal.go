package loop

import (
	"errors"
	"fmt"
)

// Sentinel errors that callers distinguish with errors.Is. An error may wrap one of them together with an
// *Error. An *Error without a sentinel means invalid input.
var (
	// ErrNotFound means that the named resource does not exist.
	ErrNotFound = errors.New("not found")
	// ErrConflict means that the resource's state does not allow the request.
	ErrConflict = errors.New("conflict")
	// ErrUnavailable means that no node responded in time, so the request may or may not have taken effect.
	// Retry it, and never report it as failed (C10).
	ErrUnavailable = errors.New("unavailable")
	// ErrNotLeader means that another node is the leader. Do not retry on this node.
	ErrNotLeader = errors.New("another node leads")
	// ErrStopped means that this node is shutting down. Do not retry on this node.
	ErrStopped = errors.New("this node has stopped")
	// ErrStagingGone means that the staged bytes of a delivery no longer exist (C9).
	ErrStagingGone = errors.New("staging gone")
	// ErrGateLoading means that a gate is still loading its references. Retry later; it is not a failure.
	ErrGateLoading = errors.New("its references are still loading")
	// ErrEpochClosed means that a referenced object belongs to a closed lake epoch and may be deleted at any
	// time. Write the object again under the open epoch and propose the new copy (C18).
	ErrEpochClosed = errors.New("lake epoch closed")
)

// Damage reports a lake object that is missing or whose content does not match the digest in its key. The
// error is not retryable.
type Damage struct {
	Key string
	Err error
}

func (d *Damage) Error() string { return d.Key + ": " + d.Err.Error() }
func (d *Damage) Unwrap() error { return d.Err }

// Error is a validation error: the field, the problem (the value received and the values allowed) and an
// optional remedy. Servers report it as a client error, never as a server error.
type Error struct {
	// Field is a path in the user's own terms, e.g. "factors[2].levels[0].target".
	Field string
	// Problem is a sentence without a capital letter or full stop.
	Problem string
	// Remedy tells the user how to fix the problem. It may be empty.
	Remedy string
}

func (e *Error) Error() string {
	s := e.Problem
	if e.Field != "" {
		s = e.Field + ": " + s
	}
	if e.Remedy != "" {
		s += " (" + e.Remedy + ")"
	}
	return s
}

func refuse(field, format string, args ...any) *Error {
	return &Error{Field: field, Problem: fmt.Sprintf(format, args...)}
}

func (e *Error) remedy(format string, args ...any) *Error {
	e.Remedy = fmt.Sprintf(format, args...)
	return e
}

// NotFound returns an error that wraps an *Error and ErrNotFound.
func NotFound(field, format string, args ...any) error {
	return &refusal{ErrNotFound, refuse(field, format, args...)}
}

// Conflict returns an error that wraps an *Error and ErrConflict.
func Conflict(field, format string, args ...any) error {
	return &refusal{ErrConflict, refuse(field, format, args...)}
}

// refusal pairs an *Error with a sentinel error.
type refusal struct {
	kind error
	err  *Error
}

func (r *refusal) Error() string   { return r.err.Error() }
func (r *refusal) Unwrap() []error { return []error{r.kind, r.err} }
