package report

import (
	"strings"
	"testing"

	"hone/api"
	"hone/loop/roundnote"
	"hone/server/report/reporttest"
)

// tiltedNumbers are of a campaign that only sample scores have steered, beside its control.
func tiltedNumbers() *Numbers {
	curve := []AccuracyPoint{{Round: 1, Accuracy: .8, Lower: .777, Upper: .9}}
	base := []BudgetShare{{Name: "everything", Samples: 300, Share: 1}}
	return &Numbers{
		Basis:    Basis{Verdict: "The verdict"},
		Control:  &api.Campaign{Name: "e.control"},
		Accuracy: []SliceAccuracy{{Name: "everything", Campaign: curve, Control: curve}},
		Budget:   []RoundBudget{{Round: 1, Samples: 300, Parts: base}},
		Tilt:     &api.Tilt{},
		Advice:   &api.Advice{},
		Gaps:     api.Gaps{Campaign: "e.hone"},
		Forecast: api.Forecast{Slices: []api.SliceForecast{{Name: "everything"}}},
		Notes:    []string{roundnote.Sentence(roundnote.ScoresUnverified.With())},
	}
}

func rendered(t *testing.T, n *Numbers) string {
	t.Helper()
	var page strings.Builder
	if err := n.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	reporttest.CheckPage(t, []byte(page.String()))
	return page.String()
}

func TestAReportRunsFromTheVerdictToTheAdvice(t *testing.T) {
	rest := rendered(t, tiltedNumbers())
	for _, part := range []string{"<h1>", "The verdict", `class="tiles"`, `id="accuracy"`, `id="tilt"`, `id="advice"`} {
		_, after, found := strings.Cut(rest, part)
		if !found {
			t.Fatalf("%s is missing or too early", part)
		}
		rest = after
	}
}

func TestAReportOmitsSectionsWithoutContent(t *testing.T) {
	tilted := rendered(t, tiltedNumbers())
	boosted := rendered(t, hostileNumbers())

	for _, section := range []string{`id="budget"`, `id="brakes"`, `id="ahead"`, `id="notes"`, "rare, but costly"} {
		if strings.Contains(tilted, section) || !strings.Contains(boosted, section) {
			t.Errorf("%s must be in the report of the boosted campaign, and only there", section)
		}
	}
}

func TestATiltedReportListsNoUnderrepresentedSlices(t *testing.T) {
	n := tiltedNumbers()
	n.Gaps.Underrepresented = []api.Underrepresented{{Name: "light=rare", Deployment: .25}}
	tilted := rendered(t, n)
	n.Tilt = nil
	untilted := rendered(t, n)

	if strings.Contains(tilted, "light=rare") || !strings.Contains(tilted, "rare on purpose") {
		t.Error("the tilted report must have a sentence instead of the slice")
	}
	if !strings.Contains(untilted, "light=rare") {
		t.Error("the untilted report lacks the slice")
	}
}

func TestAReportWithAControlHasNoBandsAndAdvisesNoComparison(t *testing.T) {
	n := tiltedNumbers()
	compared := rendered(t, n)
	n.Control = nil
	n.Accuracy[0].Control = nil
	alone := rendered(t, n)

	for _, text := range []string{"<polygon", "77.7%", "95 % interval", "Compare the model with a control"} {
		if strings.Contains(compared, text) || !strings.Contains(alone, text) {
			t.Errorf("%q must be in the report without a control, and only there", text)
		}
	}
}
