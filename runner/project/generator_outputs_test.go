package project

import (
	"log/slog"
	"testing"
	"time"

	"hone/api/code"
)

func TestDataBecomeOutputOnlyByRestartingAGeneratorAgainAndAgain(t *testing.T) {
	t.Chdir(t.TempDir())
	change := code.Change{Path: "index.db"}
	for name, c := range map[string]struct {
		cause  code.ChangedError
		uptime time.Duration
		want   bool
	}{
		"during units":  {code.ChangedError{DuringUnit: &change}, time.Second, true},
		"between units": {code.ChangedError{}, time.Second, false},
		"once an hour":  {code.ChangedError{DuringUnit: &change}, time.Hour, false},
	} {
		o := NewGeneratorOutputs(slog.New(slog.DiscardHandler))
		for range maxRestarts {
			if o.Includes(change) {
				t.Errorf("%s: an edit was ignored", name)
			}
			o.NoteRestart(&c.cause, time.Now().Add(-c.uptime))
		}

		if got := o.Includes(change); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
