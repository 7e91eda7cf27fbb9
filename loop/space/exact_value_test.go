package space

import (
	"strings"
	"testing"
)

func TestAValueJustOutsideTheRangeDiffersFromItsEnd(t *testing.T) {
	f := &Factor{Name: "size", Kind: Numeric, Levels: []Level{{Low: -3.07596, High: 0.32121}}}

	_, err := f.binOfExact("size", 0.3212100000000002)

	for _, want := range []string{"0.3212100000000002 is outside", "from -3.07596 to 0.32121,"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
