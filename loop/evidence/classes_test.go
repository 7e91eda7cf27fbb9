package evidence

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/space"
)

func TestResultsByClassSurviveEncoding(t *testing.T) {
	e := Evidence{Classes: []ClassResults{
		{Factor: "part", Metric: "ap", Unmatched: 3, Rows: []int64{1, 0}, Values: []float64{.25, 0}},
		{From: 1},
	}}
	encoded := e.Encode()

	decoded, err := DecodeEvidence(encoded)

	if err != nil || !reflect.DeepEqual(decoded.Classes, e.Classes) {
		t.Errorf("got %+v, %v", decoded.Classes, err)
	}
	for length := range encoded {
		if _, err := DecodeEvidence(encoded[:length]); err == nil {
			t.Errorf("the first %d bytes were accepted", length)
		}
	}
}

func TestLabelsMatchLevelsInAnySpellingThatIsUnambiguous(t *testing.T) {
	levels := []string{"hex_nut", "ab", "AB", "1", "15"}
	labels := []string{"Hex Nut", "AB", "Ab", "1.0", "-1", "1.5"}

	if got, want := MatchClasses(levels, labels), []int{0, 2, -1, 3, -1, -1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheClassFactorIsTheOneThatTheLabelsName(t *testing.T) {
	factor := func(name string, levels ...string) space.Factor {
		newLevel := func(name string) space.Level { return space.Level{Name: name} }
		return space.Factor{Name: name, Kind: space.Categorical, Levels: lists.Map(levels, newLevel)}
	}
	s := &space.Space{Factors: []space.Factor{
		factor("part", "nut", "bolt"),
		factor("paint", "red", "blue"),
		factor("belt", "red", "blue"),
		factor("glove", "no", "yes"),
	}}

	for _, c := range []struct{ labels, quotaBy, want string }{
		{"nut bolt background", "", "part"},
		{"nut bolt", "belt", "part"},
		{"red blue", "", ""},
		{"red blue", "paint", "paint"},
		{"no yes", "", ""},
		{"no yes", "glove", "glove"},
		{"nut apple pear", "part", ""},
	} {
		if got := ClassFactor(s, c.quotaBy, strings.Fields(c.labels)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
