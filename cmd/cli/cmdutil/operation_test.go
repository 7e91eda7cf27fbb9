package cmdutil

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
)

func TestARestartedOperationIsExplainedByItsCause(t *testing.T) {
	var said strings.Builder
	progress := &OperationProgress{cmd: &cli.Command{ErrWriter: &said}}
	attempt := func(number int64) { progress.update(api.Operation{ID: "import", Began: time.Unix(number, 0)}) }

	for number := range int64(3) {
		attempt(number)
		progress.noteFailure(api.NewProblem(http.StatusServiceUnavailable, "the object store is unavailable"))
	}
	if got := said.String(); strings.Count(got, "the object store") != 1 || strings.Contains(got, "restarted") {
		t.Errorf("during an outage, it has said: %s", got)
	}

	progress.noteFailure(&api.Problem{Unreached: true})
	attempt(3)
	if got := said.String(); !strings.Contains(got, "The server restarted") {
		t.Errorf("after a restart, it has said: %s", got)
	}
}
