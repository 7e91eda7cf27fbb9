package report

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"math"

	"hone/api"
	"hone/internal/humanize"
	"hone/server/report/htmltable"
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
	Style    template.CSS
	Tiles    []tile
	Overall  *lineChart  // the accuracy on the whole space; nil if there is no curve
	Charts   []lineChart // the accuracy on each other slice
	Legend   []budgetLegend
	Classes  map[string]string // the CSS class of each slice in the legend
	Pictures []sliceGallery
	Failures []sliceGallery
	Latest   *api.Decision
}

// tile is a key figure at the top of the page: a value, its name, and a note.
type tile struct{ Value, Name, Note string }

func newPage(n *Numbers) *page {
	p := &page{
		Numbers:  n,
		Style:    template.CSS(pageStyle + ExperimentStyle),
		Pictures: n.pictures,
		Failures: n.failures,
		Latest:   n.latest,
	}

	p.Legend, p.Classes = newLegend(n.Budget)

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

	p.addAccuracyTiles(control)
	p.addSampleTiles()
	return p
}

// Script is the only one that the page's content security policy allows, by its ScriptHash.
func (*page) Script() template.JS { return template.JS(GalleryScript) }

func (*page) ScriptHash() string {
	hash := sha256.Sum256([]byte(GalleryScript))
	return "sha256-" + base64.StdEncoding.EncodeToString(hash[:])
}

// HasDetails reports whether the page describes the campaign. That of an arm without samples is only a placeholder.
func (p *page) HasDetails() bool { return p.experiment == nil || p.experiment.UsesSamples() }

// OnlyBase reports whether every training sample was drawn from the whole space, so that no boost needs explaining.
func (p *page) OnlyBase() bool {
	return len(p.Legend) == 1 && p.Legend[0].Name == "everything"
}

func (p *page) addTile(value, name, note string) { p.Tiles = append(p.Tiles, tile{value, name, note}) }

// Headline returns the verdict, or else the reason why there is no accuracy. It is empty if the tiles say all.
func (p *page) Headline() string {
	switch {
	case p.Verdict != "":
		return p.Verdict + "."
	case p.Overall != nil && p.Overall.Now != "":
		return ""
	case p.GateTilt != nil && p.Exam == "":
		return fmt.Sprintf("The scores of %s tilted %d of %s: levels that scored high got larger shares. No model version has been evaluated.",
			p.GateTilt.By, p.GateTilt.Tilted, humanize.Count(p.Campaign.Round, "round"))
	}
	return "No model version has been evaluated" + humanize.Optional(" on %s", p.Exam) + " yet."
}

// addAccuracyTiles adds the tiles of the overall accuracy and of the worst slice. control is the control campaign's
// name, or "".
func (p *page) addAccuracyTiles(control string) {
	key := KeyFigures(curvesOf(p.Accuracy))
	if overall := key.Overall; overall != nil {
		note := describeChange(overall.Campaign)
		if overall.Other != nil {
			note += ", " + control + " " + humanize.Percent(overall.Other.Accuracy) + ", one run each"
		}
		p.addTile(humanize.Percent(overall.Now.Accuracy), overall.Title()+" now", note)
	}

	if worst := key.Worst; worst != nil {
		note := worst.Name + ", " + describeChange(worst.Campaign)
		if key.ControlWorst != nil {
			note += ", " + control + "'s worst " + humanize.Percent(key.ControlWorst.Other.Accuracy)
		}
		p.addTile(humanize.Percent(worst.Now.Accuracy), "worst slice now", note)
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
		p.addTile(humanize.Seconds(total.GPUSeconds), "generator time",
			"summed over all slots; loading and rejected attempts included")
	}
}

// describeChange returns a note on a curve's last point, such as "from 80%" or "in 50 outcomes". It names an earlier
// accuracy only if that was measured on the same examples.
func describeChange(points []AccuracyPoint) string {
	sameExamples := trend(points)
	if len(sameExamples) == 1 {
		return "in " + humanize.Count(sameExamples[0].Rows, "outcome")
	}
	return "from " + humanize.Percent(sameExamples[0].Accuracy)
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
