package loop

import (
	"testing"

	"hone/loop/sample"
)

func TestParseKeyAcceptsOnlyWhatKeyWrites(t *testing.T) {
	for _, name := range []Name{{Round: 1}, {Domain: sample.Evaluation, Round: 12, Component: 3, Index: 1 << 40, Attempt: 7}, {Domain: sample.Probe, Round: 2}} {
		if got, err := ParseKey(name.Key()); got != name || err != nil {
			t.Errorf("%s is read as %+v: %v", name.Key(), got, err)
		}
	}
	for _, key := range []string{"", "r0-t0-i0-a0", "r1-x0-i0-a0", "r1-t0-i0", "r01-t0-i0-a0", "r1-t-1-i0-a0", "r1-t0-i0-a-1", "r1-t0-i0-a0.png", "c/r1-t0-i0-a0"} {
		if got, err := ParseKey(key); err == nil {
			t.Errorf("%q is read as %+v", key, got)
		}
	}
}
