package license

import (
	"strings"
	"testing"
)

func TestNormalise(t *testing.T) {
	for expression, want := range map[string]string{
		"cc-by-4.0": "CC-BY-4.0", "MIT OR Apache-2.0": "MIT OR Apache-2.0", "LicenseRef-ours": "LicenseRef-ours",
		"": "", "CC BY": "", "MIT OR": "", "(": "", strings.Repeat("(MIT OR ISC) AND ", 25) + "MIT": "",
	} {
		if got, err := Normalise(expression); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is %q, %v; want %q", expression, got, err, want)
		}
	}
}

func TestLists(t *testing.T) {
	list := []string{"cc-by-nc*", "GPL-3.0", "LicenseRef-trial"}
	for expression, want := range map[string][2]bool{ // forbidden, allowed
		"CC-BY-NC-SA-4.0": {true, true}, "CC-BY-4.0": {false, false}, "GPL-3.0-or-later": {true, true}, "LicenseRef-trial": {true, true},
		"CC-BY-NC-4.0 OR MIT": {false, true}, "CC-BY-NC-4.0 AND MIT": {true, false}, "GPL-3.0-only WITH GCC-exception-3.1": {true, true},
	} {
		if got := [2]bool{Forbidden(expression, list), Allowed(expression, list)}; got != want {
			t.Errorf("%s is forbidden and allowed: %v, want %v", expression, got, want)
		}
	}
	if CheckList("list", list) != nil || CheckList("list", []string{"CC-BY-NC"}) == nil || CheckList("list", []string{"MIT OR ISC"}) == nil {
		t.Error("a list holds identifiers and patterns, and nothing else")
	}
}
