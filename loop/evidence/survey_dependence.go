package evidence

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/mathext"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file infers from a user's table which factors depend on each other, for drafting a space. A factor is a
// categorical column, and its levels are its values. A conditional factor has a value only at some levels of another
// factor (see Draft.When).

// Dependence is an edge of the tree that Tree fits: a factor's distribution conditional on its parent.
type Dependence struct {
	// On is the index of the parent factor.
	On int
	// Rows holds the shares of this factor's levels for each level of On, in whole millionths that sum to
	// one. It is nil for a level at which this factor is absent.
	Rows [][]float64
	// Information is the bias-corrected mutual information of the two factors, in nats. Counted is the number
	// of rows in which both are known.
	Information float64
	Counted     int
}

const (
	// dependenceAlpha is the family-wise error rate: the probability that Tree finds any dependence when all
	// factors are independent.
	dependenceAlpha = .01
	// minInformation is the minimum mutual information of a dependence, in nats, because with many rows even
	// a negligible dependence is significant. It corresponds to a Cramér's V of .06 for two binary factors.
	minInformation = .002
	// maxTable limits the size of a conditional table. A larger one could neither be read by a user nor
	// estimated from the rows.
	maxTable = 4096
)

// Tree fits a Chow-Liu tree to the rows: the maximum-likelihood model in which each factor depends on at most
// one other (Chow and Liu 1968). A parent must be present wherever its child is.
//
// Two factors count as dependent only if they pass a likelihood ratio test (G-test), with Bonferroni's
// correction for all pairs and Williams's for small counts. The rows of a group count as one row. A row in
// which either factor is unknown is ignored for that pair.
//
// Tree returns each factor's dependence, nil if it has none, and a topological order of the factors. draft is
// the result of Draft on the same rows.
func (r *Rows) Tree(draft *Draft) (tree []*Dependence, order []int) {
	factors := len(r.Codes)
	tree = make([]*Dependence, factors)

	// Test every pair of factors. A large table is subsampled, to bound the work.
	var edges []factorEdge
	stride := max(1, int(float64(len(r.Error))*statistics.Choose(factors, 2)/maxDraftWork))
	weights := r.groupWeights()
	for a := range factors {
		for b := a + 1; b < factors; b++ {
			if len(r.Space.Factors[a].Levels)*len(r.Space.Factors[b].Levels) > maxTable {
				continue
			}
			e := r.edge(a, b, stride, weights)
			if e.p*statistics.Choose(factors, 2) <= dependenceAlpha && e.information >= minInformation {
				edges = append(edges, e)
			}
		}
	}

	lists.SortByDescending(edges, func(e factorEdge) float64 { return e.information })
	chosen := r.spanningForest(edges, draft.When)
	order = draft.topologicalOrder(chosen)

	for f, e := range chosen {
		if e != nil {
			tree[f] = r.dependence(f, e, draft.When[f])
		}
	}
	return tree, order
}

// factorEdge is a candidate edge of the tree: the measured dependence between two factors.
type factorEdge struct {
	a, b int
	// information is the bias-corrected mutual information in nats, and p the p-value of the independence test.
	information, p float64
	counted        int
}

// other returns the end of the edge that is not f.
func (e *factorEdge) other(f int) int { return e.a + e.b - f }

// groupWeights returns a row weight for each group, such that its rows sum to one, or nil if there are no groups.
func (r *Rows) groupWeights() []float64 {
	if r.Group == nil {
		return nil
	}

	var weights []float64
	for _, g := range r.Group {
		for int(g) >= len(weights) {
			weights = append(weights, 0)
		}
		weights[g]++
	}

	for g := range weights {
		weights[g] = 1 / weights[g]
	}
	return weights
}

// pairTable is the contingency table of two factors, with a row for each level of the first factor and a column for
// each level of the second.
type pairTable struct {
	// counts is in row-major order.
	counts, rowTotals, columnTotals []float64
	// total is the sum of counts, and counted the unweighted number of observations.
	total   float64
	counted int
}

// crossTabulate counts every stride-th row in which both factors are known. weights is the result of groupWeights, or
// nil.
func (r *Rows) crossTabulate(a, b, stride int, weights []float64) pairTable {
	height := len(r.Space.Factors[a].Levels)
	width := len(r.Space.Factors[b].Levels)
	table := pairTable{
		counts:       make([]float64, height*width),
		rowTotals:    make([]float64, height),
		columnTotals: make([]float64, width),
	}

	for i := 0; i < len(r.Codes[a]); i += stride {
		x := r.Codes[a][i]
		y := r.Codes[b][i]
		if !x.IsLevel() || !y.IsLevel() {
			continue
		}

		w := 1.0
		if weights != nil {
			w = weights[r.Group[i]]
		}

		table.counted++
		table.counts[int(x)*width+int(y)] += w
		table.rowTotals[x] += w
		table.columnTotals[y] += w
		table.total += w
	}
	return table
}

// edge measures the dependence between two factors on every stride-th row. Under independence, the G statistic has a
// chi-squared distribution, so the log-likelihood ratio has a mean of half the degrees of freedom: that is its bias.
func (r *Rows) edge(a, b, stride int, weights []float64) factorEdge {
	table := r.crossTabulate(a, b, stride, weights)
	n := table.total
	e := factorEdge{a: a, b: b, p: 1, counted: table.counted}

	// The log-likelihood ratio against independence is n times the mutual information, and half the G statistic.
	likelihood := 0.0
	for x, rowTotal := range table.rowTotals {
		for y, columnTotal := range table.columnTotals {
			if c := table.counts[x*len(table.columnTotals)+y]; c > 0 {
				likelihood += c * math.Log(c*n/(rowTotal*columnTotal))
			}
		}
	}

	rows, inverseRows := occurringLevels(table.rowTotals, n)
	columns, inverseColumns := occurringLevels(table.columnTotals, n)
	degreesOfFreedom := (rows - 1) * (columns - 1)
	if degreesOfFreedom <= 0 || n < 2 {
		return e
	}

	// Williams's correction (1976) keeps the test valid for small counts.
	correction := 1 + (inverseRows-1)*(inverseColumns-1)/(6*n*degreesOfFreedom)
	e.information = max(0, likelihood-degreesOfFreedom/2) / n
	e.p = mathext.GammaIncRegComp(degreesOfFreedom/2, max(0, likelihood)/correction) // the chi-squared tail
	return e
}

// occurringLevels returns the number of levels that occur, and the sum of n/count over them.
func occurringLevels(counts []float64, n float64) (levels, inverse float64) {
	for _, c := range counts {
		if c > 0 {
			levels++
			inverse += n / c
		}
	}
	return levels, inverse
}

// spanningForest chooses each factor's parent edge. Unconditional factors get a maximum spanning forest, with
// each tree rooted at its first factor. A conditional factor gets its strongest edge to a factor that is
// present wherever it is. Edges that would exceed a space's limit on tables are dropped, the weakest first.
//
// edges are sorted by descending strength, and each has a < b. when[f] is the condition under which factor f is
// present, or nil if it always is. The result is nil for a factor without a parent.
func (r *Rows) spanningForest(edges []factorEdge, when []*space.LevelSet) []*factorEdge {
	// reserve deducts an edge's conditional table from the limit, and reports whether it fitted.
	cellsLeft := space.MaxTables
	reserve := func(e *factorEdge) bool {
		size := len(r.Space.Factors[e.a].Levels) * len(r.Space.Factors[e.b].Levels)
		if size > cellsLeft {
			return false
		}
		cellsLeft -= size
		return true
	}

	// Kruskal's algorithm: the edges are sorted by strength, and root is a union-find structure over the factors.
	chosen := make([]*factorEdge, len(when))
	forest := make([][]*factorEdge, len(when))
	root := lists.Indices(len(when))
	find := func(f int) int {
		for root[f] != f {
			f = root[f]
		}
		return f
	}

	for i := range edges {
		e := &edges[i]
		switch {
		case when[e.a] == nil && when[e.b] == nil:
			a := find(e.a)
			b := find(e.b)
			if a != b && reserve(e) {
				root[max(a, b)] = min(a, b)
				forest[e.a] = append(forest[e.a], e)
				forest[e.b] = append(forest[e.b], e)
			}
		case when[e.a] == nil: // only b is conditional, so b is the child
			if chosen[e.b] == nil && reserve(e) {
				chosen[e.b] = e
			}
		case when[e.b] == nil: // only a is conditional
			if chosen[e.a] == nil && reserve(e) {
				chosen[e.a] = e
			}
		default: // both are conditional: b may be the child if a is present wherever b is
			if chosen[e.b] == nil && implies(when[e.b], when[e.a]) && reserve(e) {
				chosen[e.b] = e
			}
		}
	}

	// Direct the forest's edges away from each tree's root.
	var descend func(f int)
	descend = func(f int) {
		for _, e := range forest[f] {
			if child := e.other(f); chosen[f] != e {
				chosen[child] = e
				descend(child)
			}
		}
	}

	for f := range when {
		if when[f] == nil && find(f) == f {
			descend(f)
		}
	}
	return chosen
}

// implies reports whether a holds only where b does.
func implies(a, b *space.LevelSet) bool {
	if a.Factor != b.Factor {
		return false
	}
	return !slices.ContainsFunc(a.Levels, func(l int) bool { return !b.Contains(l) })
}

// topologicalOrder keeps the factors in their order, except that each comes after its parent and after the factor
// that its condition names.
func (d *Draft) topologicalOrder(chosen []*factorEdge) []int {
	order := make([]int, 0, len(chosen))
	placed := make([]bool, len(chosen))
	for len(order) < len(chosen) {
		for f := range chosen {
			awaitsParent := chosen[f] != nil && !placed[chosen[f].other(f)]
			awaitsCondition := d.When[f] != nil && !placed[d.When[f].Factor]
			if placed[f] || awaitsParent || awaitsCondition {
				continue
			}
			placed[f] = true
			order = append(order, f)
			break
		}
	}
	return order
}

// dependence estimates the conditional distribution of factor f given its parent. Parent levels with few rows
// are shrunk towards the marginal distribution. when is f's condition, or nil.
func (r *Rows) dependence(f int, e *factorEdge, when *space.LevelSet) *Dependence {
	parent := e.other(f)
	d := &Dependence{On: parent, Information: e.information, Counted: e.counted}
	width := len(r.Space.Factors[f].Levels)
	counts := make([][]float64, len(r.Space.Factors[parent].Levels))
	totals := make([]float64, len(r.Space.Factors[parent].Levels))
	marginal := make([]float64, width)
	for l := range counts {
		counts[l] = make([]float64, width)
	}

	for i, x := range r.Codes[parent] {
		if y := r.Codes[f][i]; x.IsLevel() && y.IsLevel() {
			counts[x][y]++
			totals[x]++
			marginal[y]++
		}
	}

	n := lists.Sum(marginal)
	for l := range marginal {
		marginal[l] /= n
	}

	prior := priorStrength(counts, totals, marginal)
	for l := range counts {
		if space.AbsentAt(when, parent, l) {
			d.Rows = append(d.Rows, nil) // f is absent at this level of its parent
			continue
		}
		for y := range counts[l] {
			counts[l][y] += prior * marginal[y]
		}
		d.Rows = append(d.Rows, millionths(counts[l]))
	}
	return d
}

// priorStrength chooses the shrinkage strength: the number of pseudo-rows from the marginal distribution to
// add at each parent level. It maximises the leave-one-out likelihood.
func priorStrength(counts [][]float64, totals, marginal []float64) float64 {
	best := 1.0
	bestLikelihood := math.Inf(-1)
	for prior := 1.0; prior <= 1<<16; prior *= 2 {
		likelihood := 0.0
		for l := range counts {
			for y, c := range counts[l] {
				if c > 0 {
					likelihood += c * math.Log((c-1+prior*marginal[y])/(totals[l]-1+prior))
				}
			}
		}

		if likelihood > bestLikelihood {
			best = prior
			bestLikelihood = likelihood
		}
	}

	return best
}
