package server

import (
	"os"
	"testing"
)

// A new data directory collects garbage by default, also after a restart. One from an earlier release does not.
func TestCollectsByDefault(t *testing.T) {
	for _, isNew := range []bool{true, false} {
		dir := t.TempDir()
		if isNew {
			if collects, err := collectsByDefault(dir); err != nil || !collects {
				t.Errorf("at the first start: %t, %v", collects, err)
			}
		}
		if err := os.Mkdir(RaftDir(dir), 0o700); err != nil {
			t.Fatal(err)
		}
		if collects, err := collectsByDefault(dir); err != nil || collects != isNew {
			t.Errorf("a directory that was created by this release: %t; it collects: %t, %v", isNew, collects, err)
		}
	}
}
