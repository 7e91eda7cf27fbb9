package decision

import (
	"context"
	"fmt"
	"math"
	"os"
	"strings"

	"hone/bench/measure"
	"hone/loop/decide"
)

// plot draws worst-slice accuracy against training samples as an SVG with dark-mode support: a panel per world and a
// line per strategy.
func (o *options) plot(to string) error {
	campaigns, err := o.campaigns(context.Background(), o.samplesSettings()) // all stored by now
	if err != nil {
		return err
	}

	p := &plot{width: 560*len(o.worlds) + 20, height: 470}
	fmt.Fprintf(&p.b,
		`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img" aria-label="Accuracy of the worst slice over training samples">`,
		p.width, p.height, p.width, p.height)
	p.b.WriteString(measure.PlotStyle)
	fmt.Fprintf(&p.b, `<rect width="%d" height="%d" class="paper"/>`, p.width, p.height)
	fmt.Fprintf(&p.b, `<text x="24" y="32" class="title">Accuracy of the worst slice over training samples</text>`)

	if o.seeds > 1 {
		fmt.Fprintf(&p.b,
			`<text x="24" y="51" class="soft">mean of %d seeds; bands and whiskers are 95 %% intervals; uniform goes on until it is at %.2f</text>`,
			o.seeds, targetAccuracy)
	}

	p.legend(o.comparedStrategies())
	for i, world := range o.worlds {
		p.panel(float64(24+560*i), world, campaigns, o.comparedStrategies())
	}
	p.b.WriteString("</svg>\n")
	return os.WriteFile(to, []byte(p.b.String()), 0o644)
}

type plot struct {
	b             strings.Builder
	width, height int
}

// The plot area of a panel.
const (
	plotTop    = 118.0
	plotBottom = 424.0
	plotLeft   = 34.0
	plotRight  = 524.0
)

// The ends of the logarithmic axis of samples.
const (
	plotMinSamples = 1500.0
	plotMaxSamples = 72000.0
)

func plotX(samples float64) float64 {
	clamped := min(max(samples, plotMinSamples), plotMaxSamples)
	part := math.Log(clamped/plotMinSamples) / math.Log(plotMaxSamples/plotMinSamples)
	return plotLeft + (plotRight-plotLeft)*part
}

func plotY(accuracy float64) float64 {
	return plotBottom - (plotBottom-plotTop)*min(max(accuracy, 0), 1)
}

// prominent reports whether a strategy is drawn with a thick line and a confidence band.
func prominent(strategy string) bool {
	return strategy == decide.StrategyHone || strategy == decide.StrategyUniform
}

// strategyColour returns the CSS variable for a strategy's colour, with gray as the fallback.
func strategyColour(strategy string) string { return fmt.Sprintf("var(--%s, var(--soft))", strategy) }

func (p *plot) legend(strategies []string) {
	x := 24.0
	y := 72
	for _, s := range strategies {
		entryWidth := 27 + 6.6*float64(len(s)) + 20 // the stroke, the text at 6.6 pixels a character, and a gap
		if x+entryWidth > float64(p.width) {
			x = 24
			y += 18
		}

		class := "line"
		if prominent(s) {
			class = "line strong"
		}
		fmt.Fprintf(&p.b, `<path d="M%.0f %dh20" class="%s" stroke="%s"/><text x="%.0f" y="%d">%s</text>`,
			x, y, class, strategyColour(s), x+27, y+4, s)
		x += entryWidth
	}
}

// panel draws the axes and lines of one world, with its left edge at x = left.
func (p *plot) panel(left float64, world string, campaigns []*campaignResult, strategies []string) {
	fmt.Fprintf(&p.b, `<g transform="translate(%.0f)"><text x="%.0f" y="%.0f" class="panel">%s</text>`,
		left, plotLeft, plotTop-12, world)
	for _, v := range []float64{0, .2, .4, .6, .8, 1} {
		fmt.Fprintf(&p.b,
			`<path d="M%.1f %.1fH%.1f" class="grid"/><text x="%.1f" y="%.1f" text-anchor="end" class="soft">%.0f%%</text>`,
			plotLeft, plotY(v), plotRight, plotLeft-6, plotY(v)+4, 100*v)
	}

	for n := plotMinSamples; n <= plotMaxSamples; n *= 2 {
		fmt.Fprintf(&p.b,
			`<path d="M%.1f %.1fv4" class="grid"/><text x="%.1f" y="%.1f" text-anchor="middle" class="soft">%gk</text>`,
			plotX(n), plotBottom, plotX(n), plotBottom+18, n/1000)
	}

	fmt.Fprintf(&p.b, `<text x="%.1f" y="%.1f" text-anchor="end" class="soft">training samples</text>`,
		plotRight, plotBottom+38)
	fmt.Fprintf(&p.b,
		`<path d="M%.1f %.1fH%.1f" class="mark"/><text x="%.1f" y="%.1f" text-anchor="end" class="soft">%.2f</text>`,
		plotLeft, plotY(targetAccuracy), plotRight, plotRight, plotY(targetAccuracy)-5, targetAccuracy)

	const null = false // only the worlds with planted slices are drawn

	// The main strategies are drawn last, on top.
	for i := len(strategies) - 1; i >= 0; i-- {
		if !prominent(strategies[i]) {
			p.line(campaignsOf(campaigns, world, null, strategies[i]), strategies[i])
		}
	}

	for _, s := range strategies {
		if prominent(s) {
			p.line(campaignsOf(campaigns, world, null, s), s)
		}
	}
	p.b.WriteString("</g>")
}

// line draws the mean of one strategy's campaigns. A campaign that stopped early, at targetAccuracy, keeps its last
// value.
func (p *plot) line(campaigns []*campaignResult, strategy string) {
	rounds := 0
	for _, c := range campaigns {
		rounds = max(rounds, len(c.Points))
	}

	var path, upperBand, lowerBand strings.Builder
	var x, lower, upper float64 // after the loop, those of the last round, where the whisker is drawn
	for round := range rounds {
		worst := mapCampaigns(campaigns, func(c *campaignResult) float64 {
			return c.Points[min(round, len(c.Points)-1)].worst()
		})
		for _, c := range campaigns {
			if round < len(c.Points) { // take the number of samples from a campaign that ran this round
				x = plotX(float64(c.Points[round].Samples))
			}
		}

		var meanWorst float64
		meanWorst, lower, upper = measure.Interval(worst)
		if math.IsNaN(lower) { // a single seed has no interval
			lower = meanWorst
			upper = meanWorst
		}

		pathCommand := "L"
		if round == 0 {
			pathCommand = "M"
		}
		fmt.Fprintf(&path, "%s%.1f %.1f", pathCommand, x, plotY(meanWorst))

		// The band's lower edge is built backwards, to close the polygon.
		fmt.Fprintf(&upperBand, "%.1f,%.1f ", x, plotY(upper))
		back := lowerBand.String()
		lowerBand.Reset()
		fmt.Fprintf(&lowerBand, "%.1f,%.1f %s", x, plotY(lower), back)
	}

	class := "line"
	if prominent(strategy) {
		class = "line strong"
		fmt.Fprintf(&p.b, `<polygon points="%s%s" class="band" fill="%s"/>`,
			upperBand.String(), lowerBand.String(), strategyColour(strategy))
	} else if upper > lower {
		fmt.Fprintf(&p.b, `<path d="M%.1f %.1fV%.1f" class="line" stroke="%s" opacity=".6"/>`,
			x, plotY(lower), plotY(upper), strategyColour(strategy))
	}

	fmt.Fprintf(&p.b, `<path d="%s" class="%s" stroke="%s"><title>%s</title></path>`,
		path.String(), class, strategyColour(strategy), strategy)
}
