package monitoring

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
)

// seriesFor arranges versions, each of which lists its sets. A set that begins with + has late results.
func seriesFor(versions ...string) []Series {
	return undated(lists.Map(versions, func(sets string) []Evaluation {
		return lists.Map(strings.Fields(sets), func(set string) Evaluation {
			name, isLate := strings.CutPrefix(set, "+")
			return Evaluation{EvalSet: name, IsLate: isLate, Fresh: uniform(5, 100)}
		})
	})).Series()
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

func TestMoreExamplesOfAHarderSetAreAHarderMixture(t *testing.T) {
	night := func(hard float64) []Evaluation {
		return []Evaluation{
			{EvalSet: "camera1", Fresh: uniform(.02*(1000-hard), 1000-hard)},
			{EvalSet: "camera2", Fresh: uniform(.2*hard, hard)},
		}
	}
	alerts := alertsOf(undated(slices.Concat(times(10, night(200)), times(10, night(700)))))
	wantAlerts(t, alerts, "the share of eval_set=camera2 has grown from 20.0% to 70.0%. That explains")
}

func TestWhichEqualNamesAreTheSameExamples(t *testing.T) {
	known := uniform(10, 100)
	grown := Evaluation{Known: known, Fresh: uniform(0, 5), Match: Match{IsUncertain: true}}
	renumbered := Evaluation{Known: known, Match: Match{IsUncertain: true}}
	for name, c := range map[string]struct {
		later    []Evaluation
		repeated float64
	}{
		"a fixed set":                           {[]Evaluation{{Known: known}}, 100},
		"a set that grows":                      {[]Evaluation{grown}, 100},
		"and gets no new examples for a night":  {[]Evaluation{grown, renumbered}, 100},
		"a new version with only the old names": {[]Evaluation{renumbered}, 0},
		"names whose conditions differ":         {[]Evaluation{{Known: known, Match: Match{Differing: .5}}}, 0},
	} {
		series := undated(eachAlone(append([]Evaluation{{Fresh: known}}, c.later...))).Series()
		if got := series[0].last().Repeated; got != c.repeated {
			t.Errorf("%s: %v repeated rows, want %v", name, got, c.repeated)
		}
	}
}

func TestEachSourceIsASeriesInTheOrderOfItsDays(t *testing.T) {
	first := dated("cam/1", 0, slices.Concat(times(10, uniform(10, 500)), times(3, uniform(75, 500))))
	second := dated("cam/2", 0, times(13, uniform(100, 500)))
	slices.Reverse(first)

	alerts := alertsOf(&Records{Dated: slices.Concat(first, second)})
	wantAlerts(t, alerts, "Since 2030-01-11, model net fails on 15.0% (225 of 1500) of the real examples from cam/1, up from 2.0%.")
	if a := alerts[0]; SourceOf(a.Key) != "cam/1" || !strings.Contains(a.Command, "--captured-by") {
		t.Errorf("%+v does not lead to its camera", a.Alert)
	}
}

func TestImportedResultsOfLastYearOpenNoAlert(t *testing.T) {
	present := dated("", 300, times(10, uniform(100, 500)))
	lastYear := dated("", 0, slices.Concat(times(30, uniform(5, 500)), times(10, uniform(40, 500))))
	for i := range lastYear {
		lastYear[i].PostedAt = atNight(310)
	}

	alerts := alertsOf(&Records{Dated: slices.Concat(present, lastYear)})
	if len(alerts) != 1 || alerts[0].IsOpen() {
		t.Errorf("%+v, want only last year's alert, which has ended", alerts)
	}
}

func TestACameraThatReturnsAfterMonthsIsComparedWithItsPast(t *testing.T) {
	days := slices.Concat(dated("", 0, times(30, uniform(5, 500))), dated("", 100, times(2, uniform(100, 500))))
	wantAlerts(t, alertsOf(&Records{Dated: days}), "fails on 20.0%")
}
