package cmdutil

import (
	"os"
	"testing"
)

// A command whose streams are discarded, as by cron, must not ask for a confirmation that nobody can give.
func TestNullDeviceIsNoTerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if IsTerminal(null) {
		t.Errorf("%s counts as a terminal", os.DevNull)
	}
}
