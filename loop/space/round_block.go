package space

import (
	"math"
	"slices"

	"hone/loop/sample"
)

// A block is a run of consecutive indices of a component that share one scenario, so that a generator can make them in
// one call. Block n has the scenario that index n would have without blocks, so densities and weights stay the same.
// Only the camera's factors, which the generator never sees, vary within a block.

// BlockAuto is the value of [Budget.Block] that lets each round choose its block size.
const BlockAuto = -1

// An automatic block has twice the square root of the round's samples, so that the number of calls grows slowly with the
// campaign. It is smaller if the round would have too few scenarios: for the tilt to tell the factors apart, or for a
// level of quota_by, typically a class, not to be tied to one or two of them.
const (
	minScenarios          = 12
	minScenariosPerFactor = 2
	minScenariosPerLevel  = 4
)

// BlockSize returns [Round.Block] for a budget.
func BlockSize(s *Space, b *Budget) int {
	size := b.Block
	if size == BlockAuto {
		size = autoBlock(s, b)
	}
	if size <= 1 {
		return 0
	}
	return size
}

func autoBlock(s *Space, b *Budget) int {
	scenarios := max(minScenarios, minScenariosPerFactor*len(WithoutCamera(s).Factors))
	if factor := s.Factor(b.QuotaBy); factor >= 0 {
		scenarios = max(scenarios, minScenariosPerLevel*len(s.Factors[factor].Levels))
	}

	samples := float64(max(b.Train, Requested(b.Make), b.Evaluation.Samples()))
	return int(math.Ceil(min(2*math.Sqrt(samples), samples/float64(scenarios), sample.MaxUnit)))
}

// BlockOf returns the size of a component's blocks, which is at least 1. A component that lists a slice for each
// sample has no blocks.
func BlockOf(r *Round, c *Component) int {
	if len(c.Cover)+len(c.Submitted) > 0 {
		return 1
	}
	return max(1, r.Block)
}

// numBlocks returns the number of a component's blocks, of which the last may be shorter.
func numBlocks(r *Round, c *Component) uint64 {
	size := uint64(BlockOf(r, c))
	return (c.Quota + size - 1) / size
}

// TrainingBlocks returns the number of scenarios that a round's training components draw.
func TrainingBlocks(r *Round) (blocks uint64) {
	for i := range r.Components {
		if r.Components[i].Domain == sample.Train {
			blocks += numBlocks(r, &r.Components[i])
		}
	}
	return blocks
}

// SharedBy returns the number of consecutive samples that share a factor's value, in blocks of the given size.
func SharedBy(s *Space, factor, block int) int {
	if isCamera(s.Factors[factor]) && hasIndependentCamera(s) {
		return Stickiness(s, factor)
	}
	return Stickiness(s, factor) * max(1, block)
}

// HasStickyFactor reports whether consecutive samples share the value of some factor, even without blocks.
func HasStickyFactor(s *Space) bool {
	return slices.ContainsFunc(s.Factors, func(f Factor) bool { return f.Sticky > 1 })
}

// hasIndependentCamera reports whether a space has camera factors, and none of them depends on the generator's.
func hasIndependentCamera(s *Space) bool {
	first := slices.IndexFunc(s.Factors, isCamera)
	if first < 0 {
		return false
	}

	isOfGenerator := func(factor int) bool { return factor < first }
	for f := first; f < len(s.Factors); f++ {
		if dependsOnClass(s.Factors[f]) || slices.ContainsFunc(s.parents(f), isOfGenerator) {
			return false
		}
	}
	return !slices.ContainsFunc(s.Constraints, func(c Constraint) bool {
		sets := c.sets()
		return s.anyOnCamera(sets) && slices.ContainsFunc(sets, func(set LevelSet) bool { return isOfGenerator(set.Factor) })
	})
}

// drawSample returns the scenario of an index: that of its block, with a camera of its own where that leaves the
// density unchanged.
func (s *Sampler) drawSample(p *ComponentSampler, index uint32) (Scenario, error) {
	size := uint32(BlockOf(s.round, p.Component))
	shared, err := DrawScenario(s.space, p, index/size)
	if err != nil {
		return Scenario{}, err
	}
	s.selectAssets(p.Component, index/size, shared)
	if size == 1 || p.focus != nil || !hasIndependentCamera(s.space) {
		return shared, nil
	}

	// Draw the block's stratum again, from sequences that the blocks do not use.
	camera := *p
	if p.strata != nil {
		camera = p.strata[shared.Codes[p.by]]
	}
	camera.kronecker = nil
	camera.rekey()
	own, err := DrawScenario(s.space, &camera, index)
	if err != nil {
		return Scenario{}, err
	}

	first := slices.IndexFunc(s.space.Factors, isCamera)
	copy(shared.Codes[first:], own.Codes[first:])
	copy(shared.Fractions[first:], own.Fractions[first:])
	return shared, nil
}
