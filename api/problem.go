package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"hone/internal/errcode"
	"hone/internal/fulldisk"
	"hone/internal/invalid"
	"hone/internal/outage"
	"hone/loop"
)

// ProblemType is the content type of a Problem.
const ProblemType = "application/problem+json"

// Problem is an HTTP error response (RFC 9457).
type Problem struct {
	Type   string `json:"type,omitempty" doc:"A URI that identifies the kind of problem; about:blank if absent"`
	Title  string `json:"title,omitempty" example:"Unprocessable Entity" doc:"The HTTP status text"`
	Status int    `json:"status" example:"422" doc:"The HTTP status code"`
	Detail string `json:"detail,omitempty" doc:"A description of the error"`
	// Errors lists the field errors in input order. If there are many, only the first are listed.
	Errors []Mistake `json:"errors,omitempty" doc:"The individual field errors"`
	// Rows lists all invalid rows if some rows are valid, so that the client can resend the valid ones.
	Rows []int `json:"rows,omitempty" doc:"The numbers of the invalid rows, from 1, if only some of the posted rows are invalid"`

	// Unreached means that no server responded and the client created this Problem.
	Unreached bool `json:"-"`
	// RetryAfter is how long the server, or a proxy, asks clients to wait before they try again.
	RetryAfter time.Duration `json:"-"`
}

// Mistake is one field error in a request.
type Mistake struct {
	Location string `json:"location,omitempty" example:"row 17, column light" doc:"A field path, or a row and column"`
	Message  string `json:"message" example:"\"lo\" is not a level (did you mean \"low\"?)" doc:"The problem and its remedy"`
	Value    any    `json:"value,omitempty" doc:"The value received"`
}

func (p *Problem) Error() string {
	var b strings.Builder
	b.WriteString(p.Detail)
	if p.Detail == "" {
		b.WriteString(p.Title)
	}

	for _, m := range p.Errors {
		line := m.Message
		if m.Location != "" {
			line = m.Location + ": " + line
		}
		// A single field error often repeats the detail.
		if line != p.Detail {
			b.WriteString("\n  " + line)
		}
	}
	return b.String()
}

// Unwrap supports errors.Is(err, loop.ErrNotFound) and similar checks.
func (p *Problem) Unwrap() error {
	switch p.Status {
	case http.StatusNotFound:
		return loop.ErrNotFound
	case http.StatusConflict:
		return loop.ErrConflict
	}
	if retryable(p.Status) {
		return loop.ErrUnavailable
	}
	return nil
}

// GetStatus returns the HTTP status. It implements huma.StatusError.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType makes huma send the problem as application/problem+json.
func (p *Problem) ContentType(string) string { return ProblemType }

// NewProblem returns a problem with the given status.
func NewProblem(status int, detail string, mistakes ...Mistake) *Problem {
	return &Problem{Title: http.StatusText(status), Status: status, Detail: detail, Errors: mistakes}
}

// ProblemFrom converts err to a Problem. A *Problem is returned unchanged. loop.ErrNotFound becomes 404,
// loop.ErrConflict 409, loop.ErrUnavailable, cancellation and a full disk 503, and any other *loop.Error 422.
// Everything else becomes 500, without the cause, which belongs in the server's log.
func ProblemFrom(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}

	status := http.StatusInternalServerError
	loopErr, isLoopErr := invalid.As(err)
	switch {
	case errors.Is(err, context.Canceled): // if the client cancelled, it never sees this response
		return NewProblem(http.StatusServiceUnavailable,
			"this node is stopping or is no longer the leader; retry the request")
	case errors.Is(err, loop.ErrNotFound):
		status = http.StatusNotFound
	case errors.Is(err, loop.ErrConflict):
		status = http.StatusConflict
	case errors.Is(err, loop.ErrUnavailable):
		p := NewProblem(http.StatusServiceUnavailable, "the request timed out and its outcome is unknown: retry it")
		if isLoopErr {
			p.Detail = loopErr.Error()
		} else if failure, isOutage := outage.As(err); isOutage {
			p.Detail = failure.Error() + " (check the store, and retry the request)"
		}
		return p
	case isLoopErr:
		status = http.StatusUnprocessableEntity
	case fulldisk.Is(err):
		return NewProblem(http.StatusServiceUnavailable,
			"the server's disk is full: delete a dataset and run hone lake gc, or free other space")
	default:
		return NewProblem(status, "the server failed; its log says why")
	}

	p := NewProblem(status, err.Error())
	if isLoopErr {
		p = NewProblem(status, loopErr.Error(), MistakeFrom(loopErr))
	}
	p.Type = string(errcode.Of(err))
	return p
}

// MistakeFrom converts a validation error to a field error.
func MistakeFrom(e *loop.Error) Mistake {
	m := Mistake{Location: e.Field, Message: e.Problem}
	if e.Remedy != "" {
		m.Message += " (" + e.Remedy + ")"
	}
	return m
}

// HasCode reports whether err is a server's response with a code.
func HasCode(err error, code errcode.Code) bool {
	problem, ok := errors.AsType[*Problem](err)
	return ok && problem.Type == string(code)
}
