// Package problemcode tells clients why a server has refused a request.
package problemcode

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/errcode"
)

// Is reports whether err is a server's response with a code.
func Is(err error, code errcode.Code) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && problem.Type == string(code)
}

// RefusesField reports whether a server has found a top-level field of the request, or a part of it, invalid. An older
// server does so with a field that it does not know.
func RefusesField(err error, field string) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	if !ok || problem.Status != http.StatusUnprocessableEntity {
		return false
	}

	return slices.ContainsFunc(problem.Errors, func(m api.Mistake) bool {
		topLevel, _, _ := strings.Cut(strings.TrimPrefix(m.Location, "body."), ".")
		return topLevel == field
	})
}
