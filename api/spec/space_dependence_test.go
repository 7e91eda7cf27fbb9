package spec

import (
	"slices"
	"strings"
	"testing"

	"hone/loop/space"
)

// However a factor is written, it can be given another one, and given shares for its bins;
// all else in the document stays.
func TestSetTargetRestructures(t *testing.T) {
	const head = "name: s # by hand\nfactors:\n  - {name: other, levels: [x, y]}\n  - name: digit\n    levels: [0, \"1: one\"]\n"
	const tail = "  - name: last # stays\n    levels: [a, b]\n"
	documents := []string{
		`{name: s, factors: [{name: other, levels: [x, y]}, {name: digit, levels: [0, 1]}, {name: w, edges: [0, 1, 2]}]}`,
		`{"name": "s", "factors": [{"name": "other", "levels": ["x", "y"]}, {"name": "digit", "levels": ["0", "1"]},` + "\n" + `{"name": "w", "target": [0.5, 0.5], "edges": [0, 1, 2]}]}`,
		head + "  - name: w\n    edges: [0, 1, 2]",
	}

	for _, factor := range []string{
		"  - name: w\n    edges: [0, 1, 2] # pixels\n",
		"  - name: w\n    edges: [0, 1, 2]\n    target: [0.5, 0.5]\n",
		"  - target:\n      - 0.5\n      - 0.5\n    name: w\n    edges:\n      - 0\n      - 1\n      - 2\n",
		"  - {name: w, edges: [0, 1, 2], target: [0.5, 0.5]}\n",
		"  - name: w\n    levels: [thin, 'wide']\n",
		"  - name: w\n    levels: {thin: 0.5, \"wide, very\": 0.5}\n    kind: ordinal\n",
		"  - name: w\n    levels:\n      thin: 0.5 # rare\n      wide: 0.5\n",
		"  - name: w\n    levels:\n      - name: thin\n        target: 0.5\n      - {target: 0.5, name: wide, was: broad}\n",
		"  - name: w\n    levels: [thin, wide]\n    given: {other: {x: [0.1, 0.9], y: [0.9, 0.1]}}\n",
	} {
		documents = append(documents, head+factor+tail, strings.ReplaceAll(head+factor+tail, "\n", "\r\n"))
	}

	for _, doc := range documents {
		for _, dependent := range []bool{true, false} {
			next, err := ParseSpace([]byte(doc))
			if err != nil {
				t.Fatal(doc, err)
			}

			w := &next.Factors[2]
			switch {
			case dependent:
				w.Levels[0].Target, w.Levels[1].Target = 0, 0
				w.Given = &space.Given{Factor: 1, Of: []int{0, 1}, Rows: [][]float64{{.25, .75}, {1, 0}}}
			case w.Given == nil:
				w.Levels[0].Target, w.Levels[1].Target = .25, .75
			}

			got, err := SetTarget([]byte(doc), &next) // which reads the result back, and compares it
			lost := slices.ContainsFunc([]string{"# by hand", "# stays", "# pixels"}, func(comment string) bool {
				return strings.Contains(doc, comment) && !strings.Contains(string(got), comment)
			})
			if err != nil || lost {
				t.Errorf("dependent %v: %v\n%s\nbecame\n%s", dependent, err, doc, got)
			}
		}
	}
}

// A document in YAML's flow style starts like JSON.
func TestFlowStyle(t *testing.T) {
	for _, doc := range []string{`{name: x}`, `{"name": x, floor: .2}`, "\n {\n  name: x, # a comment\n}\n", `{'name': 'x'}`} {
		if p, err := ParsePolicy([]byte(doc)); err != nil || p.Name != "x" {
			t.Errorf("%s: %v", doc, err)
		}
	}
	for doc, want := range map[string]string{`{name: [x}`: "this is not YAML", `{"name": ["x"}`: "this is not JSON"} {
		if _, err := ParsePolicy([]byte(doc)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", doc, err, want)
		}
	}
}
