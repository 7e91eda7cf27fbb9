package report

import (
	"cmp"
	"math"
	"slices"

	"hone/api"
	"hone/internal/lists"
)

// gainChart has the positions of gains on an axis, from 0 to 1. Low and High are the ends of the interval, if any.
type gainChart struct {
	Zero, Mean, Low, High float64
	Seeds                 []float64
	Ticks                 []chartTick
}

// Chart places the seeds' gains and the interval.
func (e *Experiment) Chart() gainChart {
	gains := lists.Map(e.Runs, func(run api.PairedRun) float64 { return run.Gain })
	interval := [2]float64{e.Gain, e.Gain}
	if e.HasInterval {
		interval = e.Interval
	}

	// The axis leaves room on both sides of 0, for its labels.
	const margin = 0.35
	all := append([]float64{0, interval[0], interval[1]}, gains...)
	span := cmp.Or(slices.Max(all)-slices.Min(all), 0.1)
	low := min(slices.Min(all)-span/8, -margin*span)
	high := max(slices.Max(all)+span/8, margin*span)
	at := func(gain float64) float64 { return (gain - low) / (high - low) }
	chart := gainChart{
		Zero:  at(0),
		Mean:  at(e.Gain),
		Low:   at(interval[0]),
		High:  at(interval[1]),
		Seeds: lists.Map(gains, at),
	}

	step := tickStep(high - low)
	format := e.Format()
	format.decimals = decimalsFor(format.inUnits(step), 1)
	for i := math.Ceil(low / step); i*step <= high; i++ {
		tick := chartTick{At: at(i * step), Text: format.Gain(i * step)}
		if i == 0 {
			tick.Text = "0"
		}
		chart.Ticks = append(chart.Ticks, tick)
	}
	return chart
}
