package neighbours

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
)

const (
	// maxProbes bounds the real images that are scored like samples, to measure a gap.
	maxProbes = 200
	// minGapZ is the number of standard errors at which a gap is significant. Neighbours' scores are correlated, and
	// every view is tested in every round, so it is high.
	minGapZ = 4
	// outlierPenalty discounts the distance to other samples while there is a gap. Without it, a sample that resembles
	// nothing, such as a noisy one, would rank above typical samples.
	outlierPenalty = 0.15
	// minVariance is added to a statistic's variance, so that a constant one does not outweigh all others.
	minVariance = 0.01
)

// Comparison compares samples with real images in one view.
type Comparison struct {
	View string
	// Scores says for each sample how much denser real images are around it than other samples.
	Scores []float64
	// Gap is how well such scores tell real images from samples, as 2 AUC - 1. It is 0 unless it is significant.
	Gap float64
}

// Compare compares at least two samples with at least two real images, in each view.
func Compare(samples, real []*Views) []Comparison {
	// The first real images serve as probes, and a folder is often sorted by class or by day.
	real = slices.Clone(real)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(real), func(i, j int) { real[i], real[j] = real[j], real[i] })

	return lists.Tabulate(numViews, func(view int) Comparison {
		d := measure(view, samples, real, false)
		c := Comparison{View: viewNames[view], Gap: d.gap()}

		// A statistic that no sample comes near counts towards the gap, but must not decide the ranking: the darkest
		// percentile of bright images with a black border would favour dark samples.
		if view == viewTone {
			d = measure(view, samples, real, true)
		}

		for i := range samples {
			score := (1-outlierPenalty*c.Gap)*d.amongSamples[i] - d.toReal[i]
			c.Scores = append(c.Scores, roundScore(score))
		}
		return c
	})
}

// roundScore makes equal images tie, whatever the rounding errors.
func roundScore(score float64) float64 { return math.Round(score*1e4) / 1e4 }

// distances holds mean squared distances to nearest neighbours: of each sample, and of some real images.
type distances struct {
	amongSamples, toReal []float64
	amongReal, toSamples []float64
}

// measure finds the distances in one view. With discount, a statistic counts less the further its real mean lies
// outside the samples' range.
func measure(view int, samples, real []*Views, discount bool) *distances {
	made := lists.Map(samples, func(v *Views) []float32 { return v[view] })
	wanted := lists.Map(real, func(v *Views) []float32 { return v[view] })

	// Statistics count in units of their spread among the real images.
	dimensions := len(wanted[0])
	metric := &Real{means: make([]float32, dimensions), scale: slices.Repeat([]float32{1}, dimensions)}
	if view >= viewTone {
		for i := range dimensions {
			mean, variance := moments(lists.Map(wanted, func(vector []float32) float32 { return vector[i] }))
			if discount {
				values := lists.Map(made, func(vector []float32) float64 { return float64(vector[i]) })
				outside := max(0, slices.Min(values)-mean, mean-slices.Max(values))
				variance += outside * outside
			}
			metric.means[i] = float32(mean)
			metric.scale[i] = float32(1 / math.Sqrt(variance+minVariance))
		}
	}

	probes := lists.Head(wanted, maxProbes)
	nearSamples := neighbourCount(len(made) - 1)
	nearReal := neighbourCount(len(wanted) - 1)
	return &distances{
		amongSamples: metric.nearest(made, made, nearSamples, true),
		toReal:       metric.nearest(made, wanted, nearReal, false),
		amongReal:    metric.nearest(probes, wanted, nearReal, true),
		toSamples:    metric.nearest(probes, made, nearSamples, false),
	}
}

// gap is a Mann-Whitney test of the real images' scores against the samples'.
func (d *distances) gap() float64 {
	lead := 0.0
	for i := range d.amongReal {
		real := roundScore(d.toSamples[i] - d.amongReal[i])
		for j := range d.amongSamples {
			switch sample := roundScore(d.amongSamples[j] - d.toReal[j]); {
			case real > sample:
				lead++
			case real < sample:
				lead--
			}
		}
	}

	reals := float64(len(d.amongReal))
	samples := float64(len(d.amongSamples))
	gap := lead / (reals * samples)
	if standardError := math.Sqrt((1/reals + 1/samples) / 3); gap < minGapZ*standardError {
		return 0
	}
	return gap
}
