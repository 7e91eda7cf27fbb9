package decide

import (
	"slices"
	"strings"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Overrides of runs that collide are refused where words alone do not tell.
func TestRunOverridesCollide(t *testing.T) {
	s := looptest.Weather()
	over := func(text string, share float64) space.Override {
		return space.Override{Slice: map[string]string{"speed": text}, Share: share}
	}
	for want, o := range map[string][2][]space.Override{
		"":                            {{over("20..80", .1), over("20..60", .1)}, {over("40..100", 0)}},
		"is pinned twice":             {{over("20..60", .1), over("[20,40)..[40,60)", .1)}, nil},
		"is inside a banned slice":    {{over("20..60", .1)}, {over("20..80", 0)}},
		`factor "speed" has no level`: {{over("30..60", .1)}, nil},
		"is every level":              {{over("0..100", .1)}, nil},
	} {
		p := DefaultPolicy()
		p.Name, p.Pins, p.Bans = "p", o[0], o[1]
		r, err := Decide(s, &p, nil, nil, space.Budget{Campaign: "c", Number: 1, Train: 1000}, 1)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", o, err)
		}
		if err == nil {
			checkRound(t, s, &p, nil, &r, space.Budget{Campaign: "c", Number: 1, Train: 1000})
		}
	}
}

// A run that quota_by splits has a component for each of its levels, and no other.
func TestRunIsSplit(t *testing.T) {
	s := looptest.Weather()
	b := space.Budget{Campaign: "c", Number: 1, QuotaBy: "speed", Make: []space.Request{{Slice: space.Slice{{Factor: 0, Level: 1}, {Factor: 2, Level: 1, Run: 2}}, Count: 31}}}
	r, err := Decide(s, nil, nil, nil, b, 1)
	if err != nil {
		t.Fatal(err)
	}

	var quotas []uint64
	for _, c := range r.Components {
		if l := c.Fixed().Level(2); l != c.By.Level || l != 1+len(quotas) {
			t.Errorf("component %d is of level %d", c.Number, l)
		}
		quotas = append(quotas, c.Quota)
	}

	if len(quotas) != 3 || quotas[0]+quotas[1]+quotas[2] != 31 || slices.Max(quotas)-slices.Min(quotas) > 1 {
		t.Errorf("quotas %v", quotas)
	}
}
