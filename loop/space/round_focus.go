package space

import (
	"math"
	"slices"
	"sync"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
)

// Focus concentrates a round's curriculum component on the scenarios from which a model has most to learn. That
// component is the one drawn over OverCurriculum: the base, tilted towards levels that fail. A focus works by
// rejection sampling: a forest of regression trees scores each draw, and the score determines the probability of
// keeping it. That takes only integer arithmetic, so all machines draw the same scenarios (I4). Package outcomemodel
// fits the forest.
type Focus struct {
	Trees []FocusTree `json:"trees"`
	// Keep divides the scores into equal ranges. A draw in range i is kept with probability (Keep[i]+1)/256.
	Keep []uint8 `json:"keep"`
	// Bans are slices whose draws are kept with the lowest probability.
	Bans []Slice `json:"bans,omitempty"`
}

// FocusTree is a regression tree, whose root is node 0. Each slice has an element for each node.
type FocusTree struct {
	// Child is the first of a node's two adjacent children, or 0 for a leaf.
	Child []uint16 `json:"child"`
	// Factor is the index of the factor that a node tests. A leaf does not use it.
	Factor []uint16 `json:"factor"`
	// Value is the threshold of [GoesLeft], or a leaf's score, below FocusScores.
	Value []uint32 `json:"value"`
}

// FocusScores is the number of distinct scores.
const FocusScores = 1 << 16

// Features returns a number for each factor of a scenario: its code, followed by eight bits of a numeric value's
// position in its bin. Without Fractions, that is the middle.
func Features(s *Space, x Scenario) []uint32 {
	return lists.Tabulate(len(x.Codes), func(f int) uint32 {
		position := uint32(128)
		if x.Fractions != nil && s.Factors[f].Kind == Numeric && x.Codes[f].IsLevel() {
			position = x.Fractions[f] >> 24 // the highest 8 of its 32 bits
		}
		return uint32(x.Codes[f])<<8 | position
	})
}

// GoesLeft reports whether a feature leads to the first child of a node. The test is feature <= threshold for an
// ordered factor, and equality for a categorical one.
func GoesLeft(f *Factor, feature, threshold uint32) bool {
	return feature == threshold || (feature < threshold && f.Kind != Categorical)
}

// Leaf returns the node in which a scenario's features end.
func (t *FocusTree) Leaf(s *Space, features []uint32) (node uint16) {
	for t.Child[node] != 0 {
		factor := t.Factor[node]
		left := GoesLeft(&s.Factors[factor], features[factor], t.Value[node])
		node = t.Child[node]
		if !left {
			node++
		}
	}
	return node
}

// Score returns the mean score of the trees.
func (f *Focus) Score(s *Space, features []uint32) (score int) {
	for i := range f.Trees {
		score += int(f.Trees[i].Value[f.Trees[i].Leaf(s, features)])
	}
	return score / len(f.Trees)
}

// Kept returns the probability of keeping a draw, in units of 1/256.
func (f *Focus) Kept(s *Space, x Scenario) int {
	if slices.ContainsFunc(f.Bans, func(ban Slice) bool { return ban.Matches(x.Codes) }) {
		return 1
	}
	score := f.Score(s, Features(s, x))
	return int(f.Keep[score*len(f.Keep)/FocusScores]) + 1
}

// fits reports whether the focus is well formed and refers only to factors and levels of the space. Children must
// come after their parent, so that Leaf terminates.
func (f *Focus) fits(s *Space) bool {
	for _, t := range f.Trees {
		nodes := len(t.Child)
		if nodes == 0 || nodes > math.MaxUint16 || len(t.Factor) != nodes || len(t.Value) != nodes {
			return false
		}

		for node, child := range t.Child {
			isLeaf := child == 0 && t.Value[node] < FocusScores
			isSplit := int(child) > node && int(child)+1 < nodes && int(t.Factor[node]) < len(s.Factors)
			if !isLeaf && !isSplit {
				return false
			}
		}
	}

	invalidBan := slices.ContainsFunc(f.Bans, func(ban Slice) bool { return s.ValidateSlice("", ban) != nil })
	return len(f.Trees) > 0 && len(f.Keep) > 0 && !invalidBan
}

// focusDraws is the number of draws from which a focused component's density is normalised, and its counts estimated.
const focusDraws = 4096

// focusSampler draws a component that has a focus.
type focusSampler struct {
	*Focus
	unfocused ComponentSampler
	// sumKept returns the sum of Kept over focusDraws unfocused draws.
	sumKept func() uint64
	// keepCoordinate decides which points of the Kronecker sequence are kept.
	keepCoordinate kroneckerCoordinate
}

// setFocus makes a curriculum's sampler follow its arm's focus, if there is one. A round may have two arms, each with
// its own components: the main one, and a canary.
func (p *ComponentSampler) setFocus(r *Round) error {
	focus := r.Focus
	if p.Component.Canary {
		focus = r.Canary.Focus
	}
	if focus == nil || p.Component.Over != OverCurriculum {
		return nil
	}
	if !focus.fits(p.space) {
		return invalid.Errorf("round", "the focus does not fit the space")
	}

	// sumKept normalises the component's density. It is computed on first use, without sticky factors: those
	// repeat a value over many draws, so the draws would cover fewer scenarios.
	nonSticky := *p
	nonSticky.Sticky = nil
	p.focus = &focusSampler{
		Focus:          focus,
		unfocused:      *p,
		keepCoordinate: newCoordinate(r, p.Component, keepStep),
		sumKept: sync.OnceValue(func() (sum uint64) {
			for index := range uint32(focusDraws) {
				if x, err := DrawScenario(nonSticky.space, &nonSticky, index); err == nil {
					sum += uint64(focus.Kept(nonSticky.space, x))
				}
			}
			return sum
		}),
	}
	return nil
}

// keeps reports whether a uniform variate keeps a draw. The probability rises from 0 to 1 as Kept goes from low to
// high, which are in units of 1/focusDraws.
func (f *focusSampler) keeps(x Scenario, variate uint32, low, high uint64) bool {
	threshold := low + (uint64(variate)*(high-low))>>32
	return threshold < uint64(f.Kept(f.unfocused.space, x))*focusDraws
}

// draw returns the first kept candidate for an index. The n-th candidates of all indices form one low-discrepancy
// sequence.
//
// Plain rejection sampling would discard most points of the Kronecker sequence, and their even spread with them. So
// such a point is always kept if its Kept is at least the mean, and otherwise in proportion. Later candidates supply
// the density that is then missing: the excess of Kept over its mean. This is a maximal coupling: the density is the
// same, and no rule keeps more of the points.
func (f *focusSampler) draw(index uint32) (x Scenario, err error) {
	candidates := f.unfocused
	var low uint64
	if candidates.kronecker != nil {
		low = f.sumKept()
		x, err = DrawScenario(candidates.space, &candidates, index)
		if err != nil || f.keeps(x, f.keepCoordinate.at(index), 0, low) {
			return x, err
		}
		candidates.kronecker = nil
		candidates.rekey()
	}

	// The bound is reached only if next to no scenario exceeds the mean. Any candidate will do then.
	for range maxDraws {
		x, err = DrawScenario(candidates.space, &candidates, index)

		// Whether to keep x is decided by another sequence than the factors', whose key is the complement of redrawKey.
		if err != nil || f.keeps(x, point(^candidates.redrawKey, index), low, 256*focusDraws) {
			break
		}
		candidates.rekey()
	}
	return x, err
}

// rekey hashes the keys, which select the sequences of the factors and of redraws, to get independent draws.
func (p *ComponentSampler) rekey() {
	p.keys = lists.Map(p.keys, sample.Mix64)
	p.redrawKey = sample.Mix64(p.redrawKey)
	p.assetLevels = nil
}
