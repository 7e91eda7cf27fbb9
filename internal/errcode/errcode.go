// Package errcode marks the errors on which programs branch, so that their messages are free to change. The server sends
// an error's code as the type of its problem document.
package errcode

import "errors"

// Code is a URI that identifies a kind of error. Clients of other releases compare it, so it never changes.
type Code string

// The codes.
const (
	// NameTaken means that the request could succeed under another name.
	NameTaken Code = "urn:hone:name-taken"
	// TakenOver means that another copy of a project now runs the experiment.
	TakenOver Code = "urn:hone:taken-over"
	// NoRoute means that the server lacks the route, as opposed to the resource.
	NoRoute Code = "urn:hone:no-route"
)

type codedError struct {
	error
	code Code
}

func (e codedError) Unwrap() error { return e.error }

// With returns err with a code, and the same message. An empty code returns err itself.
func With(code Code, err error) error {
	if code == "" {
		return err
	}
	return codedError{err, code}
}

// Of returns the code that [With] has given to err or to an error that it wraps, or "".
func Of(err error) Code {
	coded, _ := errors.AsType[codedError](err)
	return coded.code
}
