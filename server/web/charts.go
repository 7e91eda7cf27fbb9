package web

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	"hone/api"
)

// throughput is a chart of stacked bars. In its coordinates, a step is 10 wide and the top is 1,000 high.
type throughput struct {
	By    string // what the series are split by
	Width int
	// Top is the rate at the top of the chart, and Mean the rate of all committed samples; both are per second.
	Top, Mean float64
	Span      time.Duration
	End       time.Time
	Series    []series
	api.Age
}

// series is one colour of the chart.
type series struct {
	Name, Class, Path string
	Mean              float64
}

const (
	// minBars is how many bars fill the chart, so that the first few are not wide.
	minBars = 40
	// seriesColours is the number of colours. Later series are grey.
	seriesColours = 8
)

// newThroughput lays out the chart. rates has a count of samples for each series and each step of time.
func newThroughput(rates *api.Rates) throughput {
	steps := len(rates.Rejected)
	bars := max(steps, minBars)
	step := time.Duration(rates.Step) * time.Second
	start, _ := time.Parse(time.RFC3339, rates.Start) // without samples there is no chart
	chart := throughput{
		By:    rates.By,
		Width: 10 * bars,
		Span:  time.Duration(bars) * step,
		End:   start.Add(time.Duration(steps) * step),
	}
	if steps == 0 {
		return chart
	}

	// Scale the chart to the highest stack. The rejected samples are the last series.
	all := append(slices.Clone(rates.Series), api.RateSeries{Level: "rejected", Samples: rates.Rejected})
	totals := make([]int64, steps)
	for _, s := range all {
		for i, n := range s.Samples {
			totals[i] += n
		}
	}

	chart.Top = roundUp(float64(slices.Max(totals)) / step.Seconds())

	// Draw each series as one path of vertical strokes, with the newest at the right edge. totals is now the height
	// that the earlier series have reached in each step.
	clear(totals)
	y := func(n int64) int { return 1000 - int(math.Round(1000*float64(n)/step.Seconds()/chart.Top)) }
	for seriesIndex, s := range all {
		var path strings.Builder
		plotted := series{Name: s.Level, Class: fmt.Sprintf("series%d", min(seriesIndex, seriesColours))}
		for i, n := range s.Samples {
			if n > 0 {
				centre := 10*(bars-steps+i) + 5
				fmt.Fprintf(&path, "M%d %dV%d", centre, y(totals[i]), y(totals[i]+n))
			}
			totals[i] += n
			plotted.Mean += float64(n) / step.Seconds() / float64(steps)
		}

		plotted.Path = path.String()
		if seriesIndex == len(rates.Series) {
			plotted.Class = "rejected"
		} else {
			chart.Mean += plotted.Mean
		}
		chart.Series = append(chart.Series, plotted)
	}

	return chart
}

// roundUp returns the smallest round number that is at least x. Half of that number is round too.
func roundUp(x float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(x)))
	for _, digits := range []float64{1, 1.2, 1.6, 2, 3, 4, 5, 6, 8} {
		if digits*unit >= x {
			return digits * unit
		}
	}
	return 10 * unit
}

// shiftSVG draws a share as a bar, with a mark at the share that it is compared with. Show both numbers next to it.
func shiftSVG(from, to float64) template.HTML {
	return template.HTML(
		fmt.Sprintf(`<svg class="shift" aria-hidden="true"><rect width="100%%"/><rect width="%.1f%%"/><line x1="%.1f%%" x2="%.1[2]f%%" y2="100%%"/></svg>`,
			100*to, 100*from))
}
