package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
)

// budgetChart is a stacked bar chart of each round's samples by slice.
type budgetChart struct {
	Width, Height int
	Bottom, Left  float64 // the edges of the plot area, in SVG coordinates: y grows downwards
	Bars          []roundLabel
	Segments      []budgetSegment
	Legend        []budgetLegend
	YTicks        []chartTick
	Label         string
}

// roundLabel is a round's label on the x axis. X is the bar's centre, and Text is empty if there is no room for it.
type roundLabel struct {
	X    float64
	Text string
}

// budgetSegment is the rectangle of one slice in one round. Class is a CSS class, and Title the tooltip.
type budgetSegment struct {
	X, Y, Width, Height float64
	Class, Title        string
}

// budgetLegend is a row of the legend: a slice's totals over all rounds.
type budgetLegend struct {
	Class, Name string
	Samples     int64
	Share       float64
	Rounds      string
	// Sentence is the explanation from the first round that boosted the slice, and First is that round.
	Sentence string
	First    int
}

// budgetColours is the number of slices that get their own colour, and legendRows the number that get their own legend
// row.
const (
	budgetColours = 8
	legendRows    = 13
)

// isBase reports whether the row is that of the base, which has no boost to explain.
func (l *budgetLegend) isBase() bool { return l.Sentence == "" }

// newLegend totals the samples of each slice over all rounds. It returns the rows, and each slice's CSS class.
func newLegend(rounds []RoundBudget) (legend []budgetLegend, class map[string]string) {
	legendIndex := map[string]int{}
	roundsBySlice := map[string][]int{}
	var total int64
	for _, r := range rounds {
		total += r.Samples
		for _, p := range r.Parts {
			i, ok := legendIndex[p.Name]
			if !ok {
				i = len(legend)
				legendIndex[p.Name] = i
				legend = append(legend, budgetLegend{Name: p.Name, Sentence: p.Sentence, First: r.Round})
			}
			legend[i].Samples += p.Samples
			roundsBySlice[p.Name] = append(roundsBySlice[p.Name], r.Round)
		}
	}

	// Assign the CSS classes: base, then c0, c1, ... for the largest slices, and more for the rest.
	sortLegend(legend)
	class = map[string]string{}
	coloured := 0
	for i := range legend {
		entry := &legend[i]
		entry.Share = float64(entry.Samples) / float64(max(1, total))
		entry.Rounds = formatRanges(roundsBySlice[entry.Name])

		switch {
		case entry.isBase():
			entry.Class = "base"
		case coloured < budgetColours:
			entry.Class = "c" + strconv.Itoa(coloured)
			coloured++
		default:
			entry.Class = "more"
		}
		class[entry.Name] = entry.Class
	}

	// Fold the tail of a long legend into one row.
	if len(legend) > legendRows {
		rest := budgetLegend{Class: "more", Name: fmt.Sprintf("%d more slices", len(legend)-legendRows)}
		for _, l := range legend[legendRows:] {
			rest.Samples += l.Samples
			rest.Share += l.Share
		}
		legend = append(legend[:legendRows:legendRows], rest)
	}

	return legend, class
}

// newBudgetChart stacks each round's base (the samples drawn from the whole space) and its boosted slices (those that
// got extra samples), and colours the largest boosts.
func newBudgetChart(rounds []RoundBudget) budgetChart {
	legend, class := newLegend(rounds)
	chart := budgetChart{Width: 900, Height: 240, Left: 50, Bottom: 216, Legend: legend}
	plotHeight := chart.Bottom - 10 // leaves a margin at the top
	for _, v := range []float64{0, .5, 1} {
		chart.YTicks = append(chart.YTicks, chartTick{
			chart.Bottom - v*plotHeight,
			strconv.Itoa(int(100*v)) + "%",
		})
	}

	// Lay out one bar per round, in pixels. A bar fills most of its step, and at most 16 bars have a label.
	const rightMargin, maxBarWidth = 8, 56
	step := (float64(chart.Width) - chart.Left - rightMargin) / float64(max(1, len(rounds)))
	width := min(step*.8, maxBarWidth)
	for i, r := range rounds {
		x := chart.Left + step*(float64(i)+.5) - width/2
		y := chart.Bottom
		labelEvery := 1 + len(rounds)/16
		bar := roundLabel{X: x + width/2}
		if i%labelEvery == 0 {
			bar.Text = strconv.Itoa(r.Round)
		}

		chart.Bars = append(chart.Bars, bar)

		// Stack from the bottom: the base, the slices with their own colour, and then the rest.
		for _, classPrefix := range []string{"base", "c", "more"} {
			for _, p := range r.Parts {
				partClass := class[p.Name]
				if !strings.HasPrefix(partClass, classPrefix) {
					continue
				}

				height := plotHeight * float64(p.Samples) / float64(max(1, r.Samples))
				y -= height
				chart.Segments = append(chart.Segments, budgetSegment{
					X:      x,
					Y:      y,
					Width:  width,
					Height: height,
					Class:  partClass,
					Title: fmt.Sprintf("round %d: %s, %s samples (%s)", r.Round, p.Name,
						humanize.Thousands(p.Samples), humanize.Percent(float64(p.Samples)/float64(max(1, r.Samples)))),
				})
			}
		}
	}

	chart.Label = fmt.Sprintf("The training samples of %d rounds by component; the table below has the same data.",
		len(rounds))
	return chart
}

// sortLegend puts the base first, then the slices by descending sample count.
func sortLegend(legend []budgetLegend) {
	slices.SortStableFunc(legend, func(a, b budgetLegend) int {
		if a.isBase() != b.isBase() {
			if a.isBase() {
				return -1
			}
			return 1
		}
		return cmp.Compare(b.Samples, a.Samples)
	})
}

// formatRanges abbreviates the numbers 1, 2, 3 and 5 to "1–3, 5".
func formatRanges(numbers []int) string {
	var out []string
	for i, n := range numbers {
		if i == 0 || n != numbers[i-1]+1 {
			out = append(out, strconv.Itoa(n))
		} else if i+1 == len(numbers) || numbers[i+1] != n+1 {
			out[len(out)-1] += "–" + strconv.Itoa(n)
		}
	}
	return humanize.List(out)
}
