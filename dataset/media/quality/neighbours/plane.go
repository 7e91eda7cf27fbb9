package neighbours

import (
	"math"
	"slices"
)

// plane is a square of values in row-major order. Its methods return new planes, or the plane itself.
type plane struct {
	side   int
	values []float32
}

func newPlane(side int) plane { return plane{side, make([]float32, side*side)} }

func (p plane) shrink(side int) plane {
	if side == p.side {
		return p
	}
	return plane{side, shrink(p.values, p.side, side)}
}

// plus returns p + weight·other, for a plane of the same side.
func (p plane) plus(weight float32, other plane) plane {
	sum := slices.Clone(p.values)
	blas.Saxpy(len(sum), weight, other.values, 1, sum, 1)
	return plane{p.side, sum}
}

// filter applies three weights to each value and its neighbours in the direction (dx, dy), which is (1, 0) or (0, 1).
// The border is repeated.
func (p plane) filter(dx, dy int, weights [3]float32) plane {
	// In row-major order a neighbour is a fixed step away, so the filter is a sum of shifted copies of the plane.
	out := newPlane(p.side)
	step := dx + dy*p.side
	if inner := len(p.values) - 2*step; inner > 0 {
		for i, weight := range weights {
			blas.Saxpy(inner, weight, p.values[i*step:], 1, out.values[step:], 1)
		}
	}

	// That does not hold for the first and the last value of each line.
	last := (p.side - 1) * step
	for line := range p.side {
		values := p.values[line*(dy+dx*p.side):]
		filtered := out.values[line*(dy+dx*p.side):]
		filtered[0] = weights[0]*values[0] + weights[1]*values[0] + weights[2]*values[min(step, last)]
		filtered[last] = weights[0]*values[max(0, last-step)] + weights[1]*values[last] + weights[2]*values[last]
	}
	return out
}

// blur mixes each value with its neighbours, which get the given weight.
func (p plane) blur(weight float32) plane {
	weights := [3]float32{weight, 1 - 2*weight, weight}
	return p.filter(1, 0, weights).filter(0, 1, weights)
}

// gradient returns the horizontal and the vertical derivative, as central differences.
func (p plane) gradient() (across, down plane) {
	weights := [3]float32{-0.5, 0, 0.5}
	return p.filter(1, 0, weights), p.filter(0, 1, weights)
}

// edges returns the length r of the gradient, which is never 0, and its orientation. That is the gradient with its
// angle θ doubled, so that both sides of a line agree: straight is r·cos 2θ, and diagonal is r·sin 2θ.
func (p plane) edges() (strength, straight, diagonal plane) {
	across, down := p.gradient()
	strength = newPlane(p.side)
	straight = newPlane(p.side)
	diagonal = newPlane(p.side)
	for i, x := range across.values {
		y := down.values[i]
		r := float32(math.Sqrt(float64(x*x+y*y))) + 1e-6
		strength.values[i] = r
		straight.values[i] = (x*x - y*y) / r
		diagonal.values[i] = 2 * x * y / r
	}
	return strength, straight, diagonal
}

func moments(values []float32) (mean, variance float64) {
	for _, v := range values {
		mean += float64(v)
	}
	mean /= float64(len(values))
	for _, v := range values {
		variance += (float64(v) - mean) * (float64(v) - mean)
	}
	return mean, variance / float64(len(values))
}

func (p plane) deviation() float64 {
	_, variance := moments(p.values)
	return math.Sqrt(variance)
}

// roughness is the mean absolute difference between horizontal neighbours.
func (p plane) roughness() float64 {
	sum := 0.0
	for row := range slices.Chunk(p.values, p.side) {
		for x, right := range row[1:] {
			sum += math.Abs(float64(right - row[x]))
		}
	}
	return sum / float64(len(p.values))
}

// The indexes of the percentiles in the result of quantiles.
const (
	p1 = iota
	p25
	p50
	p75
	p99
)

// maxQuantileValues is the size of the subsample from which quantiles are computed.
const maxQuantileValues = 1024

// quantiles returns the percentiles 1, 25, 50, 75 and 99, of a subsample if the plane is large.
func (p plane) quantiles() (quantiles [5]float64) {
	values := p.values
	if len(values) > maxQuantileValues {
		// The stride is a prime above any side, so it visits all rows and columns and no value twice.
		const stride = 7919
		values = make([]float32, maxQuantileValues)
		for i := range values {
			values[i] = p.values[uint32(i*stride)%uint32(len(p.values))]
		}
	}

	// Sorting all values would take most of the time of describing a small image. So distribute them over buckets of
	// equal width, as a counting sort does, and sort only the buckets that hold a percentile.
	const buckets = 256
	low, high := valueRange(values)
	perUnit := (buckets - 1) / max(float64(high-low), 1e-30)
	bucketOf := func(v float32) uint8 { return uint8(int(float64(v-low) * perUnit)) }

	var starts [buckets + 1]uint16
	for _, v := range values {
		starts[int(bucketOf(v))+1]++
	}
	for b := range buckets {
		starts[b+1] += starts[b]
	}

	var ordered [maxQuantileValues]float32
	next := starts
	for _, v := range values {
		b := bucketOf(v)
		ordered[next[b]] = v
		next[b]++
	}

	for i, percent := range [...]int{1, 25, 50, 75, 99} {
		rank := percent * len(values) / 100
		b := bucketOf(ordered[rank])
		slices.Sort(ordered[starts[b]:next[b]])
		quantiles[i] = float64(ordered[rank])
	}
	return quantiles
}

// valueRange is faster than slices.Min and slices.Max, which handle NaN.
func valueRange(values []float32) (low, high float32) {
	low = values[0]
	high = values[0]
	for _, v := range values {
		if v < low {
			low = v
		} else if v > high {
			high = v
		}
	}
	return low, high
}
