package detection

import (
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

const (
	resamples = 1000
	// A detector is worse if its mean AP is over lossMargin lower in all but the share lossAlpha of the resamples. Without
	// the margin, the test would find the differences between two seeds of one training.
	lossMargin = 0.02
	lossAlpha  = 0.02
)

// resample returns the values of a statistic on resamples of the images, in ascending order. It omits those for which the
// statistic is undefined. The draws are the same in every call, so a decision can be repeated.
func resample(weights []float64, statistic func(weights []float64) (value float64, isDefined bool)) (values []float64) {
	random := rand.New(rand.NewPCG(1, uint64(len(weights))))
	drawn := make([]float64, len(weights))
	for range resamples {
		clear(drawn)
		for range weights {
			image := random.IntN(len(weights))
			drawn[image] += weights[image]
		}
		if value, isDefined := statistic(drawn); isDefined {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values
}

// percentiles returns the central 95 % of some sorted values.
func percentiles(values []float64) [2]float64 {
	tail := len(values) / 40
	return [2]float64{values[tail], values[len(values)-1-tail]}
}

// Estimate is a mean AP with its 95 % interval.
type Estimate struct {
	Value    float64
	Interval [2]float64
}

// MeanPrecision returns the mean AP of the classes that have objects, or nil if the images have no object.
func MeanPrecision(images []Scored) *Estimate {
	rankings := lists.SortedValues(rank(images))
	mean := func(weights []float64) (float64, bool) { return meanPrecision(rankings, weights) }
	value, hasObjects := mean(weightsOf(images))
	if !hasObjects {
		return nil
	}

	// Resamples of a few images without a failure are all perfect. So the interval also covers Wilson's, as if each object
	// were a trial (Boyd, Eng and Page 2013).
	objects := effectiveObjects(rankings)
	lower, upper := statistics.Wilson(value*objects, objects)
	interval := percentiles(resample(weightsOf(images), mean))
	return &Estimate{Value: value, Interval: [2]float64{min(interval[0], lower), max(interval[1], upper)}}
}

// effectiveObjects returns the number of trials whose rate is as precise as a mean over the classes. A rare
// class lowers it, because each class has the same weight.
func effectiveObjects(rankings []*ranking) float64 {
	variance := lists.SumOf(rankings, func(r *ranking) float64 {
		return 1 / float64(lists.SumOf(r.objects, func(o objectCount) int { return o.count }))
	})
	return float64(len(rankings)*len(rankings)) / variance
}

func countObjects(images []Scored) int {
	return lists.SumOf(images, func(image Scored) int { return lists.Sum(lists.SortedValues(image.Objects)) })
}

// Comparison is the paired bootstrap of two detectors' mean AP.
type Comparison struct {
	Old, New float64
	// Loss is the 95 % interval of Old minus New. Its upper end also allows for losses that so few objects cannot show.
	Loss [2]float64
	// P is the share of the resamples in which the new detector has lost no more than the margin.
	P float64
}

// IsWorse reports whether the new detector has a significant loss.
func (c *Comparison) IsWorse() bool { return c.P <= lossAlpha }

// Compare compares two detectors on the same images, in the same order. It returns nil if the images have no object.
func Compare(old, fresh []Scored) *Comparison {
	oldRankings := lists.SortedValues(rank(old))
	newRankings := lists.SortedValues(rank(fresh))
	weights := weightsOf(old)
	if len(oldRankings) == 0 {
		return nil
	}

	losses := resample(weights, func(weights []float64) (float64, bool) {
		before, hasObjects := meanPrecision(oldRankings, weights)
		after, _ := meanPrecision(newRankings, weights)
		return before - after, hasObjects
	})
	c := &Comparison{Loss: percentiles(losses)}
	c.Old, _ = meanPrecision(oldRankings, weights)
	c.New, _ = meanPrecision(newRankings, weights)
	c.P = float64(lists.Count(losses, func(loss float64) bool { return loss <= lossMargin })) / float64(len(losses))

	// No resample has a difference that these images happen to lack. Wilson's interval of zero events bounds it.
	_, unseen := statistics.Wilson(0, effectiveObjects(oldRankings))
	c.Loss[1] = max(c.Loss[1], min(1, c.Old-c.New+unseen))
	return c
}
