package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/bench/measure"
)

// The plot area of a panel of the label-efficiency curves.
const (
	curvePanel              = 196.0
	curveLeft, curveRight   = 34.0, 176.0
	curveTop, curveBottom   = 124.0, 330.0
	curveMargin, curveTotal = 14.0, 384.0
)

// curveArms are drawn in this order, so that Hone is on top.
var curveArms = []struct{ arm, title, colour, style string }{
	{"real alone", "real examples alone", "var(--target)", `class="line" stroke-dasharray="4 4"`},
	{"baseline", "baseline: uniform samples, random labels", "var(--uniform)", `class="line strong"`},
	{"hone", "Hone: tilted samples, chosen labels", "var(--hone)", `class="line strong"`},
}

// plotReal draws accuracy against real labels as an SVG, with a panel for each task.
func plotReal(results []realResult) string {
	tasks := slices.DeleteFunc(slices.Clone(realTasks), func(t realTask) bool { return len(curvesOf(results, t.name)) == 0 })
	var b strings.Builder
	const title = "Accuracy on real test data, by number of real labels"
	width := 2*curveMargin + curvePanel*float64(max(4, len(tasks)))
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %.0f %.0f" width="%.0[1]f" height="%.0[2]f" role="img" aria-label="%s">`, width, curveTotal, title)
	fmt.Fprintf(&b, `%s<rect width="100%%" height="100%%" class="paper"/><text x="20" y="30" class="title">%s</text>`, measure.PlotStyle, title)
	first := curvesOf(results, tasks[0].name)
	fmt.Fprintf(&b, `<text x="20" y="49" class="soft">Every label is trained on, and Hone and the baseline have equally many generated samples. `+
		`Mean of %d seeds, with 95 %% confidence intervals.</text>`, len(first.values("hone", "", first.counts("hone")[0])))
	x := 20.0
	for _, a := range slices.Backward(curveArms) {
		fmt.Fprintf(&b, `<path d="M%.0f 72h20" %s stroke="%s"/><text x="%.0f" y="76">%s</text>`, x, a.style, a.colour, x+27, a.title)
		x += 50 + 6.2*float64(len(a.title))
	}
	for i, task := range tasks {
		fmt.Fprintf(&b, "\n"+`<g transform="translate(%.0f)"><text x="6" y="%.0f" class="panel">%s</text>`, curveMargin+curvePanel*float64(i), curveTop-16, task.title)
		curvesOf(results, task.name).panel(&b)
		b.WriteString("</g>")
	}
	return b.String() + "</svg>\n"
}

// panel draws the axes and curves of one task. The labels' axis is logarithmic, with 0 at the place of 10.
func (c realCurves) panel(b *strings.Builder) {
	counts := c.counts("hone")
	logScale := func(labels int) float64 {
		if labels == 0 {
			labels = 10
		}
		return math.Log(float64(labels))
	}
	x := func(labels int) float64 {
		return curveLeft + (curveRight-curveLeft)*(logScale(labels)-logScale(counts[0]))/max(1, logScale(slices.Max(counts))-logScale(counts[0]))
	}
	// Fit the accuracy axis to the confidence bands, in steps of 5 points.
	low, high := 100.0, 0.0
	for _, labels := range counts {
		for _, a := range curveArms {
			if values := c.values(a.arm, "", labels); len(values) > 0 {
				_, lower, upper := measure.Interval(values)
				if high = max(high, upper); a.arm != "real alone" { // that curve may start far below the others
					low = min(low, lower)
				}
			}
		}
	}
	low, high = max(0, 5*math.Floor(low/5)), min(100, 5*math.Ceil(high/5))
	y := func(accuracy float64) float64 { return curveBottom - (curveBottom-curveTop)*(accuracy-low)/(high-low) }
	for v := low; v <= high; v += 5 {
		fmt.Fprintf(b, `<path d="M%.0f %.1fH%.0f" class="grid"/><text x="%.0f" y="%.1f" text-anchor="end" class="soft">%.0f%%</text>`,
			curveLeft, y(v), curveRight, curveLeft-5, y(v)+4, v)
	}
	for _, labels := range counts {
		fmt.Fprintf(b, `<text x="%.1f" y="%.0f" text-anchor="middle" class="soft">%d</text>`, x(labels), curveBottom+18, labels)
	}
	fmt.Fprintf(b, `<text x="%.0f" y="%.0f" text-anchor="middle" class="soft">real labels</text>`, (curveLeft+curveRight)/2, curveBottom+36)
	fmt.Fprintf(b, `<svg width="%.0f" height="%.0f">`, curveRight+2, curveBottom) // clips the curves to the axes
	// Draw each arm's mean inside its band. The band's lower edge is built backwards, to close the polygon.
	for _, a := range curveArms {
		var line, upperBand, lowerBand string
		for _, labels := range c.counts(a.arm) {
			mean, lower, upper := measure.Interval(c.values(a.arm, "", labels))
			point := func(accuracy float64) string { return fmt.Sprintf("%.1f,%.1f ", x(labels), y(accuracy)) }
			line, upperBand, lowerBand = line+point(mean), upperBand+point(upper), point(lower)+lowerBand
		}
		fmt.Fprintf(b, `<polygon points="%s%s" class="band" fill="%s"/><polyline points="%s" %s stroke="%[3]s"/>`, upperBand, lowerBand, a.colour, line, a.style)
	}
	b.WriteString("</svg>")
}
