package report

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"hone/analytics/verdicts"
	"hone/loop"
	"hone/loop/space"
)

// precision formats the values of one metric, and their differences, with the same number of decimals.
type precision struct {
	// IsShare is set if values are written in per cent, and differences in points.
	IsShare  bool
	decimals int
}

// precisionOf gives the largest of a metric's values four significant digits, or a share one decimal.
func precisionOf(metric string, values ...float64) precision {
	if strings.HasSuffix(verdicts.FormatValue(metric, 0), "%") {
		return precision{IsShare: true, decimals: 1}
	}

	largest := 0.0
	for _, value := range values {
		largest = max(largest, math.Abs(value))
	}
	return precision{decimals: decimalsFor(largest, 4)}
}

// decimalsFor returns the decimals with which a magnitude has a number of significant digits.
func decimalsFor(magnitude float64, digits int) int {
	const tolerance = 1e-9 // for the logarithms of powers of ten
	return max(0, digits-1-int(math.Floor(math.Log10(cmp.Or(magnitude, 1))+tolerance)))
}

// inUnits converts a share to per cent.
func (p precision) inUnits(x float64) float64 {
	if p.IsShare {
		return 100 * x
	}
	return x
}

// Value formats a value of the metric.
func (p precision) Value(x float64) string {
	text := strings.TrimPrefix(p.Gain(x), "+")
	if p.IsShare {
		return text + " %"
	}
	return text
}

// Gain formats a difference of two values.
func (p precision) Gain(x float64) string {
	text := fmt.Sprintf("%+.*f", p.decimals, p.inUnits(x))
	if strings.Trim(text, "-0.") == "" {
		return "+" + text[1:]
	}
	return text
}

// factorValue formats a level, or a number times a scale. All numbers of a factor have the same decimals.
func factorValue(factor *loop.Factor, value any, scale float64) string {
	number, isNumber := value.(float64)
	if !isNumber || factor.Kind != space.Numeric {
		return fmt.Sprint(value)
	}
	if factor.Integer {
		return precision{}.Value(scale * number)
	}

	// On a logarithmic scale, the first bin is far narrower than the others.
	narrowest := math.Inf(1)
	for _, bin := range factor.Levels {
		narrowest = min(narrowest, bin.High-bin.Low)
	}
	return precision{decimals: decimalsFor(scale*narrowest, 2)}.Value(scale * number)
}
