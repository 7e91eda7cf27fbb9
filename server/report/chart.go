package report

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
)

// lineChart is a chart of accuracy against training samples, in SVG coordinates.
type lineChart struct {
	Title, Label  string // Label summarises the curve in words
	Width, Height int
	// These are the edges of the plot area. The margins hold the axes' labels.
	Left, Right               float64
	Top, Bottom               float64
	Segments, ControlSegments []chartSegment
	Dots, ControlDots         []chartDot
	YTicks, XTicks            []chartTick
	// Start and Now are the first and the latest accuracy on the same examples, and Control is the control's
	// counterpart of Now.
	Start, Now, Control string
	// HasControl hides the intervals. They omit the variation between training runs, so two that do not overlap would
	// look like a proven difference.
	HasControl bool
	// Asked is true if the evaluation set pins the slice. Linked is true if the dots are links.
	Asked, Linked bool
	Rows          int64 // the outcomes behind the latest point
}

// chartSegment joins consecutive points that are on the same examples. Band is the polygon of their confidence band.
type chartSegment struct{ Band, Line string }

type chartDot struct {
	X, Y  float64
	Title string
	// URL is empty in a report.
	URL string
}

type chartTick struct {
	At   float64
	Text string
}

// Chart draws a slice's accuracy curves as SVG, as the report does. Its elements have the classes rule, band, line and
// dot, and control-line and control-dot. The y axis runs from 0 to 1, or with zoom around the curves. Each
// dot links to the URL that link returns for its point.
func Chart(
	s *api.SliceCurves, control string, width, height int, zoom bool, link func(*AccuracyPoint) string,
) (template.HTML, error) {
	curves := &SliceAccuracy{Name: s.Name, Campaign: s.Campaign, Control: s.Control}
	low := 0.0
	high := 1.0
	if zoom {
		low, high = accuracyRange(curves)
	}

	chart := newLineChart(curves, width, height, low, high, control)
	chart.Linked = true
	for i := range chart.Dots {
		chart.Dots[i].URL = link(&s.Campaign[i])
	}

	for i := range chart.ControlDots {
		chart.ControlDots[i].URL = link(&s.Control[i])
	}
	var svg strings.Builder
	err := pageLayout.ExecuteTemplate(&svg, "chart", chart)
	return template.HTML(svg.String()), err // the template has escaped it
}

// newLineChart lays out the chart of one slice, with a y axis from low to high. control names the campaign that the
// second curve belongs to.
func newLineChart(s *SliceAccuracy, width, height int, low, high float64, control string) lineChart {
	chart := lineChart{
		Title:      s.Name,
		Width:      width,
		Height:     height,
		Left:       40,
		Right:      float64(width) - 12,
		Top:        10,
		Bottom:     float64(height) - 22,
		Asked:      s.Asked,
		HasControl: len(s.Control) > 0,
	}
	if width > 600 { // a wide chart's labels are enlarged on small screens
		chart.Left = 50
	}

	maxSamples := int64(1)
	for _, p := range slices.Concat(s.Campaign, s.Control) {
		maxSamples = max(maxSamples, p.Samples)
	}

	x := func(samples int64) float64 {
		return tenths(chart.Left + (chart.Right-chart.Left)*float64(samples)/float64(maxSamples))
	}
	y := func(accuracy float64) float64 {
		return tenths(chart.Bottom - (chart.Bottom-chart.Top)*(min(max(accuracy, low), high)-low)/(high-low))
	}

	// draw lays out one curve. A new segment starts wherever the examples change, because accuracies on different
	// examples are not comparable.
	draw := func(points []AccuracyPoint) (segments []chartSegment, dots []chartDot) {
		var band, line []string
		for i, p := range points {
			xs := []float64{x(p.Samples)} // where the point's confidence band is drawn
			segmentEnds := i+1 == len(points) || points[i+1].Examples != p.Examples
			line = append(line, xy(xs[0], y(p.Accuracy)))
			if segmentEnds && len(line) == 1 {
				xs = []float64{max(chart.Left, xs[0]-3), min(chart.Right, xs[0]+3)} // a single point's band is a bar
			}

			// Inserting in the middle makes the polygon run along the upper bounds, and back along the lower bounds.
			for _, bandX := range xs {
				band = slices.Insert(band, len(band)/2, xy(bandX, y(p.Upper)), xy(bandX, y(p.Lower)))
			}

			if segmentEnds {
				segments = append(segments, chartSegment{strings.Join(band, " "), strings.Join(line, " ")})
				band = nil
				line = nil
			}
			dots = append(dots, chartDot{X: x(p.Samples), Y: y(p.Accuracy), Title: chart.dotTitle(&p)})
		}

		return segments, dots
	}
	chart.Segments, chart.Dots = draw(s.Campaign)
	chart.ControlSegments, chart.ControlDots = draw(s.Control)

	for _, v := range Ticks(low, high) {
		chart.YTicks = append(chart.YTicks, chartTick{y(v), strconv.FormatFloat(math.Abs(100*v), 'f', 0, 64) + "%"})
	}

	chart.XTicks = []chartTick{{x(0), "0"}, {x(maxSamples), humanize.Thousands(maxSamples)}}

	chart.summarise(s, control)
	return chart
}

// summarise sets the chart's label and figures from the latest point of the campaign's curve.
func (c *lineChart) summarise(s *SliceAccuracy, control string) {
	c.Label = s.Name + ": no model was evaluated on it yet."
	if newest, ok := last(s.Campaign); ok {
		if sameExamples := trend(s.Campaign); len(sameExamples) > 1 {
			c.Start = humanize.Percent(sameExamples[0].Accuracy)
		}

		c.Now = humanize.Percent(newest.Accuracy)
		c.Rows = newest.Rows
		c.Label = fmt.Sprintf("%s: accuracy %s (%s) after %s samples",
			s.Name, c.Now, describeChange(s.Campaign), humanize.Thousands(newest.Samples))
		if controlPoint := Counterpart(s.Control, &newest); controlPoint != nil {
			c.Control = humanize.Percent(controlPoint.Accuracy)
			c.Label += fmt.Sprintf("; %s reached %s", control, c.Control)
		}
		c.Label += "."
	}
}

func (c *lineChart) dotTitle(p *AccuracyPoint) string {
	detail := humanize.Count(p.Rows, "row")
	if !c.HasControl {
		detail = fmt.Sprintf("%s to %s, %s", humanize.Percent(p.Lower), humanize.Percent(p.Upper), detail)
	}
	return fmt.Sprintf("version %s, after round %d and %s samples: %s (%s)",
		p.ModelVersion, p.Round, humanize.Thousands(p.Samples), humanize.Percent(p.Accuracy), detail)
}

// tenths rounds a coordinate, which keeps the SVG short.
func tenths(x float64) float64 { return math.Round(10*x) / 10 }

func xy(x, y float64) string {
	return strconv.FormatFloat(x, 'f', 1, 64) + "," + strconv.FormatFloat(y, 'f', 1, 64)
}

// Ticks returns the multiples of a round step from low to high.
func Ticks(low, high float64) (values []float64) {
	// The 1e-9 keeps a tick at either end despite rounding errors. The count is bounded, because a step may be too small
	// to change a large value.
	const maxTicks = 7
	step := tickStep(high - low)
	first := math.Ceil(low/step - 1e-9)
	for i := 0.0; i < maxTicks && first+i <= high/step+1e-9; i++ {
		values = append(values, (first+i)*step)
	}
	return values
}

// tickStep returns a round step that gives three to six ticks.
func tickStep(span float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(span/6)))
	for _, multiple := range []float64{1, 2, 5} {
		if span/(multiple*power) <= 6 {
			return multiple * power
		}
	}
	return 10 * power
}

// accuracyRange returns the y axis range for a zoomed chart.
func accuracyRange(s *SliceAccuracy) (low, high float64) {
	low = 1
	high = 0
	for _, p := range slices.Concat(s.Campaign, s.Control) {
		low = min(low, p.Lower)
		high = max(high, p.Upper)
	}

	if low > high {
		return 0, 1
	}
	return RoundRange(low, high)
}

// RoundRange widens a range of accuracies for an axis. The bounds are round, and far enough apart that noise does not
// look like a large change.
func RoundRange(low, high float64) (float64, float64) {
	// Round outwards to multiples of 5 %.
	low = math.Floor(low*20) / 20
	high = math.Ceil(high*20) / 20
	const minSpan = .15
	if high-low < minSpan {
		low = max(0, high-minSpan)
		high = low + minSpan
	}
	return low, high
}
