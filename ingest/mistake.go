package ingest

import (
	"fmt"
	"net/http"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
)

// validationErrors collects a post's validation errors: it lists the first few and counts the rest.
type validationErrors struct {
	list    []api.Mistake
	limit   int
	omitted int
	// rows holds the numbers of the invalid rows, ascending.
	rows []int
	// malformed says that the encoding itself is broken (400, not 422).
	malformed bool
}

// countIfFull counts an error if the list is full, and reports whether it did. Callers check it before building an
// expensive message, because a post may have millions of errors.
func (e *validationErrors) countIfFull() bool {
	full := len(e.list) >= e.limit
	if full {
		e.omitted++
	}
	return full
}

func (e *validationErrors) add(location string, value any, format string, args ...any) {
	if e.countIfFull() {
		return
	}
	e.list = append(e.list, api.Mistake{
		Location: location,
		Message:  fmt.Sprintf(format, args...),
		Value:    shorten(value),
	})
}

// problem returns the error response, or nil if there are no errors.
func (e *validationErrors) problem() *api.Problem {
	if len(e.list) == 0 {
		return nil
	}

	status := http.StatusUnprocessableEntity
	if e.malformed {
		status = http.StatusBadRequest
	}

	detail := "nothing of the post was counted: 1 mistake"
	switch n := len(e.list) + e.omitted; {
	case e.omitted > 0:
		detail = fmt.Sprintf("nothing of the post was counted: %d mistakes, of which the first %d", n, len(e.list))
	case n > 1:
		detail = fmt.Sprintf("nothing of the post was counted: %d mistakes", n)
	}

	p := api.NewProblem(status, detail, e.list...)
	p.Rows = e.rows
	return p
}

// addRow records an invalid row. Rows arrive in order: sample lookup makes a second pass, but only if the first found
// no error.
func (e *validationErrors) addRow(number int) {
	if n := len(e.rows); n == 0 || e.rows[n-1] != number {
		e.rows = append(e.rows, number)
	}
}

// malformedError is an encoding error. It aborts decoding, because the rest of the body cannot be interpreted.
type malformedError struct {
	location, message string
}

func (e *malformedError) Error() string { return e.location + ": " + e.message }

func malformedf(location, format string, args ...any) error {
	return &malformedError{location, fmt.Sprintf(format, args...)}
}

// shorten truncates a long string, so that a response does not echo megabytes.
func shorten(value any) any {
	if s, ok := value.(string); ok {
		return humanize.Truncate(s, 80, "...")
	}
	return value
}

func quote(s string) string { return fmt.Sprintf("%q", shorten(s)) }

// suggest returns a parenthesized hint for an unknown name.
func suggest(name string, names []string) string {
	return " (" + spec.Suggest(name, names) + ")"
}
