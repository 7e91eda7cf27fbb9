package spec

import (
	"math"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

func spaceWithFactor(keys string) []byte {
	return []byte("name: s\nfactors:\n  - {name: c, levels: [a, b]}\n  - {name: x, " + keys + "}\n")
}

func parseFactor(t *testing.T, keys string) *loop.Factor {
	t.Helper()
	s, err := ParseSpace(spaceWithFactor(keys))
	if err != nil {
		t.Fatalf("%s: %v", keys, err)
	}
	return &s.Factors[1]
}

func TestRangeHasReadableBinsAndAUniformTarget(t *testing.T) {
	for keys, want := range map[string]string{
		"range: [0, 1]":                    "[0,0.2) [0.2,0.4) [0.4,0.6) [0.6,0.8) [0.8,1)",
		"range: [-2, 3]":                   "[-2,-1) [-1,0) [0,1) [1,2) [2,3)",
		"range: [0, 3.14159]":              "[0,0.63) [0.63,1.26) [1.26,1.88) [1.88,2.51) [2.51,3.14159)",
		"range: [0, 360], scale: circular": "[0,72) [72,144) [144,216) [216,288) [288,360)",
		"range: [0.1, 10], scale: log":     "[0.1,0.25) [0.25,0.63) [0.63,1.6) [1.6,4) [4,10)",
		"range: [0.001, 100], scale: log":  "[0.001,0.01) [0.01,0.1) [0.1,1) [1,10) [10,100)",
	} {
		f := parseFactor(t, keys)
		if got := strings.Join(space.LevelNames(f), " "); got != want {
			t.Errorf("%s: bins %s, want %s", keys, got, want)
		}

		whole := widthOnScale(f.Levels[0].Low, f.Levels[4].High, f.Scale)
		for _, level := range f.Levels {
			if math.Abs(level.Target-widthOnScale(level.Low, level.High, f.Scale)/whole) > 1e-8 {
				t.Errorf("%s: the share %v of %s is not proportional to its width", keys, level.Target, level.Name)
			}
		}
	}
}

func TestRangeErrors(t *testing.T) {
	for keys, want := range map[string]string{
		"range: 3":                       "two numbers",
		"range: [0, 1, 2]":               "use edges",
		"range: [0, high]":               "a number is expected",
		"range: [2, 2]":                  "2 is not above 2",
		"range: [0, 1], scale: log":      "cannot start at 0",
		"range: [1, 1.0000000000000002]": "too narrow",
		"range: [-1.0e+308, 1.0e+308]":   "too wide",
		"range: [0, 1], edges: [0, 1]":   "only one of",
		"range: [0, 1], levels: [a]":     "only one of",
		"range: [0, 1], kind: ordinal":   "only a numeric factor",
		"range: [0, 1], target: [1]":     "5 shares",
		"range: [0, 1], tilt: never":     "true or false",
	} {
		_, err := ParseSpace(spaceWithFactor(keys))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", keys, err, want)
		}
	}
}

func TestRangeTakesOtherShares(t *testing.T) {
	parseFactor(t, "range: [0, 3.14159], given: {c: {a: [1, 0, 0, 0, 0], b: [0, 0, 0, 0, 1]}}")

	next, err := ParseSpace(spaceWithFactor("range: [0, 1], target: [0.6, 0.1, 0.1, 0.1, 0.1]"))
	if err != nil {
		t.Fatal(err)
	}
	edited, err := SetTarget(spaceWithFactor("range: [0, 1]"), &next)
	if err != nil || !strings.Contains(string(edited), "target: [0.6, ") {
		t.Errorf("retargeted: %s, %v", edited, err)
	}
}

func TestRangeIsWidenedAsEdgesOnlyIfItsBinsMatter(t *testing.T) {
	for keys, want := range map[string]string{
		"range: [0, 5]":                          "range: [0, 10]",
		"range: [0, 5], target: [1, 0, 0, 0, 0]": "edges: [0, 1, 2, 3, 4, 5, 10]",
		"range: [0, 5], retired: ['[1,2)']":      "edges: [0, 1, 2, 3, 4, 5, 10]",
	} {
		edits := Widen(spaceWithFactor(keys), "x", 0, 10)
		if len(edits) == 0 || edits[0].Text != want {
			t.Errorf("%s: edits %v, want %s", keys, edits, want)
		}
	}
}

func TestTiltKeyHasThreeStates(t *testing.T) {
	if parseFactor(t, "levels: [a]").Tilt != nil {
		t.Error("tilt is set without the key")
	}
	if *parseFactor(t, "levels: [a], tilt: false").Tilt || !*parseFactor(t, "levels: [a], tilt: true").Tilt {
		t.Error("tilt does not have the key's value")
	}
}

func TestLimitsMustHoldTheRange(t *testing.T) {
	for keys, problem := range map[string]string{
		"range: [0, 255], limits: [0, 255]":     "",
		"edges: [1, 2, 9], limits: [0, null]":   "",
		"range: [-5, 0], limits: [null, 0]":     "",
		"range: [0, 300], limits: [0, 255]":     "above its upper limit 255",
		"edges: [-1, 2, 9], limits: [0, null]":  "below its lower limit 0",
		"range: [1, 2], limits: [3, 0]":         "below its lower limit 3",
		"range: [1, 2], limits: [0]":            "two limits",
		"range: [1, 2], limits: [0, plenty]":    "a number is expected",
		"levels: [dark, light], limits: [0, 1]": "only a numeric factor",
	} {
		_, err := ParseSpace([]byte("{name: s, factors: [{name: x, " + keys + "}]}"))
		if (err == nil) != (problem == "") || (err != nil && !strings.Contains(err.Error(), problem)) {
			t.Errorf("%s: %v, want %q", keys, err, problem)
		}
	}
}
