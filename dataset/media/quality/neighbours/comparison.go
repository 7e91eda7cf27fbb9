package neighbours

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
)

// This file scores how much each generated sample resembles a set of real images, in each view (see views.go):
//
//	score = mean squared distance to the nearest other samples - that to the nearest real images
//
// The score is high where real images are dense and samples are sparse, which is where more samples are wanted. Some
// real images, the probes, are scored in the same way. If they score clearly higher than the samples, the view has a
// gap: the two sets differ in that respect.

const (
	// maxProbes bounds the real images that are scored like samples, to measure a gap.
	maxProbes = 200
	// minGapZ is the number of standard errors at which a gap is significant. Neighbours' scores are correlated, and
	// every view is tested in every round, so it is high.
	minGapZ = 4
	// outlierPenalty discounts the distance to other samples while there is a gap. Without it, a sample that resembles
	// nothing, such as a noisy one, would rank above typical samples.
	outlierPenalty = 0.15
	// minLevelsDistance is the real images' squared distance from the samples, relative to that from each other, below
	// which the view of levels has no gap.
	minLevelsDistance = 8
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
	// Spread is how much more the samples vary than the real images, and Remoteness how much farther the real images
	// are from the samples than those are from each other. Both are ratios of median squared distances, or NaN.
	Spread, Remoteness float64
}

// Compare compares at least two samples with at least two real images, in each view.
func Compare(samples, real []*Views) []Comparison {
	// The first real images serve as probes, and a folder is often sorted by class or by day.
	real = slices.Clone(real)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(real), func(i, j int) { real[i], real[j] = real[j], real[i] })

	return lists.Tabulate(numViews, func(view int) Comparison {
		d := measure(view, samples, real, false) // without the discount
		c := Comparison{
			View:       viewNames[view],
			Gap:        d.gap(),
			Spread:     median(d.amongSamples) / median(d.amongReal),
			Remoteness: median(d.toSamples) / median(d.amongSamples),
		}

		// The levels add to the other views only while the real images fill a small part of the samples' range, or lie
		// far outside it. Otherwise they would count the brightness twice, at the expense of everything else.
		if view == viewLevels && median(d.toSamples) < minLevelsDistance*median(d.amongReal) {
			c.Gap = 0
		}

		// A statistic that no sample comes near counts towards the gap, but must not decide the ranking: the darkest
		// percentile of bright images with a black border would favour dark samples.
		if view == viewTone {
			d = measure(view, samples, real, true) // with the discount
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
	amongSamples, toReal []float64 // by sample: to the other samples, and to the real images
	amongReal, toSamples []float64 // by probe: to the other real images, and to the samples
}

// measure finds the distances in one view. With discount, a statistic counts less the further its real mean lies
// outside the samples' range.
func measure(view int, samples, real []*Views, discount bool) *distances {
	sampleVectors := lists.Map(samples, func(v *Views) []float32 { return v[view] })
	realVectors := lists.Map(real, func(v *Views) []float32 { return v[view] })

	metric := viewMetric(view, realVectors, nil)
	if discount {
		metric = viewMetric(view, realVectors, sampleVectors)
	}

	probes := lists.Head(realVectors, maxProbes)
	sampleNeighbours := neighbourCount(len(sampleVectors) - 1)
	realNeighbours := neighbourCount(len(realVectors) - 1)

	// The last argument of nearest keeps a vector from being its own neighbour, where a set is searched for its members.
	return &distances{
		amongSamples: metric.nearest(sampleVectors, sampleVectors, sampleNeighbours, true),
		toReal:       metric.nearest(sampleVectors, realVectors, realNeighbours, false),
		amongReal:    metric.nearest(probes, realVectors, realNeighbours, true),
		toSamples:    metric.nearest(probes, sampleVectors, sampleNeighbours, false),
	}
}

// viewMetric returns a Real that serves only to scale and compare a view's vectors. Maps stay unscaled, and statistics
// count in units of their spread in the reference. If there are samples, a statistic counts less the further its mean
// lies outside their range.
func viewMetric(view int, reference, samples [][]float32) *Real {
	dimensions := len(reference[0])
	metric := &Real{means: make([]float32, dimensions), scale: slices.Repeat([]float32{1}, dimensions)}
	if view < MapViews {
		return metric
	}

	for i := range dimensions {
		mean, variance := moments(lists.Map(reference, func(vector []float32) float32 { return vector[i] }))
		if len(samples) > 0 {
			values := lists.Map(samples, func(vector []float32) float64 { return float64(vector[i]) })
			outside := max(0, slices.Min(values)-mean, mean-slices.Max(values))
			variance += outside * outside
		}
		metric.means[i] = float32(mean)
		metric.scale[i] = float32(1 / math.Sqrt(variance+minVariance))
	}
	return metric
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// gap returns [Comparison.Gap], from a Mann-Whitney test of the real images' scores against the samples'.
func (d *distances) gap() float64 {
	sampleScores := lists.Tabulate(len(d.toReal), func(j int) float64 { return roundScore(d.amongSamples[j] - d.toReal[j]) })

	// lead is the number of pairs in which the real image scores higher, minus that in which the sample does.
	lead := 0.0
	for i := range d.amongReal {
		realScore := roundScore(d.toSamples[i] - d.amongReal[i])
		for _, sampleScore := range sampleScores {
			switch {
			case realScore > sampleScore:
				lead++
			case realScore < sampleScore:
				lead--
			}
		}
	}

	probeCount := float64(len(d.amongReal))
	sampleCount := float64(len(d.amongSamples))
	gap := lead / (probeCount * sampleCount)
	if standardError := math.Sqrt((1/probeCount + 1/sampleCount) / 3); gap < minGapZ*standardError {
		return 0
	}
	return gap
}
