package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// The layout of the steering figure, in pixels.
const (
	barTitles = 220.0 // the width of the column with the arms' titles
	barPanel  = 276.0 // the width of a task's panel
	barAxis   = 206.0 // the part of a panel's width that the intervals span
	barTop    = 140.0 // the y of the first row
	barRow    = 28.0  // the height of an arm's row
)

// barArms are the rows of the steering figure. An arm is a way to choose samples; bench/REAL.md describes them.
var barArms = []string{"like", "usefulness", "like-search", "optuna", "filtered", "eye"}

// plotSteering draws each arm's gain over uniform samples as an SVG, with a panel for each task with wide ranges.
func plotSteering(results []realResult) string {
	tasks := slices.DeleteFunc(measuredTasks(results), func(task realTask) bool { return !task.wide() })
	bottom := barTop + barRow*float64(len(barArms))

	var b strings.Builder
	beginFigure(&b, "What steering alone gains on real test data, from wide ranges", barTitles+3*barPanel, bottom+66)
	writeText(&b, 20, 49, "soft", "Points over uniform samples. Every arm trains the same small model on equally many "+
		"samples. "+seedsSentence(results))
	for row, arm := range barArms {
		writeText(&b, 20, barTop+barRow*float64(row)+18, "", strings.ReplaceAll(realArmNamed(arm).title, "`", ""))
	}

	for i, task := range tasks {
		fmt.Fprintf(&b, "\n"+`<g transform="translate(%.0f)">`, barTitles+barPanel*float64(i))
		curvesOf(results, task.name).bars(&b, task)
		b.WriteString("</g>")
	}

	writeText(&b, 20, bottom+30, "soft", "Blue: Hone with default settings. Steering sees unlabelled real images. "+
		"3× generated: two thirds of the samples only serve to search or filter.")
	writeText(&b, 20, bottom+48, "soft", "By eye: a language model narrowed the ranges once, from a contact sheet. "+
		"Each panel has its own scale.")
	return b.String() + "</svg>\n"
}

// bars draws the gains of one task with its fewest labels.
func (c realCurves) bars(b *strings.Builder, task realTask) {
	labels := task.labels["uniform"][0]
	writeText(b, 0, barTop-50, "panel", task.title)
	writeText(b, 0, barTop-32, "soft", task.conditions)
	uniform := c.accuracies("uniform", labels)
	if len(uniform) == 0 {
		return
	}
	writeText(b, 0, barTop-15, "soft", fmt.Sprintf("uniform samples: %.1f %%", stat.Mean(uniform, nil)))

	// The axis spans all confidence intervals, and at least the gains from 0 to 1 point.
	low := 0.0
	high := 1.0
	for _, arm := range barArms {
		if gains := c.gains(arm, "uniform", labels); len(gains) > 0 {
			_, lower, upper := measure.Interval(gains)
			low = min(low, lower)
			high = max(high, upper)
		}
	}
	x := func(gain float64) float64 { return barAxis * (gain - low) / (high - low) }
	fmt.Fprintf(b, `<path d="M%.1f %.0fv%.0f" stroke="var(--soft)"/>`, x(0), barTop, barRow*float64(len(barArms)))

	for row, arm := range barArms {
		y := barTop + barRow*(float64(row)+0.5)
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
