// Package problemcode tells clients why a server has refused a request.
package problemcode

import (
	"errors"

	"hone/api"
	"hone/internal/errcode"
)

// Is reports whether err is a server's response with a code.
func Is(err error, code errcode.Code) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && problem.Type == string(code)
}
