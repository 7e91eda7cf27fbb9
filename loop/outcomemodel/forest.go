package outcomemodel

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file fits a regression forest of extremely randomised trees (Geurts et al. 2006): each node takes the best of a
// few random splits. The trees are stored as [space.FocusTree], whose leaves hold integer scores.

const (
	// trees is the size of a forest, and minLeaf the fewest rows in a leaf.
	trees   = 16
	minLeaf = 2
	// minCandidates and maxCandidates bound the random splits of which a node takes the best. Each factor offers one.
	minCandidates = 4
	maxCandidates = 32
)

// forest predicts a number that is not negative. Its trees store predictions as integer scores, below
// space.FocusScores. unit converts a score back: the largest target has the highest score.
type forest struct {
	space.Focus
	space *space.Space
	unit  float64
}

func (f *forest) predict(features []uint32) float64 {
	return float64(f.Score(f.space, features)) * f.unit
}

// mean accumulates a weighted mean: the number of values, their total weight, and their weighted sum.
type mean struct{ n, weight, sum float64 }

func (m *mean) add(value, weight float64) {
	m.n++
	m.weight += weight
	m.sum += float64(value * weight) // the conversion prevents a fused multiply-add (I4)
}

func (m *mean) value() float64 { return m.sum / m.weight }

// leaf is a node of a growing tree, with its rows and its best split (factor and threshold). node is its index in the
// tree. gain is the split's reduction of the squared error, or 0 if there is no split to make.
type leaf struct {
	node, factor int
	rows         []int
	threshold    uint32
	gain         float64
}

// fit fits a forest that predicts targets, which has a value for each row. Some target must be positive. Each tree has
// at most the given number of leaves. Rows are weighted by their Discount, which depends on their age.
func (p *Problem) fit(targets []float64, leaves int) *forest {
	f := &forest{space: p.Space, unit: slices.Max(targets) / (space.FocusScores - 1)}
	for range trees {
		// The tree is parallel arrays, by node. A leaf has Child 0, and its score as its Value. An inner node has the
		// first of its two adjacent children as its Child, and its threshold as its Value.
		var tree space.FocusTree

		// addLeaf appends a leaf that predicts the mean target of its rows, and finds that leaf's best split.
		var open []*leaf
		addLeaf := func(rows []int) {
			var m mean
			for _, i := range rows {
				m.add(targets[i], p.Rows[i].Discount)
			}
			l := &leaf{node: len(tree.Child), rows: rows}
			p.findSplit(l, targets)
			open = append(open, l)
			tree.Child = append(tree.Child, 0)
			tree.Factor = append(tree.Factor, 0)
			tree.Value = append(tree.Value, uint32(m.value()/f.unit))
		}

		// Grow the tree best-first: always split the leaf with the greatest gain.
		addLeaf(lists.Indices(len(targets)))
		for range leaves - 1 {
			best := slices.MaxFunc(open, func(a, b *leaf) int { return cmp.Compare(a.gain, b.gain) })
			if best.gain == 0 {
				break
			}

			// Turn the leaf into an inner node. Without a gain, it is never chosen again.
			best.gain = 0
			tree.Child[best.node] = uint16(len(tree.Child))
			tree.Factor[best.node] = uint16(best.factor)
			tree.Value[best.node] = best.threshold
			for side := range 2 {
				rows := lists.Filter(best.rows, func(i int) bool {
					return p.side(i, best.factor, best.threshold) == side
				})
				addLeaf(rows)
			}
		}
		f.Trees = append(f.Trees, tree)
	}

	return f
}

// side returns the child, 0 or 1, to which a split sends a row.
func (p *Problem) side(row, factor int, threshold uint32) int {
	if space.GoesLeft(&p.Space.Factors[factor], p.Rows[row].Features[factor], threshold) {
		return 0
	}
	return 1
}

// findSplit gives a leaf the best of some splits, each at the feature of a random row.
func (p *Problem) findSplit(l *leaf, targets []float64) {
	factors := lists.Filter(p.Random.Perm(len(p.Space.Factors)), p.uses)

	// Try each factor once, within the bounds. p.candidates asks for more splits; factors then repeat.
	candidates := min(max(len(factors), minCandidates, p.candidates), maxCandidates)
	for candidate := range candidates {
		factor := factors[candidate%len(factors)]
		randomRow := l.rows[p.Random.IntN(len(l.rows))]
		threshold := p.Rows[randomRow].Features[factor]

		var sides [2]mean
		for _, i := range l.rows {
			sides[p.side(i, factor, threshold)].add(targets[i], p.Rows[i].Discount)
		}

		// A split reduces the squared error by w0·w1/(w0+w1) times the squared difference of the sides' means. An empty
		// side makes that NaN, but fails the test of minLeaf.
		difference := sides[0].value() - sides[1].value()
		gain := difference * difference / (1/sides[0].weight + 1/sides[1].weight)
		if min(sides[0].n, sides[1].n) >= minLeaf && gain > l.gain {
			l.gain = gain
			l.factor = factor
			l.threshold = threshold
		}
	}
}
