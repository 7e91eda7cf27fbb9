package camerafit

import (
	"math"

	"hone/internal/lists"
)

// This file fits the appearance of large images. Their statistics mostly describe the scene: carpet looks like noise,
// and wood like warm light. So an effect needs traces in three quarters of the photographs, and by a wide margin. That
// also keeps the choice of renders from deciding whether there is a camera.

// minLargeSide is the shorter side from which an image is large.
const minLargeSide = 128

// The smallest differences from the renders that count.
const (
	minNoise = 0.008
	minBlur  = 1.0 // pixels
	// These are logarithms of gains.
	minExposure = 0.25
	minCast     = 0.06
	// maxSaturation is the share of the renders' chroma below which the photographs are nearly grey.
	maxSaturation = 0.25
)

// sensor holds the traces of both sets of images.
type sensor struct{ renders, photographs []traces }

// ranges returns the range of each parameter for which the photographs have evidence.
func (s *sensor) ranges() map[string]interval {
	found := map[string]interval{}

	// Texture and soft shapes can only add to these two, so the upper quarter is not trusted.
	noises := s.added(func(t traces) float64 { return t.noise })
	if quantile(noises, 0.25) > minNoise {
		found["noise"] = interval{quantile(noises, 0.1), quantile(noises, 0.75)}
	}
	blurs := s.added(func(t traces) float64 { return t.edgeWidth })
	if quantile(blurs, 0.25) > minBlur {
		found["blur"] = interval{quantile(blurs, 0.1), quantile(blurs, 0.75)}
	}

	if gains, isClear := s.gains(colour.exposure, minExposure); isClear {
		found["exposure"] = interval{math.Exp(gains.low), math.Exp(gains.high)}
	}

	rendered := s.typical(func(t traces) float64 { return t.chroma })
	saturations := lists.Map(s.photographs, func(t traces) float64 { return t.chroma / rendered })
	if quantile(saturations, 0.75) < maxSaturation { // that also removes any cast of the renders
		found["saturation"] = interval{quantile(saturations, 0.1), quantile(saturations, 0.75)}
		return found
	}

	for name, measure := range map[string]func(colour) float64{"warmth": colour.warmth, "tint": colour.tint} {
		if gains, isClear := s.gains(measure, minCast); isClear {
			found[name] = interval{castOf(gains.low), castOf(gains.high)}
		}
	}
	return found
}

// castOf returns the warmth or tint whose gain has a logarithm.
func castOf(log float64) float64 { return math.Copysign(math.Expm1(math.Abs(log)), log) }

// typical returns the renders' median, or 0 if that is unknown.
func (s *sensor) typical(measure func(traces) float64) float64 {
	if median := quantile(lists.Map(s.renders, measure), 0.5); !math.IsNaN(median) {
		return median
	}
	return 0
}

// added returns, for each photograph, the standard deviation that it has in addition to that of a typical render.
func (s *sensor) added(measure func(traces) float64) []float64 {
	rendered := s.typical(measure)
	return lists.Map(s.photographs, func(t traces) float64 {
		return math.Sqrt(max(0, measure(t)*measure(t)-rendered*rendered))
	})
}

// gains returns the range of the photographs' log gains over a typical render, and whether most exceed a margin in the
// same direction. A gain changes the highlights and the average alike, so only their common change counts.
func (s *sensor) gains(measure func(colour) float64, margin float64) (_ interval, isClear bool) {
	highlights := s.typical(func(t traces) float64 { return measure(t.highlights) })
	average := s.typical(func(t traces) float64 { return measure(t.average) })
	gains := lists.Map(s.photographs, func(t traces) float64 {
		changes := []float64{measure(t.highlights) - highlights, measure(t.average) - average, 0}
		return quantile(changes, 0.5) // the one nearer to 0, or 0 if their signs differ
	})

	isClear = quantile(gains, 0.25) > margin || quantile(gains, 0.75) < -margin
	return interval{quantile(gains, 0.1), quantile(gains, 0.9)}, isClear
}

// keepEvident replaces the ranges of the appearance by those of the sensor, and drops the parameters without evidence.
// One that the user has asked for gets the user's limits, or else a mild range.
func (f *fitter) keepEvident(options map[string]Option) {
	ranges := f.sensor.ranges()
	f.parameters = lists.Filter(f.parameters, func(p *parameter) bool {
		_, isEvident := ranges[p.Name]
		return p.Framing || isEvident || options[p.Name].On
	})

	for _, p := range f.parameters {
		evident, isEvident := ranges[p.Name]
		switch {
		case p.Framing, p.Switch:
		case isEvident:
			r := interval{max(p.position(evident.low), p.bounds.low), max(p.position(evident.high), p.bounds.low)}
			p.place(r.centre(), r.width())
		case p.limits == nil && p.Neutral == p.Min: // an amount, such as noise
			p.place(p.first.centre(), p.first.width())
		default:
			p.fixMildly()
		}
	}
}
