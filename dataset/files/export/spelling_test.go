package export

import (
	"strings"
	"testing"
)

func TestRespellingMergesNoClasses(t *testing.T) {
	for _, c := range []struct{ validation, generated, want string }{
		{"Hex/Nut 3.0", "3 hex_nut", "hex_nut 3"},
		{"-1 _", "1 -", "-1 _"},
		{"A a", "a", "A a"},
		{"a_", "a A", "a_"},
	} {
		if got := strings.Join(respell(strings.Fields(c.validation), strings.Fields(c.generated)), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
