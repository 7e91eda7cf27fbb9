package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// seriesFor arranges versions, each of which lists its sets. A set that begins with + has late results.
func seriesFor(versions ...string) []Series {
	l := &Line{Versions: make([]Version, len(versions))}
	return seriesOf(l, lists.Map(versions, func(sets string) []evaluation {
		return lists.Map(strings.Fields(sets), func(set string) evaluation {
			name, isLate := strings.CutPrefix(set, "+")
			return evaluation{evalSet: name, isLate: isLate, night: monitoring.Night{Count: monitoring.Count{Rows: 100}}}
		})
	}))
}

func TestWhichSetsAreOneSeries(t *testing.T) {
	for _, c := range []struct{ versions, want string }{
		{"field@1, field@2, field@3", "field:3"},
		{"day-2030-01-31, day-2030-02-01", "day-*-*-*:2"},
		{"field-29-sep, field-30-sep, field-1-oct", "field*:3"},
		{"field-ab3f, field-c0de, field-beef", "field*:3"},
		{"mon, tue, wed, mon, tue", "*:5"},
		{"field-mon test, field-tue test, field-wed test", "field*:3 test:3"},
		{"camera1 camera2, camera1 camera2", "camera*:2"},

		// Sets with other examples stay apart.
		{"easy, hard", "hard:1 easy:1"},
		{"field@1, field@2, audit, field@4", "field:3 audit:1"},
		{"field@1, field@2 +field-hard, field@3", "field:3 field-hard:1"},
		{"old, old, old, old, old, new, new", "new:2 old:5"},

		// Late results.
		{"field@1 +field@2 +field@3", "field:3"},
		{"field@1 +field@2, field@2 +field@3, field@3", "field:3"},
		{"+field, +field, +field", "field:3"},
	} {
		all := seriesFor(strings.Split(c.versions, ",")...)
		got := lists.Map(all, func(s Series) string { return fmt.Sprint(s.Name, ":", len(s.Nights)) })
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: %q, want %s", c.versions, got, c.want)
		}
		for _, s := range all {
			if !s.Has(s.Name) || !s.Has(s.Nights[0].EvalSets[0]) {
				t.Errorf("%s: %s cannot be selected", c.versions, s.Name)
			}
		}
	}
}

func TestMoreExamplesOfAHarderSetAreNoRise(t *testing.T) {
	night := func(hard float64) []evaluation {
		return []evaluation{
			{evalSet: "camera1", night: monitoring.Night{Count: monitoring.Count{Rows: 1000 - hard, Failures: .02 * (1000 - hard)}}},
			{evalSet: "camera2", night: monitoring.Night{Count: monitoring.Count{Rows: hard, Failures: .2 * hard}}},
		}
	}
	nights := slices.Concat(slices.Repeat([][]evaluation{night(200)}, 10), slices.Repeat([][]evaluation{night(700)}, 10))
	series := seriesOf(&Line{Versions: make([]Version, len(nights))}, nights)
	if rises := monitoring.Rises(series[0].Counts()); len(rises) > 0 {
		t.Errorf("%+v", rises)
	}
}
