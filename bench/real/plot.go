package real

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/bench/measure"
)

// The layout of the label-efficiency curves, in pixels: a panel's width, the four edges of its plot area, the margin
// beside the panels, and the figure's height.
const (
	curvePanel  = 196.0
	curveLeft   = 34.0
	curveRight  = 176.0
	curveTop    = 142.0
	curveBottom = 348.0
	curveMargin = 14.0
	curveTotal  = 402.0
)

// curveLabels is the most labels that the figure shows.
const curveLabels = 400

// curveStyles are drawn in this order, so that Hone is on top. A task has at most one of a style's arms.
var curveStyles = []struct {
	arms                 []string
	title, colour, style string
}{
	{
		arms:   []string{"uniform"},
		title:  "uniform samples, random labels",
		colour: "var(--uniform)",
		style:  `class="line" stroke-dasharray="4 4"`,
	},
	{
		arms:   []string{"clue", "dropquery"},
		title:  "uniform samples, labels chosen by scikit-activeml",
		colour: "var(--target)",
		style:  `class="line strong"`,
	},
	{
		arms:   []string{"hone"},
		title:  "Hone: tilted samples, chosen labels",
		colour: "var(--hone)",
		style:  `class="line strong"`,
	},
}

// beginFigure writes the start of an SVG, with its style, background and title.
func beginFigure(b *strings.Builder, title string, width, height float64) {
	fmt.Fprintf(b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %.0f %.0f" width="%.0[1]f" height="%.0[2]f" `+
		`role="img" aria-label="%s">`, width, height, title)
	b.WriteString(measure.PlotStyle + `<rect width="100%" height="100%" class="paper"/>`)
	writeText(b, 20, 30, "title", title)
}

func writeText(b *strings.Builder, x, y float64, class, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" class="%s">%s</text>`, x, y, class, text)
}

// plotLabels draws accuracy against real labels as an SVG, with a panel for each task that has a baseline.
func plotLabels(results []realResult) string {
	tasks := measuredTasks(results, labelChoice)

	var b strings.Builder
	beginFigure(&b, "Accuracy on real test data, by number of real labels", 2*curveMargin+5*curvePanel, curveTotal)
	writeText(&b, 20, 49, "soft", "Every label is trained on, and all arms have equally many generated samples. "+
		seedsSentence(resultsOf(results, tasks)))

	// The legend, with Hone first. Its spacing allows 6.2 pixels per character.
	x := 20.0
	for _, curve := range slices.Backward(curveStyles) {
		fmt.Fprintf(&b, `<path d="M%.0f 72h20" %s stroke="%s"/>`, x, curve.style, curve.colour)
		writeText(&b, x+27, 76, "", curve.title)
		x += 50 + 6.2*float64(len(curve.title))
	}

	for i, task := range tasks {
		fmt.Fprintf(&b, "\n"+`<g transform="translate(%.0f)">`, curveMargin+curvePanel*float64(i))
		writeText(&b, 6, curveTop-34, "panel", task.title)
		writeText(&b, 6, curveTop-17, "soft", "baseline: "+labellingTitle(task.baseline))
		curvesOf(results, task.name).panel(&b, task)
		b.WriteString("</g>")
	}
	return b.String() + "</svg>\n"
}

// panel draws the axes and curves of one task. The labels' axis is logarithmic, with 0 at the place of 10.
func (c realCurves) panel(b *strings.Builder, task realTask) {
	counts := slices.DeleteFunc(slices.Clone(task.labels["uniform"]), func(n int) bool { return n > curveLabels })
	logScale := func(labels int) float64 { return math.Log(float64(cmp.Or(labels, 10))) }
	x := func(labels int) float64 {
		first := logScale(counts[0])
		return curveLeft + (curveRight-curveLeft)*(logScale(labels)-first)/(logScale(slices.Max(counts))-first)
	}

	// Fit the accuracy axis to the confidence bands, in steps of 5 points.
	low := 100.0
	high := 0.0
	for _, curve := range curveStyles {
		for _, p := range c.points(curve.arms, counts) {
			low = min(low, max(0, 5*math.Floor(p.lower/5)))
			high = max(high, min(100, 5*math.Ceil(p.upper/5)))
		}
	}
	y := func(accuracy float64) float64 { return curveBottom - (curveBottom-curveTop)*(accuracy-low)/(high-low) }

	const tick = `<text x="%.1f" y="%.1f" text-anchor="%s" class="soft">%v</text>`
	for v := low; v <= high; v += 5 {
		fmt.Fprintf(b, `<path d="M%.0f %.1fH%.0f" class="grid"/>`, curveLeft, y(v), curveRight)
		fmt.Fprintf(b, tick, curveLeft-5, y(v)+4, "end", fmt.Sprintf("%.0f%%", v))
	}
	for _, labels := range counts {
		fmt.Fprintf(b, tick, x(labels), curveBottom+18, "middle", labels)
	}
	fmt.Fprintf(b, tick, (curveLeft+curveRight)/2, curveBottom+36, "middle", "real labels")

	// Draw each arm's mean inside its band. The band's lower edge is built backwards, to close the polygon.
	fmt.Fprintf(b, `<svg width="%.0f" height="%.0f">`, curveRight+2, curveBottom) // clips the curves to the axes
	for _, curve := range curveStyles {
		var line, upperBand, lowerBand string
		for _, p := range c.points(curve.arms, counts) {
			position := func(accuracy float64) string { return fmt.Sprintf("%.1f,%.1f ", x(p.labels), y(accuracy)) }
			line += position(p.mean)
			upperBand += position(p.upper)
			lowerBand = position(p.lower) + lowerBand
		}
		fmt.Fprintf(b, `<polygon points="%s%s" class="band" fill="%s"/>`, upperBand, lowerBand, curve.colour)
		fmt.Fprintf(b, `<polyline points="%s" %s stroke="%s"/>`, line, curve.style, curve.colour)
	}
	b.WriteString("</svg>")
}

// curvePoint is a mean accuracy with its confidence interval.
type curvePoint struct {
	labels             int
	mean, lower, upper float64
}

// points returns what was measured of these arms at these numbers of labels.
func (c realCurves) points(arms []string, counts []int) (points []curvePoint) {
	for _, arm := range arms {
		for _, labels := range counts {
			if values := c.accuracies(arm, labels); len(values) > 0 {
				mean, lower, upper := measure.Interval(values)
				points = append(points, curvePoint{labels: labels, mean: mean, lower: lower, upper: upper})
			}
		}
	}
	return points
}
