package report

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"

	"hone/api"
	"hone/internal/humanize"
	"hone/server/htmltable"
)

var (
	//go:embed page.html.tmpl
	pageTemplate string
	//go:embed page.css
	pageStyle string
)

// pageLayout is parsed at initialization, so that a template error fails every test. html/template contextually escapes
// all user input.
var pageLayout = template.Must(template.New("report").Funcs(htmltable.Functions).Funcs(template.FuncMap{
	"percent":   humanize.Percent,
	"state":     humanize.CampaignState,
	"thousands": humanize.Thousands[int64],
	"plural":    pluralOf,
	"heat":      HeatClass,
	"times":     ratioText,
	"link":      webLink,
}).Parse(pageTemplate))

// WriteHTML writes the report as a self-contained HTML page. All input from users and servers is escaped. Errors come
// from w.
func (n *Numbers) WriteHTML(w io.Writer) error {
	var out bytes.Buffer
	if err := pageLayout.Execute(&out, newPage(n)); err != nil {
		return fmt.Errorf("report: %w", err)
	}
	_, err := out.WriteTo(w)
	return err
}

// page is the data for the report template.
type page struct {
	*Numbers
	Style       template.CSS
	Headline    string
	Tiles       []tile
	Overall     *lineChart  // the accuracy on the whole space; nil if there is no curve
	Charts      []lineChart // the accuracy on each other slice
	BudgetChart budgetChart
	Pictures    []sliceGallery
	Failures    []sliceGallery
	Latest      *api.Decision
}

// tile is a key figure at the top of the page: a value, its name, and a note.
type tile struct{ Value, Name, Note string }

func newPage(n *Numbers) *page {
	p := &page{
		Numbers:     n,
		Style:       template.CSS(pageStyle + ExperimentStyle),
		BudgetChart: newBudgetChart(n.Budget),
		Pictures:    n.pictures,
		Failures:    n.failures,
		Latest:      n.latest,
	}

	control := ""
	if n.Control != nil {
		control = n.Control.Name
	}

	// The first slice is the whole space, which gets a large, zoomed chart.
	// The numbers given to newLineChart are the width, the height, and the range of the accuracy axis.
	for i := range n.Accuracy {
		s := &n.Accuracy[i]
		if i == 0 {
			low, high := accuracyRange(s)
			overall := newLineChart(s, 900, 260, low, high, control)
			p.Overall = &overall
			continue
		}
		p.Charts = append(p.Charts, newLineChart(s, 300, 150, 0, 1, control))
	}

	p.addAccuracySummary(control)
	p.addSampleTiles()
	return p
}

// OnlyBase reports whether every training sample was drawn from the whole space, so that no boost needs explaining.
func (p *page) OnlyBase() bool {
	return len(p.BudgetChart.Legend) == 1 && p.BudgetChart.Legend[0].Name == "everything"
}

func (p *page) addTile(value, name, note string) { p.Tiles = append(p.Tiles, tile{value, name, note}) }

// addAccuracySummary fills in the headline and the tiles of accuracy. control is the control campaign's name, or "".
// An example of a headline: "Accuracy went from 80% to 90% over 3 model versions."
func (p *page) addAccuracySummary(control string) {
	n := p.Numbers

	p.Headline = humanize.Optional("%s. ", n.Verdict)

	// The overall accuracy, or the reason why there is none.
	key := KeyFigures(curvesOf(n.Accuracy))
	if overall := key.Overall; overall != nil {
		clause, tileNote := describeChange(overall.Campaign)
		if versions := len(trend(overall.Campaign)); versions > 1 {
			clause += " over " + plural(versions, "model version")
		}
		if controlPoint := overall.Other; controlPoint != nil {
			tileNote += ", " + control + " " + humanize.Percent(controlPoint.Accuracy) + ", one run each"
		}
		p.Headline += "Accuracy " + clause + "."
		p.addTile(humanize.Percent(overall.Now.Accuracy), "accuracy now", tileNote)
	} else if n.Verdict != "" { // the models were compared by a metric instead of accuracy
		p.Headline = n.Verdict + "."
	} else if n.GateTilt != nil && n.Exam == "" {
		p.Headline += fmt.Sprintf("The scores of %s tilted %d of %s. No model version has been evaluated.",
			n.GateTilt.By, n.GateTilt.Tilted, plural(n.Campaign.Round, "round"))
	} else if n.Exam != "" {
		p.Headline += "No model version has been evaluated on " + n.Exam + "."
	} else {
		p.Headline += "No model version has been evaluated yet."
	}

	if key.Worst != nil {
		p.addWorstSlice(&key, control)
	}
}

// addSampleTiles adds the tiles of the samples, and of their cost or else their generation time.
func (p *page) addSampleTiles() {
	n := p.Numbers
	note := "every quota exact"
	switch {
	case n.Campaign.Abandoned > 0:
		note = humanize.Thousands(n.Campaign.Abandoned) + " abandoned"
	case n.Campaign.Committed < n.Campaign.Requested:
		note = "of " + humanize.Thousands(n.Campaign.Requested) + " requested"
	}
	p.addTile(humanize.Thousands(n.Campaign.Committed), "training samples", note)
	if total := n.Total; total != nil && total.Money != nil {
		p.addTile(total.Text(), "cost", humanize.Seconds(total.GPUSeconds)+" of generator time")
	} else if total != nil {
		p.addTile(humanize.Seconds(total.GPUSeconds), "generator time", "loading and rejected attempts included")
	}
}

// addWorstSlice adds a sentence and a tile for key.Worst, beside the control's worst slice.
func (p *page) addWorstSlice(key *Figures, control string) {
	worst := key.Worst
	clause, tileNote := describeChange(worst.Campaign)
	if len(trend(worst.Campaign)) == 1 {
		clause = "comes to " + humanize.Percent(worst.Now.Accuracy) + " accuracy " + tileNote
	}

	sliceKind := "its boosted slices"
	if worst.Pinned {
		sliceKind = "the slices sampled for evaluation"
	}

	sentence := fmt.Sprintf(" The worst of %s, %s, %s", sliceKind, worst.Name, clause)
	if key.ControlWorst != nil {
		controlAccuracy := humanize.Percent(key.ControlWorst.Other.Accuracy)
		tileNote += ", " + control + "'s worst " + controlAccuracy
		sentence += "; the control's worst slice is at " + controlAccuracy
	}
	p.Headline += sentence + "."
	p.addTile(humanize.Percent(worst.Now.Accuracy), "worst slice now", tileNote)
}

// describeChange describes a curve's last point, as a predicate and as a tile's note. It names an earlier accuracy only
// if that was measured on the same examples:
//
//	predicate                   note
//	"is 90% in 50 outcomes"     "in 50 outcomes"
//	"went from 80% to 90%"      "from 80%"
func describeChange(points []AccuracyPoint) (predicate, note string) {
	sameExamples := trend(points)
	start := sameExamples[0]
	newest := sameExamples[len(sameExamples)-1]
	if len(sameExamples) == 1 {
		note = "in " + plural(newest.Rows, "outcome")
		return "is " + humanize.Percent(newest.Accuracy) + " " + note, note
	}
	note = "from " + humanize.Percent(start.Accuracy)
	return "went " + note + " to " + humanize.Percent(newest.Accuracy), note
}

// HeatClass returns the CSS class of a heat map cell, by how under- or over-represented it is relative to the target:
// from l3 (far too few samples) through m0 (about right) to h3 (far too many).
func HeatClass(c CoverageCell) string {
	switch {
	case c.Target == 0 && c.Samples == 0:
		return "none"
	case c.Samples == 0:
		return "l3"
	case c.Ratio == 0: // too rare for the estimate
		return "m0"
	}

	// The classes change at about 1.3, 2 and 4 times too few or too many samples.
	switch step := math.Log2(c.Ratio); {
	case step < -2:
		return "l3"
	case step < -1:
		return "l2"
	case step < -.4:
		return "l1"
	case step <= .4:
		return "m0"
	case step <= 1:
		return "h1"
	case step <= 2:
		return "h2"
	default:
		return "h3"
	}
}
