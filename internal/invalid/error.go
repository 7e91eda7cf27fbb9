package invalid

import (
	"errors"
	"fmt"
	"strconv"
)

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

// Errorf returns a validation error for a field, with a formatted problem.
func Errorf(field, format string, args ...any) *Error {
	return &Error{Field: field, Problem: fmt.Sprintf(format, args...)}
}

// WithRemedy sets the remedy to the formatted text and returns e.
func (e *Error) WithRemedy(format string, args ...any) *Error {
	e.Remedy = fmt.Sprintf(format, args...)
	return e
}

// Index returns the path of element i of a list field: "factors[2]".
func Index(field string, i int) string { return field + "[" + strconv.Itoa(i) + "]" }

// As returns the first [Error] in err's tree, if there is one.
func As(err error) (*Error, bool) { return errors.AsType[*Error](err) }

// At returns the first [Error] in err's tree as an error of another field. It returns any other error unchanged.
func At(field string, err error) error {
	if e, ok := As(err); ok {
		return &Error{Field: field, Problem: e.Problem, Remedy: e.Remedy}
	}
	return err
}

// TooMany returns the error for a field that has n things, which is more than its limit. things is a plural noun.
func TooMany[N int | int64 | uint64](field string, n N, things string, limit N) *Error {
	return Errorf(field, "%d %s; at most %d are allowed", n, things, limit)
}

// NameRule is the remedy for an invalid name.
const NameRule = "a letter, then up to 62 letters, digits, '_', '.' or '-'"

// NotAName returns the error for a field whose text is not a valid name.
func NotAName(field, text string) *Error { return Errorf(field, "%q is not a name", text) }
