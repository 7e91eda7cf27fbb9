package integration

import (
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
)

func TestAServerWithoutTokensRecordsTheAuthorOfEachChange(t *testing.T) {
	address, _ := serveForReuse(t)
	t.Setenv("HONE_SERVER", address)
	t.Setenv("HONE_AUTHOR", "Zoë 100%")
	for _, step := range []struct{ command, document string }{
		{"space put -", "{name: s, factors: [{name: kind, levels: [a, b]}]}"},
		{"campaign create -", "{name: c, space: s, generator: g, samples: 4, rounds: 1}"},
		{"campaign pause c --author ann", ""},
	} {
		if code, _, stderr := hone(t, step.document, strings.Fields(step.command)...); code != cmdutil.ExitOK {
			t.Fatal(stderr)
		}
	}

	_, stdout, _ := hone(t, "", "sql", "-o", "csv", "SELECT operation, author FROM audit WHERE role IS NULL")

	requireOutput(t, stdout, "put-space,Zoë 100%", "create-campaign,Zoë 100%", "pause-campaign,ann")
}
