package space

import (
	"math/bits"
	"slices"

	"hone/loop/sample"
)

// A campaign's training samples draw assets without replacement (C37). Like the epochs of a training, they pass through
// the assets in a random order, and then through another order. A pass continues across components and rounds.
//
//   - If a cell has several assets, its n-th draw gets the n-th asset of the cell's order. This changes no level.
//   - If each asset is a level, the variates of a pass fall into equal intervals, one into each. That is systematic
//     sampling: each variate is uniform, so densities and weights stay the same, and equal shares give each level once.

// AssetDraws counts a campaign's training scenarios up to the end of a round.
type AssetDraws struct {
	Scenarios uint64 `json:"scenarios"`
	// Cells has the draws from each cell, by factor. It has none for a factor without several assets in any cell.
	Cells [][]uint64 `json:"cells"`
}

// maxEnumerated bounds the scenarios of a round that a sampler draws only to find their cells. The components that
// exceed it, and do not fix their cell, draw independently of each other.
const maxEnumerated = 100_000

// AssignAssets makes a round's training components continue the passes of the previous round, which may be nil.
func AssignAssets(s *Space, r, previous *Round) error {
	var earlier AssetDraws
	if previous != nil && previous.AssetDraws != nil {
		earlier = *previous.AssetDraws
	}

	draws := &AssetDraws{Scenarios: earlier.Scenarios, Cells: make([][]uint64, len(s.Factors))}
	for i := range r.Components {
		if c := &r.Components[i]; c.Domain == sample.Train {
			c.AssetStart = draws.Scenarios + 1
			draws.Scenarios += numBlocks(r, c)
		}
	}

	sampler, err := NewSampler(s, r)
	if err != nil {
		return err
	}
	for _, ranks := range sampler.rankDraws() {
		for cell := range ranks.counts {
			ranks.counts[cell] += earlier.of(ranks.factor, cell)
		}
		draws.Cells[ranks.factor] = ranks.counts
	}
	r.AssetDraws = draws
	return nil
}

// of returns the draws from a cell. It is 0 for a cell that only another version of the space has.
func (d *AssetDraws) of(factor, cell int) uint64 {
	if factor >= len(d.Cells) || cell >= len(d.Cells[factor]) {
		return 0
	}
	return d.Cells[factor][cell]
}

// hasSharedCell reports whether a factor has a cell with several assets.
func hasSharedCell(f Factor) bool {
	for cell := 1; f.Assets != nil && cell < len(f.Assets.Cells); cell++ {
		if f.Assets.Cells[cell]-f.Assets.Cells[cell-1] > 1 {
			return true
		}
	}
	return false
}

// cellRanks numbers a round's draws from each cell of one factor, from 0.
type cellRanks struct {
	factor int
	counts []uint64 // by cell
	// first has the first rank of each component that fixes the cell, and listed the ranks of the others' scenarios.
	first  map[*Component]uint64
	listed map[*Component][]uint64
}

// rankDraws returns the ranks of each factor that has a cell with several assets.
func (s *Sampler) rankDraws() (all []cellRanks) {
	for f, factor := range s.space.Factors {
		if !hasSharedCell(factor) {
			continue
		}

		ranks := cellRanks{
			factor: f,
			counts: make([]uint64, s.space.AssetCells(f)),
			first:  map[*Component]uint64{},
			listed: map[*Component][]uint64{},
		}
		sticky := uint64(Stickiness(s.space, f))
		enumerated := uint64(0)
		for _, i := range s.train {
			p := &s.components[i]
			scenarios := numBlocks(s.round, p.Component)
			if cell := p.fixedCell(f); cell >= 0 {
				ranks.first[p.Component] = ranks.counts[cell]
				ranks.counts[cell] += (scenarios + sticky - 1) / sticky
			} else if enumerated+scenarios <= maxEnumerated {
				enumerated += scenarios
				ranks.enumerate(p, int(scenarios))
			}
		}
		all = append(all, ranks)
	}
	return all
}

// fixedCell returns the cell of asset factor f that all of the component's scenarios have, or -1.
func (p *ComponentSampler) fixedCell(f int) int {
	codes := slices.Repeat([]Code{Unknown}, f+1) // a factor depends only on earlier ones
	for g := range codes {
		factor := &p.space.Factors[g]
		if level := p.Fixed.Level(g); level >= 0 {
			codes[g] = Code(level)
		} else if len(factor.Levels) == 1 && Present(factor, codes) {
			codes[g] = 0
		}
	}
	return p.space.AssetCell(f, codes)
}

// enumerate ranks the scenarios of a component. Those that share a sticky value and a cell are one draw.
func (r *cellRanks) enumerate(p *ComponentSampler, scenarios int) {
	ranks := make([]uint64, scenarios)
	isDrawn := map[int]bool{}
	for index := range ranks {
		if index%Stickiness(p.space, r.factor) == 0 {
			clear(isDrawn)
		}
		x, err := DrawScenario(p.space, p, uint32(index))
		if err != nil {
			continue // Sampler.Scenario reports it
		}
		cell := p.space.AssetCell(r.factor, x.Codes)
		if cell < 0 {
			continue
		}

		if !isDrawn[cell] {
			isDrawn[cell] = true
			r.counts[cell]++
		}
		ranks[index] = r.counts[cell] - 1
	}
	r.listed[p.Component] = ranks
}

// selectAssets sets the fractions by which a component's index-th scenario selects assets within their cells.
func (s *Sampler) selectAssets(c *Component, index uint32, x Scenario) {
	if s.round.AssetDraws == nil || c.Domain != sample.Train {
		return
	}

	for _, ranks := range s.cellRanks() {
		f := ranks.factor
		rank, isRanked := ranks.first[c]
		rank += uint64(index) / uint64(Stickiness(s.space, f))
		if listed := ranks.listed[c]; int(index) < len(listed) {
			rank = listed[index]
			isRanked = true
		}

		cell := s.space.AssetCell(f, x.Codes)
		bounds := s.space.Factors[f].Assets.Cells
		if !isRanked || cell < 0 || bounds[cell] == bounds[cell+1] {
			continue
		}

		n := uint64(bounds[cell+1] - bounds[cell])
		earlier := s.round.AssetDraws.of(f, cell) - ranks.counts[cell]
		offset := shuffled(assetKey(s.round, f, cell), n, earlier+rank)
		x.Fractions[f] = uint32((offset<<32 + n - 1) / n) // rounds up, because AssetSlots rounds down
	}
}

// assetKey selects the orders of a cell. It is the same in all rounds of a campaign.
func assetKey(r *Round, factor, cell int) uint64 {
	return sample.Mix64(sample.Mix64(^r.Seed) ^ uint64(factor)<<32 ^ uint64(cell))
}

// levelSequence gives a component the variates of a factor whose levels are single assets.
type levelSequence struct {
	key, levels, first uint64
	// unconstrained is set if no constraint involves the factor, so that a redraw keeps its level.
	unconstrained bool
}

// levelSequences returns the sequences of a component by factor, or nil without Component.AssetStart.
func levelSequences(x *Feasibility, r *Round, c *Component) map[int]levelSequence {
	if c.AssetStart == 0 {
		return nil
	}

	sequences := map[int]levelSequence{}
	for f, factor := range x.space.Factors {
		if factor.Assets != nil && len(factor.Assets.Match) == 0 && !hasSharedCell(factor) {
			sticky := uint64(Stickiness(x.space, f))
			sequences[f] = levelSequence{
				key:           assetKey(r, f, 0),
				levels:        uint64(len(factor.Levels)),
				first:         (c.AssetStart - 1 + sticky - 1) / sticky,
				unconstrained: !x.groupedNodes()[f],
			}
		}
	}
	return sequences
}

// at returns the variate of an index. Its position within its interval is that of its pass.
func (l levelSequence) at(index uint32) uint32 {
	draw := l.first + uint64(index)
	within := uint64(point(l.key, uint32(draw/l.levels)))
	return uint32((shuffled(l.key, l.levels, draw)<<32 + within) / l.levels)
}

// shuffled returns an element of an endless series of random permutations of 0 to n-1. Each is a Feistel network that is
// applied until its result is below n (cycle walking), and then a rotation, which makes every element uniform.
func shuffled(key, n, position uint64) uint64 {
	const rounds = 8
	key = sample.Mix64(key + position/n)
	half := (bits.Len64(n) + 1) / 2
	mask := uint64(1)<<half - 1

	x := position % n
	for {
		for round := range uint64(rounds) {
			low := x & mask
			x = low<<half | (x>>half^sample.Mix64(key^round<<32^low))&mask
		}
		if x < n {
			return (x + key%n) % n
		}
	}
}
