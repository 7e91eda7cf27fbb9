package neighbours

import "math"

// K is the number of nearest references whose distances are averaged.
const K = 5

// Classes holds reference vectors of equal length by class. The zero value is empty. After the last Add it is safe for
// concurrent use.
type Classes struct{ byLabel map[int]*class }

type class struct {
	vectors [][]float32
	// squaredNorms are the vectors' squared lengths.
	squaredNorms []float32
}

// Add adds a reference, and retains the vector.
func (c *Classes) Add(label int, vector []float32) {
	if c.byLabel == nil {
		c.byLabel = map[int]*class{}
	}
	if c.byLabel[label] == nil {
		c.byLabel[label] = &class{}
	}
	references := c.byLabel[label]
	references.vectors = append(references.vectors, vector)
	references.squaredNorms = append(references.squaredNorms, dot(vector, vector))
}

// Score returns the mean distance to the [K] nearest references of a class, and the ratio of that to the least such
// distance of any other class. Classes with fewer than K references are ignored: a result that needs one is NaN.
func (c *Classes) Score(label int, vector []float32) (distance, ratio float64) {
	distance = math.NaN()
	nearestOther := math.Inf(1)
	for l, references := range c.byLabel {
		switch {
		case len(references.vectors) < K:
		case l == label:
			distance = references.distance(vector)
		default:
			nearestOther = min(nearestOther, references.distance(vector))
		}
	}

	if math.IsInf(nearestOther, 1) {
		return distance, math.NaN()
	}
	const epsilon = 1e-3 // keeps the ratio finite, and at 1 if both distances are rounding errors
	return distance, max(distance, epsilon) / max(nearestOther, epsilon)
}

// distance returns the mean distance from a vector to the K nearest references of the class.
func (c *class) distance(vector []float32) (mean float64) {
	squaredNorm := dot(vector, vector)
	best := newShortlist(K)
	for i, reference := range c.vectors {
		// |a-b|² = |a|² + |b|² - 2 a·b. Rounding can make that slightly negative.
		best.offer(i, squaredNorm+c.squaredNorms[i]-2*dot(vector, reference))
	}
	for _, neighbour := range best.entries {
		mean += math.Sqrt(float64(max(0, neighbour.cost))) / K
	}
	return mean
}

// shortlist keeps the entries with the lowest costs, in ascending order. Of equal costs it keeps the first.
type shortlist struct{ entries []entry }

type entry struct {
	id   int
	cost float32
}

func newShortlist(size int) shortlist { return shortlist{make([]entry, 0, size)} }

// admits reports whether offer would insert an entry of that cost.
func (s *shortlist) admits(cost float32) bool {
	n := len(s.entries)
	return n < cap(s.entries) || cost < s.entries[n-1].cost
}

// offer inserts an entry in order, and drops the costliest if the list is full.
func (s *shortlist) offer(id int, cost float32) {
	if !s.admits(cost) {
		return
	}
	s.entries = s.entries[:min(len(s.entries)+1, cap(s.entries))]
	i := len(s.entries) - 1
	for ; i > 0 && s.entries[i-1].cost > cost; i-- {
		s.entries[i] = s.entries[i-1]
	}
	s.entries[i] = entry{id, cost}
}
