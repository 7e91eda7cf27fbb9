package export

import (
	"maps"
	"math/bits"
)

// maxHashes bounds the memory of a distinctCounter. Up to this many distinct values, its count is exact.
const maxHashes = 1 << 16

// distinctCounter counts distinct hashes by adaptive sampling (Flajolet 1990): it keeps those that end in level zero
// bits, and raises the level when it is full.
type distinctCounter struct {
	total  int64
	level  int
	hashes map[uint64]struct{}
}

func (c *distinctCounter) add(hash uint64) {
	c.total++
	if bits.TrailingZeros64(hash) < c.level {
		return
	}
	if c.hashes == nil {
		c.hashes = map[uint64]struct{}{}
	}

	c.hashes[hash] = struct{}{}
	for len(c.hashes) > maxHashes {
		c.level++
		maps.DeleteFunc(c.hashes, func(h uint64, _ struct{}) bool { return bits.TrailingZeros64(h) < c.level })
	}
}

func (c *distinctCounter) distinct() int64 { return int64(len(c.hashes)) << c.level }

// hasMostlyCopies reports whether at least half of the values, and more than one, repeat an earlier value.
func (c *distinctCounter) hasMostlyCopies() bool {
	copies := c.total - c.distinct()
	return copies > 1 && 2*copies >= c.total
}
