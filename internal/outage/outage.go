// Package outage defines the error of an object store that does not respond. It is no validation error, which some
// callers would take as final.
package outage

import (
	"errors"
	"strings"
)

// Error is the failure of a request to the object store that may succeed later.
type Error struct {
	// Store names the bucket and its endpoint.
	Store string
	Err   error
}

const prefix = "the object store ("

func (e *Error) Error() string {
	return prefix + e.Store + ") is unavailable: " + e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// As returns the first [Error] in err's tree, if there is one.
func As(err error) (*Error, bool) { return errors.AsType[*Error](err) }

// IsNamedIn reports whether a message has the text of an [Error].
func IsNamedIn(message string) bool { return strings.Contains(message, prefix) }
