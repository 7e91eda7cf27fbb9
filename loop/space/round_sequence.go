package space

import (
	"math/bits"
	"slices"

	"hone/loop/sample"
)

// A factor's values over the indices of a component follow a shuffled and scrambled van der Corput sequence,
// a low-discrepancy sequence. In any block of 2^j consecutive indices that starts at a multiple of 2^j, the
// top j bits of the points are all distinct. Every prefix is therefore balanced in every factor, up to O(log
// n). Each factor has its own shuffle, which makes the factors independent. Both steps use Owen's nested
// uniform scrambling (Owen 1995). Each tree node's random bit comes from a hash of (key, node), so any point
// can be computed directly, with integer arithmetic only.

// point is the index-th point of the sequence of key, in [0, 2^32). It shuffles the index, reverses its bits, which
// gives the van der Corput sequence, and scrambles the result with a second key.
func point(key uint64, index uint32) uint32 {
	shuffled := scramble(key, index)
	return scramble(sample.Mix64(key), bits.Reverse32(shuffled))
}

// scramble permutes the 32-bit integers so that, for every j, numbers that share their top j bits still do.
// Whether a bit is flipped depends on the bits above it, which select a node in a binary tree. One hash
// serves six tree levels, because a subtree of that depth has 63 nodes and each takes one bit.
func scramble(key uint64, x uint32) uint32 {
	flips := uint64(0)
	for top := 0; top < 32; top += 6 {
		// Hash the root of this subtree: the node that the top bits of x lead to. Nodes are numbered as in a heap, by a
		// 1 followed by the bits of their path.
		randomBits := sample.Mix64(key ^ ((1 << top) | (uint64(x) >> (32 - top))))

		// n is a 1 followed by the next six bits of x. So n>>6 to n>>1 are the six nodes on x's path through the
		// subtree, also in heap numbering. Each node's bit of randomBits says whether to flip the bit of x below it.
		// The loop over the six is unrolled for speed.
		n := (1 << 6) | ((x << top) >> 26)
		flips = flips<<6 |
			flipOfNode(randomBits, n>>6)<<5 |
			flipOfNode(randomBits, n>>5)<<4 |
			flipOfNode(randomBits, n>>4)<<3 |
			flipOfNode(randomBits, n>>3)<<2 |
			flipOfNode(randomBits, n>>2)<<1 |
			flipOfNode(randomBits, n>>1)
	}

	// Six subtrees yield 36 flips. The last subtree has only two levels, so its other four are dropped.
	return x ^ uint32(flips>>4)
}

// flipOfNode returns a node's bit of randomBits. Nodes are below 64: the mask only saves the compiler a check.
func flipOfNode(randomBits uint64, node uint32) uint64 { return (randomBits >> (node & 63)) & 1 }

// Those sequences balance each factor, but leave clusters and gaps in the joint space of several. So the numeric
// factors of a campaign's training samples are instead the coordinates of one Kronecker sequence, which continues
// through all components and rounds: coordinate j of point n is shift[j] + n × step[j], modulo 1. Any run of
// consecutive points is spread evenly, and later points fall into the gaps between earlier ones. The shifts are random,
// so each point is uniform, as importance weights require (Cranley and Patterson 1976). See C5.

// kroneckerSteps holds the step of each numeric factor, in units of 2^-64. Each has small terms in its continued
// fraction, which balances its own factor. Among such numbers, a greedy search chose those that keep 2^4 to 2^14 points
// farthest apart. No small integer combination of two steps, and no sum or difference of three, is close to a whole
// number, which would correlate those factors. With more steps that gets hard to avoid, so further factors keep their
// own sequences.
var kroneckerSteps = [...]uint64{
	0x2c6276cd377c5ab9, 0x1d1f458a6efbc521, 0x5c6333b55569a9dd, 0x505ca2949db7808b,
	0x6c801ff0ec9647a3, 0x73c02760706b2e2d, 0x2127d3787559de47, 0x43d89c1630f7f7ff,
}

// keepStep is the step of one more coordinate, with which a focus decides whether to keep a point. It is 2 minus the
// golden ratio.
const keepStep = 0x61c8864680b583eb

// kroneckerCoordinate is one coordinate of the sequence, from a component's first point on.
type kroneckerCoordinate struct{ first, step uint64 }

// newCoordinate returns the coordinate with the given step. Its shift depends only on the step and the campaign's seed.
func newCoordinate(r *Round, c *Component, step uint64) kroneckerCoordinate {
	shift := sample.Mix64(sample.Mix64(r.Seed) ^ step)
	return kroneckerCoordinate{first: shift + c.KroneckerStart*step, step: step}
}

// at returns the coordinate of an index's point, in [0, 2^32).
func (k kroneckerCoordinate) at(index uint32) uint32 {
	return uint32((k.first + uint64(index)*k.step) >> 32)
}

// kroneckerCoordinates returns a coordinate for each node, which is zero if the node keeps its own sequence. It returns
// nil if the component is not part of the Kronecker sequence.
func kroneckerCoordinates(s *Space, r *Round, c *Component) []kroneckerCoordinate {
	if c.KroneckerStart == 0 {
		return nil
	}

	coordinates := make([]kroneckerCoordinate, NumNodes(s))
	unused := kroneckerSteps[:]
	for f, factor := range s.Factors {
		if followsKronecker(factor) && len(unused) > 0 {
			coordinates[f] = newCoordinate(r, c, unused[0])
			unused = unused[1:]
		}
	}
	return coordinates
}

// followsKronecker reports whether a factor can be a coordinate. A sticky one advances more slowly than the others.
func followsKronecker(f Factor) bool { return f.Kind == Numeric && f.Sticky <= 1 }

// HasKroneckerFactor reports whether some factor of a space can follow the Kronecker sequence.
func HasKroneckerFactor(s *Space) bool { return slices.ContainsFunc(s.Factors, followsKronecker) }

// AssignKronecker gives a round's training components consecutive runs of the Kronecker sequence, from the point start
// on. It does nothing if start is 0, or if no factor could follow the sequence. A component with Cover is left out,
// because each of its slices would get only every n-th point.
func AssignKronecker(s *Space, r *Round, start uint64) {
	if start == 0 || !HasKroneckerFactor(s) {
		return
	}

	for i := range r.Components {
		if c := &r.Components[i]; c.Domain == sample.Train && len(c.Cover) == 0 {
			c.KroneckerStart = start
			start += numBlocks(r, c)
		}
	}
}

// StickyBlock describes how consecutive samples of a component share a sticky factor's value.
type StickyBlock struct {
	// size is the block size. The indices of each block, counted from 0, share the value.
	size uint32
	// unconstrained is set if no constraint involves the factor, so that a redraw keeps its value.
	unconstrained bool
}

// sticky returns the StickyBlock of every factor and of the class, or nil if no factor is sticky.
func (x *Feasibility) sticky() []StickyBlock {
	var sticky []StickyBlock
	grouped := x.groupedNodes()
	for node := range NumNodes(x.space) {
		size := Stickiness(x.space, node)
		if size <= 1 {
			continue
		}
		if sticky == nil {
			sticky = slices.Repeat([]StickyBlock{{size: 1}}, NumNodes(x.space))
		}
		sticky[node] = StickyBlock{size: uint32(size), unconstrained: !grouped[node]}
	}

	return sticky
}

// sharedDraw maps a sample's index and draw number to those whose random point it uses. The draw number counts the
// scenarios that constraints have already rejected for the sample. On each draw, all samples of a
// block use the same point, so each sample's marginal density is exactly the same as without stickiness. A block has a
// single value, unless constraints on this factor reject the draws of some of its samples.
func (s StickyBlock) sharedDraw(index uint32, draw uint64) (uint32, uint64) {
	if s.unconstrained {
		draw = 0
	}
	return index / s.size, draw
}
