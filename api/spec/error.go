package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Error is one validation error in a document, with its position.
type Error struct {
	// Line and Column count from 1; a column is a character, not a byte.
	Line, Column int
	// Refusal holds the field, the problem and the remedy.
	Refusal *loop.Error
}

// Error writes "line:column: field: problem (remedy)".
func (e *Error) Error() string { return fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Refusal.Error()) }

// Unwrap returns Refusal, so that errors.As finds a *loop.Error.
func (e *Error) Unwrap() error { return e.Refusal }

// Errors lists a document's validation errors in document order. It has between 1 and maxErrors entries.
type Errors []*Error

// maxErrors limits the errors reported. More than this suggests that the wrong file was sent.
const maxErrors = 20

// Error writes one line per error.
func (e Errors) Error() string { return strings.Join(lists.Map(e, (*Error).Error), "\n") }

// Unwrap returns the errors one by one.
func (e Errors) Unwrap() []error { return lists.Map(e, func(err *Error) error { return err }) }

// errorList collects validation errors while a document is read.
type errorList struct{ errs Errors }

func (r *errorList) add(n *node, fieldErr *loop.Error) {
	if !r.full() {
		r.errs = append(r.errs, located(n, fieldErr))
	}
}

// full reports whether the list has reached maxErrors. Callers then skip computing suggestions, which would be slow for
// a million unknown words.
func (r *errorList) full() bool { return len(r.errs) >= maxErrors }

// located returns an error at a node's position. It truncates the field and problem, because a quoted word may be
// megabytes long.
func located(n *node, fieldErr *loop.Error) *Error {
	clipped := *fieldErr
	clipped.Field = clip(clipped.Field, 200)
	clipped.Problem = clip(clipped.Problem, 400)
	return &Error{Line: n.line, Column: n.column, Refusal: &clipped}
}

func clip(s string, limit int) string { return humanize.Truncate(s, limit, "…") }

// reject records an error about a field at a node's position. remedy may be empty.
func (r *errorList) reject(n *node, field, remedy, format string, args ...any) {
	r.add(n, invalid.Errorf(field, format, args...).WithRemedy("%s", remedy))
}

// errorAt returns a single error that belongs to no field, such as a syntax error.
func errorAt(n *node, remedy, format string, args ...any) error {
	return Errors{located(n, &loop.Error{Problem: fmt.Sprintf(format, args...), Remedy: remedy})}
}

// err returns the errors in the order of the document, or nil.
func (r *errorList) err() error {
	if len(r.errs) == 0 {
		return nil
	}
	slices.SortStableFunc(r.errs, func(a, b *Error) int { return cmp.Or(a.Line-b.Line, a.Column-b.Column) })
	return r.errs
}

// withPosition adds the position in the document to a validation error from package loop.
func withPosition(err error, nodeByPath map[string]*node, root *node) error {
	if err == nil {
		return nil
	}
	fieldErr, ok := invalid.As(err)
	if !ok {
		return err
	}
	n := nearestNode(nodeByPath, fieldErr.Field, root)
	return Errors{located(n, fieldErr)}
}

// nearestNode returns the node of a field path or of its nearest existing ancestor, so a missing field is reported
// where it belongs.
func nearestNode(nodeByPath map[string]*node, field string, root *node) *node {
	for field != "" {
		if n := nodeByPath[field]; n != nil {
			return n
		}
		end := strings.LastIndexAny(field, ".[")
		if end < 0 {
			break
		}
		field = field[:end]
	}
	return root
}

// Suggest returns a remedy that names the known word nearest to got, as in `did you mean "low"?`, or else lists the
// known words.
func Suggest(got string, known []string) string {
	best := humanize.Nearest(got, known)
	switch {
	case best != "":
		return fmt.Sprintf("did you mean %q?", best)
	case len(known) == 0:
		return ""
	case len(known) > 16:
		return "expected one of: " + humanize.List(known[:16]) + ", ..."
	default:
		return "expected one of: " + humanize.List(known)
	}
}
