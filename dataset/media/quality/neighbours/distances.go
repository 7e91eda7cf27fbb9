package neighbours

import (
	"slices"

	"hone/internal/lists"
)

// This file finds nearest neighbours by brute force, a block of candidates at a time.

// blockSize is the number of vectors in a block. A block is transposed: it has an entry for each dimension.
const blockSize = 32

// nearest returns each image's mean squared distance to the k nearest of others. If skipSelf is set, others starts with
// images, and an image is not its own neighbour.
func (r *Real) nearest(images, others [][]float32, k int, skipSelf bool) []float64 {
	var best []shortlist
	if skipSelf && len(images) == len(others) {
		best = r.searchAmong(images, k)
	} else {
		best = r.search(images, others, k, func(image, other int) bool { return skipSelf && image == other })
	}
	return lists.Map(best, func(s shortlist) float64 {
		return lists.SumOf(s.entries, func(neighbour entry) float64 { return float64(neighbour.cost) / float64(k) })
	})
}

// Nearest returns the positions of the k nearest of others, by view and by image. It leaves out the pairs of positions
// for which skip is true. Statistics count in units of their spread among others.
func Nearest(images, others []*Views, k int, skip func(image, other int) bool) [][][]int {
	return lists.Tabulate(numViews, func(view int) [][]int {
		vectors := func(v *Views) []float32 { return v[view] }
		candidates := lists.Map(others, vectors)
		best := viewMetric(view, candidates, nil).search(lists.Map(images, vectors), candidates, k, skip)
		return lists.Map(best, func(s shortlist) []int { return lists.Map(s.entries, func(e entry) int { return e.id }) })
	})
}

// search returns the k nearest of others for each image, with their squared distances.
func (r *Real) search(images, others [][]float32, k int, skip func(image, other int) bool) []shortlist {
	queries := make([][]float32, len(images))
	best := make([]shortlist, len(images))
	for i := range images {
		queries[i] = r.scaled(images[i])
		best[i] = newShortlist(k)
	}

	// One block stays in the CPU's cache while all images are compared with it.
	block := make([][blockSize]float32, len(r.scale))
	var squares [blockSize]float32
	for first := 0; first < len(others); first += blockSize {
		members := others[first:min(len(others), first+blockSize)]
		for j, other := range members {
			for dimension, v := range r.scaled(other) {
				block[dimension][j] = v
			}
		}

		for i, query := range queries {
			squaredDistances(query, block, &squares)
			for j, square := range squares[:len(members)] {
				if best[i].admits(square) && !skip(i, first+j) {
					best[i].offer(first+j, square)
				}
			}
		}
	}
	return best
}

// searchAmong is like search within one set. It computes each distance once, for both images.
func (r *Real) searchAmong(images [][]float32, k int) []shortlist {
	vectors := lists.Map(images, r.scaled)
	best := lists.Tabulate(len(images), func(int) shortlist { return newShortlist(k) })

	block := make([][blockSize]float32, len(r.scale))
	var squares [blockSize]float32
	for first := 0; first < len(vectors); first += blockSize {
		for j, member := range lists.Head(vectors[first:], blockSize) {
			for dimension, v := range member {
				block[dimension][j] = v
			}
		}

		for i := first + 1; i < len(vectors); i++ {
			squaredDistances(vectors[i], block, &squares)
			for j, square := range squares[:min(blockSize, i-first)] {
				if best[i].admits(square) {
					best[i].offer(first+j, square)
				}
				if best[first+j].admits(square) {
					best[first+j].offer(i, square)
				}
			}
		}
	}
	return best
}

// scaled returns a copy of a vector in the units in which distances are measured.
func (r *Real) scaled(vector []float32) []float32 {
	v := slices.Clone(vector)
	for i := range v {
		v[i] = (v[i] - r.means[i]) * r.scale[i]
	}
	return v
}

// squaredDistancesGeneric sets squares to the squared distances from a vector to those of a block.
func squaredDistancesGeneric(vector []float32, block [][blockSize]float32, squares *[blockSize]float32) {
	clear(squares[:])
	for dimension, v := range vector {
		for j, other := range &block[dimension] {
			// The conversion prevents a fused multiply-add, so that every CPU gives the same result.
			squares[j] += float32((v - other) * (v - other))
		}
	}
}
