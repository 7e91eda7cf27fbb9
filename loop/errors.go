package loop

import (
	"errors"

	"hone/internal/invalid"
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

// Error is a validation error. Its Field is a path in the user's own terms, such as
// "factors[2].levels[0].target"; its Problem gives the value received and the values allowed; its Remedy, which
// may be empty, tells the user how to fix the problem. Servers report it as a client error.
type Error = invalid.Error

// Damage reports a lake object that is missing or whose content does not match the digest in its key. The
// error is not retryable.
type Damage struct {
	Key string
	Err error
}

func (d *Damage) Error() string { return d.Key + ": " + d.Err.Error() }
func (d *Damage) Unwrap() error { return d.Err }

// NotFound returns an error that wraps an *Error and ErrNotFound.
func NotFound(field, format string, args ...any) error {
	return &sentinelError{ErrNotFound, invalid.Errorf(field, format, args...)}
}

// Conflict returns an error that wraps an *Error and ErrConflict.
func Conflict(field, format string, args ...any) error {
	return &sentinelError{ErrConflict, invalid.Errorf(field, format, args...)}
}

// sentinelError pairs an *Error with a sentinel error.
type sentinelError struct {
	sentinel error
	err      *Error
}

func (r *sentinelError) Error() string   { return r.err.Error() }
func (r *sentinelError) Unwrap() []error { return []error{r.sentinel, r.err} }
