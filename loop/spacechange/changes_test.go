package spacechange

import (
	"strings"
	"testing"

	"hone/api/spec"
	"hone/internal/lists"
)

func TestEachEditIsListed(t *testing.T) {
	const document = `name: parts
factors:
  - {name: light, levels: [low, day]}
  - {name: size, kind: numeric, levels: [{name: small, low: 0, high: 1}, {name: large, low: 1, high: 2}]}
#`
	for _, c := range []struct{ old, next, want string }{
		{"#", "# a comment", ""},
		{"[low, day]", "{low: 0.2, day: 0.8}", "light=low 50% → 20%; light=day 50% → 80%"},
		{"[low, day]", "[fog, day]", "light=low removed; light=fog: 50%"},
		{"[low, day]", "[{name: dark, was: low}, day]", "level of light low → dark"},
		{"[low, day]", "[low, day], retired: [low]", "constraints[light=low is retired]: added"},
		{"[low, day]", "[low, day], pin: day", "light.pin: day"},
		{"name: light", "name: lux, was: light", "factor light → lux"},
		{"name: light", "name: lux", "factor light removed; factor lux: low 50%, day 50%"},
		{"high: 2", "high: 5", "size.range 0 to 2 (split at 1) → 0 to 5 (split at 1)"},
		{"#", "risks: [{slice: {light: low}, weight: 3}]", "risks[light=low: 3]: added"},
		{"#", "owner: vision", "owner: vision"},
	} {
		before, _ := spec.ParseSpace([]byte(document))
		after, err := spec.ParseSpace([]byte(strings.Replace(document, c.old, c.next, 1)))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(lists.Map(Between(&before, &after), Change.String), "; "); got != c.want {
			t.Errorf("%s: %q, want %q", c.next, got, c.want)
		}
	}
}
