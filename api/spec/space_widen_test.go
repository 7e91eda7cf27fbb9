package spec

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The edits extend x from [1, 3] to [0.5, 5], and leave a valid document.
func TestWiden(t *testing.T) {
	const head, edges = "name: s\nfactors:\n  - {name: c, levels: [a, b]}\n  - name: x\n", "    edges: [1, 2, 3] # pixels\n"
	const wider = "5 edges: [0.5, 1, 2, 3, 5]"
	for name, c := range map[string]struct {
		doc  string
		want []string
	}{
		"edges":        {head + edges, []string{wider}},
		"a block list": {head + "    edges:\n      - 1\n      - 2\n      - 3\n    scale: log\n", []string{wider}},
		"shares":       {head + edges + "    target: [0.5, 0.5]\n", []string{wider, "6 target: [0.25, 0.25, 0.25, 0.25]"}},
		"JSON":         {`{"name": "s", "factors": [{"name": "x", "edges": [1, 2, 3]}]}`, []string{`1 "edges": [0.5, 1, 2, 3, 5]`}},
		"named levels": {head + "    kind: numeric\n    levels:\n      - {name: thin, low: 1, high: 2, target: 0.2, was: fine}\n      - {name: bold, low: 2, high: 3, target: 0.8}\n",
			[]string{`6 levels: [{name: "[0.5,1)", low: 0.5, high: 1, target: 0.1}, {name: thin, low: 1, high: 2, target: 0.1, was: fine}, ` +
				`{name: bold, low: 2, high: 3, target: 0.4}, {name: "[3,5)", low: 3, high: 5, target: 0.4}]`}},
		"conditional shares": {head + edges + "    given:\n      c:\n        a: [0.2, 0.8]\n        b: {\"[1,2)\": 1}\n",
			[]string{wider, "6 given: {c: {a: [0.1, 0.1, 0.4, 0.4], b: [0.5, 0.5, 0, 0]}}"}},
		"a factor that depends on it": {head + edges + "  - name: y\n    levels: [p, q]\n    when: {x: \"[2,3)\"}\n    given: {x: {\"[2,3)\": [0.3, 0.7]}}\n",
			[]string{wider, `8 x: ["[2,3)", "[3,5)"]`, `9 given: {x: {"[2,3)": [0.3, 0.7], "[3,5)": [0.3, 0.7]}}`}},
		"constraints and rules": {head + edges + "constraints:\n  - forbid: {c: a, x: \"[1,2)\"}\n  - {when: {c: b}, require: {x: [\"[1,2)\", \"[2,3)\"]}}\n" +
			"derived:\n  - {name: d, rules: [{when: {x: \"[2,3)\"}, level: bold}], otherwise: thin}\n",
			[]string{wider, `7 x: ["[0.5,1)", "[1,2)"]`, `8 x: ["[0.5,1)", "[1,2)", "[2,3)", "[3,5)"]`, `10 x: ["[2,3)", "[3,5)"]`}},
		"a mixture": {head + edges + "target:\n  mixture:\n    - {share: 0.5, levels: {x: [1, 0]}}\n    - {share: 0.5, levels: {x: [0.2, 0.8]}}\n",
			[]string{wider, "8 x: [0.5, 0.5, 0, 0]", "9 x: [0.1, 0.1, 0.4, 0.4]"}},
		"a joint table": {head + edges + "target:\n  joint:\n    factors: [c, x]\n    rows:\n      - [a, \"[1,2)\", 0.4]\n      - [b, \"[2,3)\", 0.6]\n",
			[]string{wider, `9 rows: [[a, "[0.5,1)", 0.2], [a, "[1,2)", 0.2], [b, "[2,3)", 0.3], [b, "[3,5)", 0.3]]`}},
		"too many edits":  {head + edges + "constraints:\n" + strings.Repeat("  - forbid: {c: a, x: \"[1,2)\"}\n", maxEdits), nil},
		"a name is taken": {head + "    kind: numeric\n    levels: [{name: \"[3,5)\", low: 1, high: 3}]\n", nil},
	} {
		if _, err := ParseSpace([]byte(c.doc)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, e := range Widen([]byte(c.doc), "x", .5, 5) {
			got = append(got, fmt.Sprint(e.Line, " ", e.Text))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

// The edits move x from [1, 4] to [2.5, 6].
func TestWidenCutsTheOtherEnd(t *testing.T) {
	for keys, want := range map[string][]string{
		"range: [1, 4]":       {"range: [2.5, 6]"},
		"edges: [1, 2, 3, 4]": {"edges: [2.5, 3, 4, 6]"},
		"edges: [1, 2, 3, 4], target: [0.5, 0.1, 0.4]": {"edges: [2.5, 3, 4, 6]", "target: [0.2, 0.4, 0.4]"},
		"range: [1, 4], limits: [0, 5]":                nil,
	} {
		var got []string
		for _, e := range Widen([]byte("{name: s, factors: [{name: x, "+keys+"}]}"), "x", 2.5, 6) {
			got = append(got, e.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", keys, got, want)
		}
	}
}
