package describe

import (
	"fmt"

	"hone/internal/humanize"
	"hone/loop/evidence"
)

// Interval formats a rate and its bounds as percentages, or returns "" if there is no estimate.
func Interval(rate *evidence.Interval) string {
	if rate == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s to %s)",
		humanize.Percent(rate.Expected), humanize.Percent(rate.Lower), humanize.Percent(rate.Upper))
}

// Difference formats a difference of two shares, or returns "" if it rounds to zero.
func Difference(x float64) string {
	if text := fmt.Sprintf("%+.1f points", 100*x); text != "+0.0 points" && text != "-0.0 points" {
		return text
	}
	return ""
}
