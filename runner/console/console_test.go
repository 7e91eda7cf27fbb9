package console

import (
	"slices"
	"strings"
	"testing"
)

func TestAWarningIsPrintedAndKeptOnce(t *testing.T) {
	var out strings.Builder
	c := New(&out)

	c.WarnNow("early")
	c.WarnNow("early")
	c.Warnf("for the %s", "result")
	c.PrintWarning("passing")
	c.PrintWarning("")

	if want := "Warning: early\nWarning: passing\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
	if want := []string{"early", "for the result"}; !slices.Equal(c.Warnings(), want) {
		t.Errorf("kept %q, want %q", c.Warnings(), want)
	}
}
