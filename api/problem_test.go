package api_test

import (
	"fmt"
	"testing"

	"hone/api"
	"hone/internal/errcode"
	"hone/loop"
)

var codes = []errcode.Code{errcode.NameTaken, errcode.TakenOver, errcode.NoRoute}

func checkCode(t *testing.T, err error, want errcode.Code) {
	t.Helper()
	for _, code := range codes {
		if got := api.HasCode(fmt.Errorf("wrapped: %w", err), code); got != (code == want) {
			t.Errorf("HasCode(%q, %s) = %v", err, code, got)
		}
	}
}

func TestACodeDoesNotDependOnTheMessage(t *testing.T) {
	for _, code := range codes {
		checkCode(t, api.ProblemFrom(errcode.With(code, loop.Conflict("name", "reworded; choose another"))), code)
	}
}
