package spec

import "testing"

func TestFormerNamesAreWrittenInEveryLayout(t *testing.T) {
	const start = "name: parts\nfactors:\n"
	for name, document := range map[string]string{
		"a list of names": start + "  - {name: light, levels: [low, day]}\n",
		"a list in lines": start + "  - name: light\n    levels:\n      - low # dark\n      - day\n",
		"shares":          start + "  - name: light\n    levels: {low: 0.2, day: 0.8}\n",
		"shares in lines": start + "  - name: light\n    levels:\n      low: 0.2\n      day: 0.8\n    kind: ordinal\n",
		"an earlier name": start + "  - {name: light, was: lux, levels: [{name: low, was: dim}, day]}\n",
		"named bins":      start + "  - {name: light, kind: numeric, levels: [{name: low, low: 0, high: 1}, {name: day, low: 1, high: 2}]}\n",
		"JSON":            `{"name": "parts", "factors": [{"name": "light", "levels": {"low": 0.2, "day": 0.8}}]}`,
	} {
		next, err := ParseSpace([]byte(document))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		next.Factors[0].Was = "lighting"
		next.Factors[0].Levels[0].Was = "007"

		edited, err := SetFormerNames([]byte(document), &next)
		got, _ := ParseSpace(edited)
		if err != nil || got.Factors[0].Was != "lighting" || got.Factors[0].Levels[0].Was != "007" {
			t.Errorf("%s: %v\n%s", name, err, edited)
		}
	}
}
