package report

import (
	"strings"
	"testing"
)

func TestALongCurveKeepsItsFirstAndItsNewestVersions(t *testing.T) {
	versions := strings.Split("abcdefghijklm", "")
	for limit, want := range map[int]string{1: "m", 7: "adgjklm", 12: "abcdefhijklm"} {
		if got := strings.Join(thinned(versions, limit), ""); got != want {
			t.Errorf("%d of 13 versions: got %s, want %s", limit, got, want)
		}
	}
}
