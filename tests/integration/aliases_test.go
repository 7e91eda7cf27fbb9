package integration

import (
	"strings"
	"testing"

	"hone/cli/cmdutil"
)

// A standard name and its released name run the same command. Each command line has an error that only the command's
// own action reports.
func TestAliases(t *testing.T) {
	for _, c := range []struct{ standard, released, rest, want string }{
		{"lake gc", "lake collect", "extra", "takes no argument"},
		{"campaign prioritize", "campaign prioritise", "night", "needs PRIORITY"},
		{"observations push", "observe push", "", "push needs FILE"},
		{"work", "worker run", "--grace 0s", "--grace must be more than 0s"},
		{"report --eval-set", "report --exam", "test one two", "extra argument"},
		{"serve --lake-cache", "serve --lake-copies", "0", "--lake-cache must be at least 1"},
	} {
		for _, name := range []string{c.standard, c.released} {
			code, _, stderr := hone(t, "", strings.Fields(name+" "+c.rest)...)
			if code != cmdutil.ExitUsage || !strings.Contains(stderr, c.want) {
				t.Errorf("hone %s %s: exit code %d, %q; want a usage error with %q", name, c.rest, code, stderr, c.want)
			}
		}
	}
}
