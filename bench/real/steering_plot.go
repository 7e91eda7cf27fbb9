package real

import (
	"fmt"
	"math"
	"strings"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// The layout of the steering figure, in pixels.
const (
	barTitles  = 220.0 // the width of the column with the arms' titles
	barPanel   = 164.0 // the width of a task's panel
	barAxis    = 108.0 // the part of a panel's width that the intervals span
	barTop     = 66.0  // the y of the first row of panels
	barHeading = 52.0  // the height of a panel's heading
	barRow     = 24.0  // the height of an arm's row
)

// barGroups are the figure's rows of panels. An arm is a way to get samples; bench/REAL.md describes them.
var barGroups = []struct {
	kind  realKind
	title string
	arms  []string
}{
	{kind: cleanGenerator, title: "From a clean generator", arms: cleanArms[1:]},
	{kind: wideRanges, title: "From wide ranges", arms: wideArms[1:]},
}

// plotSteering draws each arm's gain over uniform samples as an SVG, with a panel for each steering task.
func plotSteering(results []realResult) string {
	var panels strings.Builder
	top := barTop
	for _, group := range barGroups {
		tasks := measuredTasks(results, group.kind)
		if len(tasks) == 0 {
			continue
		}

		top += barHeading
		writeText(&panels, 20, top-26, "panel", group.title)
		for row, arm := range group.arms {
			title := strings.ReplaceAll(realArmNamed(arm).title, "`", "")
			writeText(&panels, 20, top+barRow*float64(row)+16, "", title)
		}
		for i, task := range tasks {
			fmt.Fprintf(&panels, "\n"+`<g transform="translate(%.0f %.0f)">`, barTitles+barPanel*float64(i), top)
			curvesOf(results, task.name).bars(&panels, task, group.arms)
			panels.WriteString("</g>")
		}
		top += barRow*float64(len(group.arms)) + 12
	}

	var b strings.Builder
	beginFigure(&b, "What unlabelled photographs gain on real test data", barTitles+5*barPanel, top+52)
	steered := resultsOf(results, measuredTasks(results, cleanGenerator, wideRanges))
	writeText(&b, 20, 49, "soft", "Points over uniform samples, with equally many samples and training steps. "+
		seedsSentence(steered))
	b.WriteString(panels.String())
	writeText(&b, 20, top+16, "soft", "Blue: Hone. Pretrained: a fine-tuned backbone with augmentation, AdaBN and "+
		"self-training in every arm. Blood cells: four labelled images.")
	writeText(&b, 20, top+34, "soft", "By eye: a language model chose the ranges once, from a contact sheet. "+
		"Each panel has its own scale.")
	return b.String() + "</svg>\n"
}

// bars draws the gains of one task. The first row begins at y = 0.
func (c realCurves) bars(b *strings.Builder, task realTask, arms []string) {
	labels := task.fewestLabels()
	writeText(b, 0, -26, "", task.title)
	uniform := c.accuracies("uniform", labels)
	if len(uniform) == 0 {
		return
	}
	writeText(b, 0, -9, "soft", fmt.Sprintf("uniform: %.1f %%", stat.Mean(uniform, nil)))

	// The axis spans all confidence intervals, and at least the gains from 0 to 1 point.
	low := 0.0
	high := 1.0
	for _, arm := range arms {
		if gains := c.gains(arm, "uniform", labels); len(gains) > 0 {
			_, lower, upper := measure.Interval(gains)
			low = min(low, lower)
			high = max(high, upper)
		}
	}
	x := func(gain float64) float64 { return barAxis * (gain - low) / (high - low) }
	fmt.Fprintf(b, `<path d="M%.1f 0v%.0f" stroke="var(--soft)"/>`, x(0), barRow*float64(len(arms)))

	for row, arm := range arms {
		y := barRow * (float64(row) + 0.5)
		gains := c.gains(arm, "uniform", labels)
		if len(gains) == 0 {
			writeText(b, x(0)+6, y+4, "soft", "not run")
			continue
		}

		fill := `fill="var(--uniform)" opacity=".35"`
		if realArmNamed(arm).tilted { // Hone steers this arm
			fill = `fill="var(--hone)" opacity=".8"`
		}
		// Draw a bar from 0 to the mean, a whisker for the interval, and the mean as text.
		mean, lower, upper := measure.Interval(gains)
		width := math.Abs(x(mean) - x(0))
		fmt.Fprintf(b, `<rect x="%.1f" y="%.0f" width="%.1f" height="18" %s/>`, x(min(0, mean)), y-9, width, fill)
		fmt.Fprintf(b, `<path d="M%.1f %.0fv8m0 -4H%.1fm0 -4v8" stroke="var(--ink)"/>`, x(lower), y-4, x(upper))
		writeText(b, x(max(0, upper))+6, y+4, "", fmt.Sprintf("%+.1f", mean))
	}
}
