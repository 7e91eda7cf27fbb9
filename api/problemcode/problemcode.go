// Package problemcode tells clients why a server has refused a request. It is the only code that searches the server's
// messages, which it does for servers that are too old to send a code.
package problemcode

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/errcode"
)

// releasedMessages has, for each code, the status and a part of the message that servers without codes send.
var releasedMessages = map[errcode.Code]struct {
	status int
	part   string
}{
	errcode.NameTaken: {http.StatusConflict, "choose another"},
	errcode.TakenOver: {http.StatusConflict, "another copy of the project has taken over"},
	errcode.NoRoute:   {http.StatusNotFound, "there is no /"},
}

// Is reports whether err is a server's response with a code.
func Is(err error, code errcode.Code) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	if !ok {
		return false
	}
	if problem.Type != "" && problem.Type != "about:blank" {
		return problem.Type == string(code)
	}

	released, isKnown := releasedMessages[code]
	return isKnown && problem.Status == released.status && strings.Contains(problem.Detail, released.part)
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

// LacksTable reports whether a query has failed because an older server lacks a table. The message is DuckDB's.
func LacksTable(err error, table string) bool {
	return err != nil && strings.Contains(err.Error(), table+" does not exist")
}
