package problemcode

import (
	"errors"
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
		if got := Is(fmt.Errorf("wrapped: %w", err), code); got != (code == want) {
			t.Errorf("Is(%q, %s) = %v", err, code, got)
		}
	}
}

func TestACodeDoesNotDependOnTheMessage(t *testing.T) {
	for _, code := range codes {
		checkCode(t, api.ProblemFrom(errcode.With(code, loop.Conflict("name", "reworded; choose another"))), code)
	}
}

func TestTheMessagesOfServersWithoutCodesAreRecognised(t *testing.T) {
	for _, c := range []struct {
		status int
		detail string
		want   errcode.Code
	}{
		{409, `name: there is another experiment "x" (choose another name)`, errcode.NameTaken},
		{409, `name: campaign "x" was deleted, and names are not used twice (choose another name)`, errcode.NameTaken},
		{409, "name: a private resource has this name, or depends on this resource (choose another name, or ask an operator)", errcode.NameTaken},
		{409, `runner: another copy of the project has taken over experiment "x" (repeat the command when that run has ended)`, errcode.TakenOver},
		{404, "there is no /v1/repetitions (GET /docs lists the routes)", errcode.NoRoute},
		{404, `campaign: there is no campaign "x"`, ""},
		{422, `name: "hone" is reserved (choose another name)`, ""},
	} {
		checkCode(t, api.NewProblem(c.status, c.detail), c.want)
	}
}

func TestARefusedFieldIsRecognisedByItsLocation(t *testing.T) {
	for location, want := range map[string]bool{"body.terms": true, "body.terms.history": true, "terms": true, "body.arms": false} {
		err := api.NewProblem(422, "the terms are not at fault", api.Mistake{Location: location, Message: "unexpected property"})
		if got := RefusesField(err, "terms"); got != want {
			t.Errorf("%s: got %v", location, got)
		}
	}
}

func TestAMissingTableIsRecognised(t *testing.T) {
	err := errors.New("query: Catalog Error: Table with name class_metrics does not exist!")
	if !LacksTable(err, "class_metrics") || LacksTable(err, "samples") || LacksTable(nil, "samples") {
		t.Error("only class_metrics is missing")
	}
}
