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

func TestUsualSpellings(t *testing.T) {
	for spelling, want := range map[string]string{
		"CC BY 4.0": "CC-BY-4.0", "cc by-nc-sa 3.0 DE": "CC-BY-NC-SA-3.0-DE", "CC0": "CC0-1.0", "CC0 1.0 Universal": "CC0-1.0", "The MIT License": "MIT",
		"Apache License, Version 2.0": "Apache-2.0", "Apache 2": "Apache-2.0", "GPLv3": "GPL-3.0", "BSD 3-Clause": "BSD-3-Clause",
		"Creative Commons Attribution-NonCommercial-NoDerivatives 4.0 International": "CC-BY-NC-ND-4.0",
		"http://creativecommons.org/licenses/by-nc/2.0/deed.en":                      "CC-BY-NC-2.0",
		"https://creativecommons.org/publicdomain/zero/1.0/":                         "CC0-1.0",
		// Neither a version nor the meaning of further words is guessed.
		"CC BY-NC": "", "BSD": "", "Apache": "", "public domain": "", "CC BY 4.0, non-commercial": "", "CC BY 4.0 非商用": "", "MIT/Apache 2.0": "",
		"N/A": "", "-": "", "?": "", "None": "", "NOASSERTION": "", "licence": "", "unlicensed": "",
	} {
		if got, err := Normalise(spelling); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is %q, %v; want %q", spelling, got, err, want)
		}
	}
}

func TestEveryIdentifierIsItself(t *testing.T) {
	for _, id := range identifiers() {
		if list := []string{id}; identify(id) != id || CheckList("list", list) != nil || !Forbidden(id, list) || !Allowed(id, list) {
			t.Errorf("%s is identified as %s, or does not match itself", id, identify(id))
		}
	}
}

func TestFormerNamesAndRanges(t *testing.T) {
	for _, x := range []struct {
		expression, entry  string
		forbidden, allowed bool
	}{
		{"LGPL-2.1", "LGPL-2.1-only", true, true},
		{"LGPL-2.1", "*-only", true, true},
		{"MIT", "*-only", false, false},
		{"LGPL-2.1+", "LGPL-2.1-or-later", true, true},
		{"GFDL-1.3-or-later", "GFDL-1.3+", true, true},
		{"StandardML-NJ", "SMLNJ", true, true},
		{"SMLNJ", "StandardML-NJ", true, false},
		{"GPL-2.0-with-font-exception", "GPL-2.0-only", true, true},
		{"GPL-2.0-only WITH Font-exception-2.0", "GPL-2.0-with-font-exception", true, false},
		{"GPL-3.0-only", "GPL-2.0-or-later", true, false},
		{"GPL-2.0-or-later", "GPL-2.0-only", true, false},
		{"CC-BY-NC-4.0", "CC-BY-NC-2.0+", true, false},
		{"CC-BY-NC-3.0-DE", "CC-BY-NC-3.0", true, false},
		{"CC-BY-NC-2.0", "CC-BY-NC-3.0+", false, false},
		{"CC-BY-NC-4.0", "CC-BY-3.0+", false, false},
		{"LGPL-3.0-only", "GPL-2.0+", false, false},
		{"GPL-2.0-or-later", "GPL-3.0-only", false, false}, // version 2.0 may be chosen
		{"MPL-1.1+ AND (MPL-2.0 OR MPL-2.0 AND MIT)", "MPL-2.0", true, false},
		{"MPL-1.1+ AND (MPL-2.0 OR MIT)", "MPL-2.0", false, false},
		{"", "MIT", true, false},
	} {
		if list := []string{x.entry}; CheckList("list", list) != nil || Forbidden(x.expression, list) != x.forbidden || Allowed(x.expression, list) != x.allowed {
			t.Errorf("%+v: forbidden %t, allowed %t", x, Forbidden(x.expression, list), Allowed(x.expression, list))
		}
	}
}

func TestEntriesThatMatchNothing(t *testing.T) {
	for entry, want := range map[string]string{"CC0": "CC0-1.0", "CC BY-SA 4.0": "CC-BY-SA-4.0", "GPLv3": "GPL-3.0", "GPLv*": "for example", "CC_BY*": "for example", "*NonCommercial*": "for example", "": "for example"} {
		if err := CheckList("list", []string{entry}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", entry, err, want)
		}
	}
	if err := CheckList("list", []string{"*-NC-*", "LicenseRef-trial*", "License*", "Apache-1.1-or-later"}); err != nil {
		t.Error(err)
	}
}

func TestAnOwnIdentifierIsForbiddenByItsName(t *testing.T) {
	if list := []string{"CC-BY-NC*"}; !Forbidden("LicenseRef-CC-BY-NC", list) || Forbidden("LicenseRef-CC-BY", list) {
		t.Error("the prefix LicenseRef- hides a forbidden name, or forbids another")
	}
}
