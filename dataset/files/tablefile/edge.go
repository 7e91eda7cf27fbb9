package tablefile

import (
	"math"
	"strconv"
)

// Bin edges are rounded as far as their tolerance allows, for readability and to avoid false precision.

// roundest calls try with step sizes of 1, 2 and 5 times a power of ten, in descending order. It returns the first
// number that try accepts, or else fallback.
func roundest(scale, fallback float64, try func(step float64) (rounded float64, ok bool)) float64 {
	exponent := int(math.Floor(math.Log10(scale))) + 1
	for e := exponent; e > exponent-18; e-- {
		for _, m := range []float64{5, 2, 1} {
			if rounded, ok := try(decimal(m, e)); ok {
				return rounded
			}
		}
	}
	return fallback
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

// roundNear returns the roundest number within tolerance of x.
func roundNear(x, tolerance float64) float64 {
	if !(tolerance > 0) || math.IsInf(tolerance, 0) || x == 0 {
		return x
	}
	return roundest(max(math.Abs(x), tolerance), x, func(step float64) (float64, bool) {
		r := multiple(math.Round(x/step), step)
		return r, math.Abs(r-x) <= tolerance
	})
}

// roundDown returns the roundest number in [x-tolerance, x].
func roundDown(x, tolerance float64) float64 {
	if !(tolerance > 0) {
		return x
	}
	return roundest(max(math.Abs(x), tolerance), x, func(step float64) (float64, bool) {
		r := multiple(math.Floor(x/step), step)
		return r, r <= x && x-r <= tolerance
	})
}

// roundAbove returns the roundest number in (x, x+tolerance], or else the next float above x.
func roundAbove(x, tolerance float64) float64 {
	next := math.Nextafter(x, math.Inf(1))
	if !(tolerance > 0) {
		return next
	}
	return roundest(max(math.Abs(x), tolerance), next, func(step float64) (float64, bool) {
		r := multiple(math.Floor(x/step)+1, step)
		return r, r > x && r-x <= tolerance
	})
}

// roundBetween is the roundest number above low and not above high.
func roundBetween(low, high float64) float64 {
	return roundest(max(math.Abs(low), math.Abs(high)), high, func(step float64) (float64, bool) {
		r := multiple(math.Floor(high/step), step)
		return r, r > low && r <= high
	})
}

// double formats a number as an SQL DOUBLE literal.
func double(v float64) string { return strconv.FormatFloat(v, 'e', -1, 64) }
