package spec

import (
	"math"
	"slices"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// fitted fits a document to a tilt of the factor x, whose strata are the levels of the factor class, if there is one.
func fitted(t *testing.T, doc string, x space.TiltedFactor) (string, *loop.Factor) {
	t.Helper()
	s, err := ParseSpace([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}
	x.Factor = s.Factor("x")
	tilt := &space.Tilt{Floor: .02, Steps: 3, Factors: []space.TiltedFactor{x}}
	if by := s.Factor("class"); by >= 0 {
		tilt.By = &by
	}

	out, err := FitSpace([]byte(doc), &loop.Round{Campaign: "c", Number: 4, Base: space.TargetMarginals(&s), Tilt: tilt})
	if err != nil {
		t.Fatal(err)
	}
	next, err := ParseSpace(out)
	if err != nil || next.Description != s.Description {
		t.Fatalf("%v:\n%s", err, out)
	}
	return string(out), &next.Factors[x.Factor]
}

// secondQuarter moves nearly all values of two bins into the upper half of the first.
var secondQuarter = space.TiltedFactor{Odds: [][]float64{{1, 1e-4}}, Shape: [][]float64{{1e-4, 1, 1, 1}}}

func TestFitSpaceNarrowsInsideABinInAnyLayout(t *testing.T) {
	const block = "name: s\ndescription: |\n  # fitted: text\nfactors:\n- name: x\n  edges:\n  - 0\n  - 4\n  - 8"
	for name, doc := range map[string]string{
		"block":   block,
		"Windows": "\uFEFFname: s\r\nfactors:\r\n  - name: x\r\n    edges: [0, 4, 8]\r\n    target: [0.3, 0.7]\r\n",
		"marker":  "---\nname: s\nfactors:\n  - {target: [0.3, 0.7], edges: [0, 4, 8], name: x}\n",
		"flow":    "{name: s, factors: [{name: x, edges: [0, 4, 8], target: [0.3, 0.7]}]}",
		"JSON":    "{\n\t" + `"name":"s","description":"a: #\n\u00e9","factors":[{"name":"x","edges":[0,4,8]}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			text, x := fitted(t, doc, secondQuarter)
			low := x.Levels[0].Low
			high := x.Levels[len(x.Levels)-1].High
			if math.Abs(low-2) > .1 || math.Abs(high-4) > .1 || !strings.Contains(text, "x was 0 to 8") {
				t.Errorf("want about 2 to 4:\n%s", text)
			}
		})
	}
}

func TestFitSpaceKeepsTheUsersCommentsAndReplacesItsOwn(t *testing.T) {
	const doc = `# one
name: s
factors:
  # fitted: outdated
  - name: x # two
    target: [0.5, 0.5] # three
    edges: [0, 4, 8] # four
`

	text, _ := fitted(t, doc, secondQuarter)
	for comment, want := range map[string]int{"# one": 1, "# two": 1, "# three": 1, "# four": 1, "outdated": 0} {
		if strings.Count(text, comment) != want {
			t.Errorf("want %q %d times:\n%s", comment, want, text)
		}
	}
}

func TestFitSpaceKeepsBinsThatTheDocumentNames(t *testing.T) {
	const head = "name: s\nfactors:\n- {name: x, edges: [0, 4, 8]}\n- {name: y, levels: [a, b]}\n"
	for _, tail := range []string{
		`- {name: z, levels: [a], when: {x: "[4,8)"}}`,
		`- {name: z, levels: [a], given: {x: {"[0,4)": [1], "[4,8)": [1]}}}`,
		`constraints: [{forbid: {x: "[4,8)", y: a}}]`,
		`derived: [{name: d, rules: [{when: {x: "[4,8)"}, level: big}], otherwise: small}]`,
		`risks: [{slice: {x: "[4,8)"}, weight: 2}]`,
		`protected: [{slice: {x: "[4,8)"}, share: 0.1}]`,
	} {
		text, x := fitted(t, head+tail, secondQuarter)
		if !slices.Equal(targetShares(x.Levels), []float64{.99, .01}) || !strings.Contains(text, "keeps the bins") {
			t.Errorf("want the same bins with the tilt's shares:\n%s", text)
		}
	}
}

func TestFitSpaceWritesShares(t *testing.T) {
	const class = `- {name: class, levels: ["no: #1", "007"]}` + "\n"
	const x = "- {name: x, levels: [a, b]}\n"
	same := [][]float64{{1, .25}}
	opposite := [][]float64{{1, .25}, {.25, 1}}
	for name, c := range map[string]struct {
		factors string
		odds    [][]float64
		want    string
	}{
		"of levels":                    {x, same, "{name: a, target: 0.794}"},
		"unless the layout forbids it": {"- name: x\n  levels:\n  - a, b\n  - 'it''s'\n", same, "x is unchanged"},
		"of named bins": {
			"- {name: x, kind: numeric, levels: [{name: a, high: 1}, {name: b, low: 1, high: 2}]}",
			same, "high: 1, target: 0.794",
		},
		"of a range":        {"- {name: x, range: [0, 10]}", [][]float64{{1, 1, 1e-4, 1e-4, 1e-4}}, "edges: [0, 2, 3.9]"},
		"by class":          {class + x, opposite, `{"no: #1": [0.794, 0.206], "007": [0.206, 0.794]}`},
		"of a later class":  {x + class, opposite, "this is the average"},
		"except for noise":  {x, [][]float64{{1, .9}}, "factors:\n" + x},
		"of a mixture":      {x + "target: {mixture: [{share: 1, levels: {x: [0.2, 0.8]}}]}", same, "x: [0.5, 0.5]"},
		"or says otherwise": {x + "target: {joint: {factors: [x], rows: [[a, 0.5], [b, 0.5]]}}", same, "x is unchanged"},
		"without losing a class": {
			x + `- {name: class, levels: {p: 0.9, q: 0.1}}` + "\nconstraints: [{forbid: {class: q, x: a}}]",
			same, "x is unchanged",
		},
	} {
		t.Run(name, func(t *testing.T) {
			text, _ := fitted(t, "name: s\nfactors:\n"+c.factors, space.TiltedFactor{Odds: c.odds})
			if !strings.Contains(text, c.want) {
				t.Errorf("want %s:\n%s", c.want, text)
			}
		})
	}
}
