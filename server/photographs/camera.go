package photographs

import (
	"fmt"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A tilt moves the camera's factors only within their ranges. Photographs that lie outside a range make the tilted
// values pile up at its end.

// piledCameraEnds names the ends of the camera's ranges at which a round's values pile up, and which could be extended.
func piledCameraEnds(s *loop.Space, round *loop.Round) (ends []string) {
	if !space.HasCamera(s) {
		return nil
	}

	for _, r := range loop.NarrowRanges(s, round) {
		factor := &s.Factors[s.Factor(r.Factor)]
		if factor.Camera == "" {
			continue
		}

		low, high := space.Extent(factor)
		if r.Low < low {
			ends = append(ends, fmt.Sprintf("%s below %g", r.Factor, low))
		} else {
			ends = append(ends, fmt.Sprintf("%s above %g", r.Factor, high))
		}
	}
	return ends
}

// cameraAdvice returns the predicate of a sentence about a campaign whose photographs have left the camera's ranges,
// and the command that repairs that.
func cameraAdvice(c *loop.Campaign, s *loop.Space, dataset string, ends []string) (summary, command string) {
	const maxNamed = 4
	summary = "follows photographs that have left the camera's ranges: they call for " +
		humanize.List(humanize.Abbreviate(ends, maxNamed))

	// Only a camera that hone make has fitted can be fitted again.
	base := space.CameraBase(s)
	if base == "" {
		return summary + ". Widen the ranges in the space's file, and store it", "hone space put FILE"
	}

	words := []string{"--space", base, "--generator", c.Generator, "--like", dataset, "--camera", "-n", "200"}
	if c.QuotaBy != "" {
		words = append(words, "--quota-by", c.QuotaBy)
	}
	summary += ". Fit the camera again, with any --camera-set of the first fit, and the campaign adopts it"
	return summary, "hone make " + strings.Join(lists.Map(words, humanize.ShellQuote), " ")
}
