//go:build duckdb_arrow && cgo

package tablefile

import (
	"math"
	"strconv"
)

// Bin edges are rounded as far as their tolerance allows, for readability and to avoid false precision.

// steps calls try with step sizes of 1, 2 and 5 times a power of ten, in descending order, until it returns true.
func steps(scale float64, try func(step float64) bool) {
	exponent := int(math.Floor(math.Log10(scale))) + 1
	for e := exponent; e > exponent-18; e-- {
		for _, m := range []float64{5, 2, 1} {
			if try(decimal(m, e)) {
				return
			}
		}
	}
}

// decimal returns m·10^e, parsed from decimal notation to avoid the rounding error of a multiplication.
func decimal(m float64, e int) float64 {
	x, _ := strconv.ParseFloat(strconv.FormatFloat(m, 'f', 0, 64)+"e"+strconv.Itoa(e), 64)
	return x
}

// multiple returns n·step, rounded to 12 significant digits.
func multiple(n, step float64) float64 {
	x, _ := strconv.ParseFloat(strconv.FormatFloat(n*step, 'g', 12, 64), 64)
	return x + 0 // not -0
}

// roundNear returns the roundest number at most within from x.
func roundNear(x, within float64) float64 {
	if !(within > 0) || math.IsInf(within, 0) || x == 0 {
		return x
	}
	out := x
	steps(max(math.Abs(x), within), func(step float64) bool {
		r := multiple(math.Round(x/step), step)
		if math.Abs(r-x) > within {
			return false
		}
		out = r
		return true
	})
	return out
}

// roundDown returns the roundest number in [x-within, x].
func roundDown(x, within float64) float64 {
	out := x
	if within > 0 {
		steps(max(math.Abs(x), within), func(step float64) bool {
			r := multiple(math.Floor(x/step), step)
			if r > x || x-r > within {
				return false
			}
			out = r
			return true
		})
	}
	return out
}

// roundAbove returns the roundest number in (x, x+within], or else the next float above x.
func roundAbove(x, within float64) float64 {
	out := math.Nextafter(x, math.Inf(1))
	if within > 0 {
		steps(max(math.Abs(x), within), func(step float64) bool {
			r := multiple(math.Floor(x/step)+1, step)
			if r <= x || r-x > within {
				return false
			}
			out = r
			return true
		})
	}
	return out
}

// roundBetween is the roundest number above low and not above high.
func roundBetween(low, high float64) float64 {
	out := high
	steps(max(math.Abs(low), math.Abs(high)), func(step float64) bool {
		r := multiple(math.Floor(high/step), step)
		if r <= low || r > high {
			return false
		}
		out = r
		return true
	})
	return out
}

// double formats a number as an SQL DOUBLE literal.
func double(v float64) string { return strconv.FormatFloat(v, 'e', -1, 64) }

// number formats an edge for display.
func number(v float64) string {
	if size := math.Abs(v); size != 0 && (size < 1e-6 || size >= 1e15) {
		return strconv.FormatFloat(v, 'g', -1, 64)
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}
