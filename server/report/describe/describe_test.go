package describe

import (
	"strings"
	"testing"

	"hone/api"
)

// expectHTML checks that a document's HTML has each text or, if the text begins with "!", lacks the rest of it.
func expectHTML(t *testing.T, d *Document, texts ...string) {
	t.Helper()
	markup, err := d.HTML()
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		part, unwanted := strings.CutPrefix(text, "!")
		if strings.Contains(string(markup), part) == unwanted {
			t.Errorf("want %q in\n%s", text, markup)
		}
	}
}

func TestHTMLEscapesEveryText(t *testing.T) {
	const markup = `"><script>`
	d := New("id", markup)
	for _, kind := range []Kind{Heading, Paragraph, Note, Item, Code} {
		d.Add(kind, markup)
	}
	for _, folded := range []bool{false, true} {
		table := d.AddTable(markup, markup, markup)
		table.AddRow(markup, Cell{Text: markup, URL: "javascript:alert(1)"})
		table.Folded = folded
	}
	expectHTML(t, d, "&lt;script&gt;", "!<script>", "!javascript:")
}

func TestHTMLAlignsFiguresAndOmitsWhatIsEmpty(t *testing.T) {
	d := New("id", "Title")
	d.AddTable("no rows", "name")
	d.AddTable("", "name", "count", "share", "verdict", "unused").AddRow(7, int64(1200), .5, "fine")
	expectHTML(t, d, `<th scope="row">7</th><td class="n">1,200</td><td class="n">50.0%</td><td>fine</td></tr>`,
		"!no rows", "!unused")
}

func TestATiltIsLabelledAsDrawingProbabilities(t *testing.T) {
	tilt := &api.Tilt{Levels: []api.TiltedLevel{{Factor: "light", Level: "low", From: .1, To: .3}}}
	expectHTML(t, Tilt(tilt, TiltOptions{Round: "the latest round"}),
		"Drawing probabilities in the latest round", "not shares of the samples",
		"conditional on the factor being present")
}

func TestATiltKeepsTheStrataThatChangeMost(t *testing.T) {
	tilt := &api.Tilt{Within: []api.TiltedLevel{{Stratum: "part=nut", To: .1}, {Stratum: "part=bolt", To: .5}}}
	expectHTML(t, Tilt(tilt, TiltOptions{MaxStrata: 1}), "part=bolt", "!part=nut", "And 1 more")
	if tilt.Within[0].Stratum != "part=nut" {
		t.Error("the tilt was reordered")
	}
}

func TestDriftByUnmatchedValuesHasNoNewTarget(t *testing.T) {
	drift := &api.Drift{Factors: []api.FactorDrift{{
		Factor:  "light",
		Drifted: true,
		OnlyNew: true,
		Things:  100,
		Levels:  []api.LevelDrift{{Level: "low", Target: 1, Observed: .8, Next: 1}},
		New:     []api.NewValue{{Value: "fog", Things: 20}},
	}}}
	expectHTML(t, Drift(drift, false /* all */), "light=fog (20)", "Add levels for them to light", "!new target")
	if CanRetarget(drift) {
		t.Error("retargeting is offered")
	}
}
