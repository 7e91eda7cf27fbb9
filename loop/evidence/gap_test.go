package evidence

import (
	"strings"
	"testing"

	"hone/loop/space"
)

// gapSpace has light and ground, each pair of whose levels is a part of deployment.
func gapSpace() *space.Space {
	return &space.Space{Name: "parts", Factors: []space.Factor{
		{Name: "light", Kind: space.Ordinal, Levels: []space.Level{{Name: "low", Target: .2}, {Name: "day", Target: .8}}},
		{Name: "ground", Kind: space.Categorical, Levels: []space.Level{{Name: "plain", Target: .7}, {Name: "metal", Target: .3}}},
	}, Risks: []space.Risk{{Slice: space.Slice{{Factor: 0}, {Factor: 1, Level: 1}}, Weight: 5}}}
}

// gapCounts are what was observed, made and evaluated of low∧plain, low∧metal, day∧plain and day∧metal.
func gapCounts(observed, made, evaluated [4]float64) (all []space.Represented) {
	total := func(n [4]float64) float64 { return n[0] + n[1] + n[2] + n[3] }
	of := func(n [4]float64, light, ground int) space.Presence {
		p := space.Presence{Of: total(n)}
		for at, count := range n {
			if (light < 0 || at/2 == light) && (ground < 0 || at%2 == ground) {
				p.Count += count
			}
		}
		return p
	}

	for light := -1; light < 2; light++ {
		for ground := -1; ground < 2; ground++ {
			var slice space.Slice
			if light >= 0 {
				slice = slice.With(space.Predicate{Factor: 0, Level: light})
			}
			if ground >= 0 {
				slice = slice.With(space.Predicate{Factor: 1, Level: ground})
			}
			if len(slice) > 0 {
				all = append(all, space.Represented{Slice: slice, Observed: of(observed, light, ground), Made: of(made, light, ground), Evaluated: of(evaluated, light, ground)})
			}
		}
	}

	return all
}

// A slice is under-represented if its share in deployment (observed, or else the target) is twice its share of the
// samples. Shortfalls that are due to boosts, or explained by a higher-ranked gap, do not count.
func TestUnderrepresented(t *testing.T) {
	target := [4]float64{140, 60, 560, 240}
	for _, c := range []struct {
		name                      string
		observed, made, evaluated [4]float64
		unboosted                 float64
		want                      string
	}{
		{"as the target", [4]float64{}, target, target, 1, ""},
		{"nothing yet", [4]float64{}, [4]float64{}, [4]float64{}, 1, ""},
		{"never in the dark on metal", [4]float64{}, [4]float64{200, 0, 560, 240}, target, 1, "light=low ∧ ground=metal"},
		{"never evaluated there", [4]float64{}, target, [4]float64{200, 0, 560, 240}, 1, "light=low ∧ ground=metal"},
		{"deployment is dark", [4]float64{560, 240, 140, 60}, target, [4]float64{}, 1, "light=low"},
		{"little was observed", [4]float64{2, 0, 0, 0}, target, target, 1, ""},
		{"two thirds are boosts", [4]float64{}, [4]float64{47, 687, 186, 80}, target, 1. / 3, ""},
		{"few samples", [4]float64{}, [4]float64{4, 0, 10, 6}, target, 1, ""},
	} {
		found, err := gapSpace().Underrepresented(gapCounts(c.observed, c.made, c.evaluated), c.unboosted)
		if err != nil {
			t.Fatal(err)
		}

		var names []string
		for _, f := range found {
			names = append(names, gapSpace().Describe(f.Slice))
		}
		if got := strings.Join(names, ", "); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// The newest model fails where it is dark on metal, which is found also among more outcomes than are
// searched; that is rare, and costs as much as the space says.
func TestBreakingAndCostly(t *testing.T) {
	sp := gapSpace()
	var e Evidence
	for at, rows := range []int64{140_000, 60_000, 560_000, 240_000} {
		failures := rows / 50
		if at == 1 {
			failures = rows / 2
		}
		codes := []space.Code{space.Code(at / 2), space.Code(at % 2)}
		e.Append(Line{Codes: codes, Source: space.SourceTarget, Origin: Real, Rows: rows, Failures: failures})
		e.Append(Line{Codes: codes, Age: 1, Source: space.SourceTarget, Origin: Real, Rows: rows, Failures: rows}) // an older model
	}

	e.Sort()
	survey, err := e.Breaking(sp, 0)
	if err != nil {
		t.Fatal(err)
	}
	if survey.Rows > maxSearchedRows || len(survey.Findings) != 1 || sp.Describe(survey.Findings[0].Slice) != "light=low ∧ ground=metal" {
		t.Fatalf("%d rows, %+v", survey.Rows, survey.Findings)
	}
	if rate := survey.Findings[0].Rate; rate < .45 || rate > .55 {
		t.Errorf("of the rows that were looked at %v fail", rate)
	}

	each, all := e.Costs(sp, 0, []space.Slice{survey.Findings[0].Slice, {{Factor: 0, Level: 1}}}, []float64{.06, .8})
	costly := Costly(each, &all)
	if len(costly) != 1 || costly[0].Risk != 5 || costly[0].PerThousand != 1000*.06*.5*5 {
		t.Errorf("costly is %+v", costly)
	}
	if want := 1000 * (.94*.02 + .06*.5*5); all.PerThousand < want*.99 || all.PerThousand > want*1.01 {
		t.Errorf("everything costs %v, want %v", all.PerThousand, want)
	}
}

// Real examples fail where it is dark on metal. The many samples of that slice do not.
func TestSamplesDoNotHideRealFailures(t *testing.T) {
	var e Evidence
	for at, failures := range []int64{4, 20, 4, 4} {
		codes := []space.Code{space.Code(at / 2), space.Code(at % 2)}
		e.Append(Line{Codes: codes, Source: space.SourceTarget, Origin: Real, Rows: 100, Failures: failures})
	}
	e.Append(Line{Codes: []space.Code{0, 1}, Source: space.SourceMixture, Origin: Synthetic, Rows: 400})
	e.Sort()

	survey, err := e.Breaking(gapSpace(), 0)
	found := append(survey.Findings, survey.Uncertain...)
	if err != nil || len(found) != 1 || found[0].Failures != 20 || !strings.Contains(found[0].Sentence, "Only real") {
		t.Errorf("%+v, %v", found, err)
	}
}
