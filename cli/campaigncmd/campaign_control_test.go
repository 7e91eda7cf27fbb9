package campaigncmd

import (
	"fmt"
	"testing"
)

// The flags of extend: a number is what is asked for in all, one with a sign is
// added to that.
func TestChanged(t *testing.T) {
	for _, c := range []struct {
		flag string
		want uint64
		ok   bool
	}{
		{"", 100, true}, {"5", 5, true}, {"+5", 105, true}, {"-5", 95, true}, {"-101", 0, false}, {"+", 0, false},
		{"x", 0, false}, {"++5", 0, false}, {"1e3", 0, false}, {"5.0", 0, false}, {fmt.Sprint(uint64(1) << 41), 0, false},
	} {
		got, err := applyAdjustment("--samples", c.flag, 100)
		if (err == nil) != c.ok || got != c.want {
			t.Errorf("%q: %d, %v; want %d, %v", c.flag, got, err, c.want, c.ok)
		}
	}
}
