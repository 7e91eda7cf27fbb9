package evidence

import (
	"strings"
	"testing"

	"hone/internal/lists"
)

func TestANameStandsForOneClassOrForNone(t *testing.T) {
	for _, c := range []struct {
		// sources are lists of classes, between bars.
		sources, names, want string
		renamed              map[string]string
	}{
		{sources: "M2.5 M25", names: "M2.5 M25 m25", want: "M2.5 M25 m25"},
		{sources: "a A", names: "a A a_", want: "a A a_"},
		{sources: "hex_nut 3", names: "Hex-Nut 3.0 nut", want: "hex_nut 3 nut"},
		{sources: "hex_nut | Hex-Nut", names: "Hex-Nut HEXNUT", want: "hex_nut hex_nut"},
		{sources: "A B | A A-", names: "A A- b", want: "A A- B"},
		{sources: "A- | A | A A-", names: "A A-", want: "A A-"},
		{sources: "hexnut", names: "nut Nut Hexnut", want: "hexnut hexnut hexnut", renamed: map[string]string{"nut": "hexnut"}},
		{sources: "Nut | hexnut", names: "Nut nut", want: "hexnut hexnut", renamed: map[string]string{"nut": "hexnut"}},
		{sources: "Hex-Nut", names: "nut", want: "Hex-Nut", renamed: map[string]string{"nut": "hex_nut"}},
		{sources: "A B | A A-", names: "A A- a", want: "A B a", renamed: map[string]string{"A-": "B"}},
		{sources: "A B", names: "A A-", want: "A B", renamed: map[string]string{"A-": "B"}},
		{sources: "nut | Nut", names: "nut NUT", want: "Nut Nut", renamed: map[string]string{"nut": "Nut"}},
	} {
		classes := NewClasses(c.renamed, lists.Map(strings.Split(c.sources, "|"), strings.Fields)...)
		if got := strings.Join(lists.Map(strings.Fields(c.names), classes.Spell), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSpellAsGivesAModelItsFormerNames(t *testing.T) {
	classes := NewClasses(map[string]string{"nut": "anchor", "hexnut": "anchor"}, []string{"anchor", "A", "A-"})

	got := lists.Map([]string{"anchor", "hexnut", "A-"}, classes.SpellAs([]string{"A", "nut"}))

	if strings.Join(got, " ") != "nut nut A-" {
		t.Errorf("got %q", got)
	}
}
