package spec

import (
	"math"
	"strings"
	"testing"

	"hone/loop/decide"
	"hone/loop/space"
)

func TestIntegerRangeHasWholeEdgesAndIncludesBothEnds(t *testing.T) {
	for keys, want := range map[string]string{
		"range: [1, 4]":                 "[1,2) [2,3) [3,4) [4,5)",
		"range: [-1, 0]":                "[-1,0) [0,1)",
		"range: [7, 7]":                 "[7,8)",
		"range: [8, 40]":                "[8,15) [15,21) [21,28) [28,34) [34,41)",
		"range: [1, 999], scale: log":   "[1,4) [4,16) [16,63) [63,250) [250,1000)",
		"range: [1, 3], limits: [1, 3]": "[1,2) [2,3) [3,4)",
	} {
		f := parseFactor(t, "kind: integer, "+keys)

		if got := strings.Join(space.LevelNames(f), " "); got != want {
			t.Errorf("%s: bins %s, want %s", keys, got, want)
		}
	}
}

func TestIntegerFactorDrawsEveryNumberWithItsShareOfTheScale(t *testing.T) {
	const draws = 20_000
	for scale, share := range map[string]func(n float64) float64{
		"linear": func(float64) float64 { return 1.0 / 12 },
		"log":    func(n float64) float64 { return math.Log((n+1)/n) / math.Log(13) },
	} {
		s, err := ParseSpace(spaceWithFactor("kind: integer, range: [1, 12], scale: " + scale))
		if err != nil {
			t.Fatal(err)
		}
		scenarios, err := s.Draw(nil, draws, 1)
		if err != nil {
			t.Fatal(err)
		}

		shares := map[float64]float64{}
		for _, scenario := range scenarios {
			value, _ := s.Value(1, scenario)
			shares[value] += 1.0 / draws
		}

		if len(shares) != 12 {
			t.Errorf("%s: the values are %v", scale, shares)
		}
		for n := 1.0; n <= 12; n++ {
			if math.Abs(shares[n]-share(n)) > 0.01 {
				t.Errorf("%s: %g has the share %.3f, want %.3f", scale, n, shares[n], share(n))
			}
		}
	}
}

func TestObservedIntegerKeepsItsValue(t *testing.T) {
	for _, keys := range []string{"range: [-300, 700]", "range: [1, 1000], scale: log"} {
		f := parseFactor(t, "kind: integer, "+keys)
		last := f.Levels[len(f.Levels)-1].High - 1

		for n := f.Levels[0].Low; n <= last; n++ {
			code, _ := f.Code(n)
			if got, _ := f.Value(code, f.Fraction(code, n)); got != n {
				t.Fatalf("%s: %g becomes %g", keys, n, got)
			}
		}
		if got := f.Beyond(last + 1); !strings.HasPrefix(got, "above") {
			t.Errorf("%s: the number after the range is %q", keys, got)
		}
	}
}

func TestIntegerFactorErrors(t *testing.T) {
	for keys, want := range map[string]string{
		"range: [0.5, 4]":               "has a fraction",
		"range: [4, 3]":                 "is not above",
		"edges: [0, 1.5, 4]":            "whole numbers",
		"range: [0, 1e10]":              "whole numbers",
		"levels: [16, 32, 64]":          "kind: ordinal",
		"range: [1, 4], limits: [1, 3]": "ends at 4, above its upper limit 3",
	} {
		_, err := ParseSpace(spaceWithFactor("kind: integer, " + keys))

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestFittedIntegerFactorKeepsTheNumbersThatTheTiltFavours(t *testing.T) {
	// The second quarter of the first bin reaches from 3.5 to 6, and so has the numbers 3, 4 and 5.
	text, x := fitted(t, "name: s\nfactors:\n- {name: x, kind: integer, edges: [1, 6, 11]}\n", secondQuarter)

	if low, high := space.Extent(x); low != 3 || high != 5 {
		t.Errorf("the range is %v to %v", low, high)
	}
	if !x.Integer || !strings.Contains(text, "x was 1 to 10, but the tilt puts 100% of its values between 3 and 5.") {
		t.Errorf("got\n%s", text)
	}
}

func TestWideningAnIntegerFactorIncludesTheNewEnd(t *testing.T) {
	for keys, want := range map[string]string{
		"range: [1, 4]":    "range: [1, 7]",
		"edges: [1, 3, 5]": "edges: [1, 3, 5, 8]",
	} {
		edits := Widen(spaceWithFactor("kind: integer, "+keys), "x", 1, 7)

		if len(edits) != 1 || edits[0] != (decide.SpaceEdit{Line: 4, Text: want}) {
			t.Errorf("%s: got %v, want %s", keys, edits, want)
		}
	}
}

func TestSliceOfAnIntegerFactorIncludesBothNumbers(t *testing.T) {
	s, err := ParseSpace(spaceWithFactor("kind: integer, range: [1, 4]"))
	if err != nil {
		t.Fatal(err)
	}

	for text, want := range map[string]string{"3..4": "[3,5)", "2": "[2,3)", "[1,3)": "[1,3)"} {
		p, err := s.Predicate("slice", 1, text)
		if err != nil || s.Factors[1].Spell(p) != want {
			t.Errorf("%s: got %v, %v; want %s", text, p, err, want)
		}
	}
}
