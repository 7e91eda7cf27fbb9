package evidence

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file tests the counted slices and selects the failing ones; Cover is its entry point.
//
// A slice is a conjunction of predicates, such as weather=fog ∧ light=low, and its order is their number. A slice
// with more predicates is narrower. A run is a predicate that spans adjacent levels. A slice's excess is its failures
// minus those expected at the overall rate. Many slices are tested at once, so significance is controlled by the false
// discovery rate (FDR).
//
// The parameter rate is always the failure rate of the remaining rows: those in no slice found so far. sc.dispersion is
// the variance of an error relative to that of a pass-or-fail outcome at that rate. Tests proceed in stages: a scan
// keeps the promising cells (hits), those get exact p-values (candidates), and the FDR selects the significant ones.

// Cell holds the counts of one slice and the result of testing it against the failure rate of the remaining rows.
type Cell struct {
	Slice space.Slice

	// Counting sets these (cellFromSums). The size of a cell is corrected in two steps:
	//
	//	rawRows    the rows counted                               100
	//	N          corrected for unequal weights and discounts     80
	//	Effective  also corrected for groups: N / design effect    40, at a design effect of 2
	//
	// K is the failures among the N.
	rawRows, N, K, Effective float64
	// weightInequality is the discounted row count divided by N: 1 if all weights are equal, and 1.25 above.
	weightInequality float64
	// groupSize is the number of the cell's rows in a row's group, itself included, averaged over rows.
	groupSize float64
	// A design effect is the variance of K relative to that of N independent failures. A test of grouped rows estimates
	// it again, without the variance that the cell itself explains. Otherwise the two are equal.
	designBeforeTest, designAfterTest float64

	// Testing sets Z, P and Q.

	// Z is the z-score of the excess.
	Z float64
	// P is the one-sided p-value. Q is the q-value: the smallest false discovery rate at which the cell is
	// significant (Benjamini-Hochberg).
	P, Q float64
	// table and index locate the cell's counts. For a slice with runs of levels, runs and index do.
	table *cellTable
	runs  *runTable
	index int

	// expected and variance are the posterior mean and variance of the slice's failure rate under prior. They
	// are set only on cells that Cover returns.
	expected, variance float64
	prior              *statistics.Prior
}

// Excess returns the number of failures above the number expected at the given rate.
func (c *Cell) Excess(rate float64) float64 { return c.K - c.N*rate }

// Cover finds failing slices by greedy sequential covering. It picks the significant cell with the highest
// z-score, adjusts its slice (adjustSlice), removes its rows, and repeats.
//
// It never tests a slice against wider or narrower ones. That would cost more in statistical power than
// redundant findings cost in samples, and removing rows eliminates the redundancy anyway.
//
// If sc.shrinks is set, Cover ranks cells after empirical Bayes shrinkage of their rates. That favours wider
// slices, which replicate on new rows, as surveys require. Decisions use the raw z-score, because it finds
// small slices that fail badly, and samples of those help a model most.
//
// rule, unless it is nil, may veto a narrowing.
//
// If onFirstPass is not nil, Cover calls it once with the overall failure rate and the number of testable cells of
// each order.
func (sc *SliceCounts) Cover(rule DescentRule, onFirstPass func(rate float64, tested []int)) (found []Cell) {
	var prior *statistics.Prior
	for len(found) < sc.Settings.Slices {
		rate, _ := sc.Rate()
		if rate <= 0 || rate >= 1 {
			break
		}

		significant, tested := sc.Significant(rate, len(found))
		if onFirstPass != nil {
			onFirstPass(rate, tested)
			onFirstPass = nil
		}
		if len(significant) == 0 {
			break
		}
		if sc.shrinks {
			prior = sc.fitPrior(rate, len(found), prior)
		}

		best := sc.adjustSlice(sc.best(significant, prior), significant, rate, rule)
		if prior != nil {
			best.prior = prior
			best.expected, best.variance = prior.Expect(best.K/best.designAfterTest, best.N/best.designAfterTest)
		}
		found = append(found, best)
		sc.Remove(best.Slice)
	}

	return found
}

// adjustSlice turns the best cell into the one to report. Each step may replace it, for example:
//
//	widen                fog ∧ model=a    → fog
//	preferSingleLevels   speed 3-4        → speed 4
//	descend              fog              → fog ∧ night
//	growRuns             fog ∧ speed 4    → fog ∧ speed 4-5
//	descendAfterGrowing  fog ∧ night      → fog ∧ night ∧ speed 4-5
//	preferRemembered     fog ∧ speed 4-5  → fog ∧ speed 4-6, as in an earlier round
func (sc *SliceCounts) adjustSlice(best Cell, significant []Cell, rate float64, rule DescentRule) Cell {
	if sc.grouped {
		best = widen(best, significant, rate, sc.Settings.Descent)
	}

	best = preferSingleLevels(best, significant) // a run may include further levels by chance
	best = descend(best, significant, rate, sc.Settings.Descent, rule)
	best = sc.growRuns(best, rate)
	if sc.shrinks && sc.Settings.Runs > 1 {
		best = sc.descendAfterGrowing(best, significant, rate, rule)
	}
	return sc.preferRemembered(best, sc.Remembered, rate)
}

// widen is the inverse of descend. Among the significant cells that drop predicates of c, it returns the one
// with the greatest excess, provided that c holds less than the given fraction of that excess.
//
// Grouped rows need this step. A predicate on a factor that varies within groups, such as the model that
// answered a question, keeps one row per group. That cell has no design effect, so it may score above the
// main effect, which would then be reported once for each model.
func widen(c Cell, significant []Cell, rate, fraction float64) Cell {
	widest := c
	for i := range significant {
		parent := &significant[i]
		dropsPredicates := len(parent.Slice) < len(c.Slice) && c.Within(parent.Slice) &&
			isPredicateSubset(c.Slice, parent.Slice)
		if !dropsPredicates {
			continue
		}

		excess := parent.Excess(rate)
		if c.Excess(rate) < fraction*excess && excess > widest.Excess(rate) {
			widest = *parent
		}
	}
	return widest
}

// isPredicateSubset reports whether a wider slice only drops predicates, and extends none.
func isPredicateSubset(s, wider space.Slice) bool {
	return !slices.ContainsFunc(wider, func(p space.Predicate) bool { return !slices.Contains(s, p) })
}

// A DescentRule reports whether a narrower cell may replace a wider one.
type DescentRule func(parent, child *Cell, rate float64) bool

// descend repeatedly moves from a cell to the significant narrower cell with the greatest excess, as long as
// that cell keeps the given fraction of the excess. Ties go to the first cell; cells without runs come first.
func descend(c Cell, significant []Cell, rate, fraction float64, rule DescentRule) Cell {
	for {
		minExcess := fraction * c.Excess(rate)
		next := -1
		for i := range significant {
			child := &significant[i]
			if !child.refines(&c) || child.Excess(rate) < minExcess {
				continue
			}
			if rule != nil && !rule(&c, child, rate) {
				continue
			}
			if next < 0 || child.Excess(rate) > significant[next].Excess(rate) {
				next = i
			}
		}

		if next < 0 {
			return c
		}
		c = significant[next]
	}
}

// refines reports whether the cell adds predicates to the slice of parent, but no run.
func (c *Cell) refines(parent *Cell) bool {
	return len(c.Slice) > len(parent.Slice) && c.Within(parent.Slice) && addsNoRun(c.Slice, parent.Slice)
}

// Within reports whether the cell's slice equals the given slice or lies inside it.
func (c *Cell) Within(slice space.Slice) bool { return c.Slice.Within(slice) }

// Significant returns the cells that pass the test, and the number tested of each order. It applies the
// Benjamini-Hochberg procedure across all orders, restricted to cells with enough rows to reach significance
// (Tarone 1990). Cells must also reach the minimum support and z-score. Slices with runs come last.
//
// The slices already found count as discoveries, because the false discovery rate applies to the whole list
// of findings, which grows as the search continues. Ignoring them would lose power.
func (sc *SliceCounts) Significant(rate float64, numFound int) (out []Cell, tested []int) {
	var hits []promisingCell
	var withRuns []Cell
	totalTests := 0
	totalRunTests := 0
	minRows := make([]float64, sc.Settings.Order)

	// Collect the promising cells of each order, and count the tests.
	for i := range minRows {
		order := i + 1
		orderHits, orderTests, orderMinRows := sc.hitsAndTestCount(order, rate)
		orderRunHits, orderRunTests := sc.runHitsAndTestCount(order, rate)
		hits = append(hits, orderHits...)
		withRuns = append(withRuns, orderRunHits...)
		tested = append(tested, orderTests+orderRunTests)
		totalTests += orderTests
		totalRunTests += orderRunTests
		minRows[i] = orderMinRows
	}

	// Compute exact p-values only for the cells that may matter. Every slice with runs might become a discovery, so
	// pruning counts them all as found.
	var candidates []Cell
	for _, h := range sc.pruneHits(hits, totalTests, numFound+len(withRuns)) {
		c := sc.cell(h.table, h.cell)
		sc.setZAndP(&c, rate)
		if c.Z >= sc.Settings.MinimumZ && c.N/c.designBeforeTest >= minRows[h.table.order-1] {
			candidates = append(candidates, c)
		}
	}

	if totalRunTests == 0 {
		candidates = benjaminiHochberg(candidates, totalTests, numFound)
	} else {
		candidates = weightedBenjaminiHochberg(candidates, withRuns, totalTests, totalRunTests, numFound)
	}

	// Decode the slices of the significant cells only.
	for _, c := range candidates {
		if c.Q <= sc.Settings.FalseDiscovery {
			c.Slice = sc.Slice(&c)
			out = append(out, c)
		}
	}
	return out, tested
}

// promisingCell is a cell that may reach the minimum z-score. z approximates its z-score, and is infinite
// where the z-score does not bound the binomial tail: the scan of plain row counts (search_score_filter.go) makes it so
// if the rate exceeds 1/4 and the cell has more than n·(1-rate) failures. pruneHits then keeps the cell.
type promisingCell struct {
	table *cellTable
	cell  int
	z     float64
}

// pruneHits drops cells that cannot affect the set of significant cells, so that few need an exact p-value.
//
// Among T tests, a cell with p-value p is significant only if p <= FDR·(r+a)/T, where r cells have a p-value
// of at most p and a slices were already found. Cells with larger p-values play no part. A binomial tail is
// never below the normal tail at the same z-score, so r is at most the number of cells that reach the z-score
// of p.
func (sc *SliceCounts) pruneHits(hits []promisingCell, tests, numFound int) []promisingCell {
	if !sc.unweighted() || sc.graded {
		return hits // the bound holds only for binomial counts
	}

	// Dropping cells lowers r and so tightens the bound. Repeat until no cell is dropped.
	for {
		// The factor 2 is a generous margin for rounding error.
		maxP := 2 * sc.Settings.FalseDiscovery * float64(len(hits)+numFound) / float64(max(tests, 1))
		if maxP >= .5 { // the z-score of such a p-value is not positive
			break
		}
		minZ := statistics.NormalQuantile(maxP)
		before := len(hits)
		hits = slices.DeleteFunc(hits, func(h promisingCell) bool { return h.z < minZ })
		if len(hits) == before {
			break
		}
	}
	return hits
}

// hitsAndTestCount returns the promising cells of an order and the number of cells with enough rows to reach
// significance. minRows is the number of rows required.
func (sc *SliceCounts) hitsAndTestCount(order int, rate float64) (hits []promisingCell, tests int, minRows float64) {
	hits, counts := sc.scan(order, rate)
	// The p-value of n rows is at least rate^n. If even that misses the strictest threshold, the cell is
	// neither tested nor counted as a test.
	minRows = math.Log(sc.Settings.FalseDiscovery/float64(max(lists.Sum(counts), 1))) / math.Log(rate)

	// counts covers the cells with the minimum support. Count again only if minRows is the stricter requirement.
	if minRows > sc.Settings.MinimumSupport/sc.dispersion {
		tables := sc.tablesOfOrder(order)
		sc.executor.run(len(tables), func(i int) { counts[i] = sc.countTestable(tables[i], minRows) })
	}
	return hits, lists.Sum(counts), minRows
}

// TestCells tests the cells of an order. It returns those that reach the minimum z-score, and the number that
// have the minimum support.
func (sc *SliceCounts) TestCells(order int, rate float64) (found []Cell, supported int) {
	hits, counts := sc.scan(order, rate)
	for _, h := range hits {
		c := sc.cell(h.table, h.cell)
		sc.setZAndP(&c, rate)
		if c.Z >= sc.Settings.MinimumZ {
			found = append(found, c)
		}
	}
	return found, lists.Sum(counts)
}

// scan returns the promising cells of an order and, per table, the number of cells with the minimum support.
func (sc *SliceCounts) scan(order int, rate float64) (hits []promisingCell, supported []int) {
	tables := sc.tablesOfOrder(order)
	found := make([][]promisingCell, len(tables))
	supported = make([]int, len(tables))
	scanTable := func(i int) { found[i], supported[i] = sc.promisingCells(tables[i], rate) }
	if sc.unweighted() { // a faster scan for plain row counts
		s := sc.newScoreFilter(rate)
		scanTable = func(i int) { found[i], supported[i] = s.hits(tables[i]) }
	}
	sc.executor.run(len(tables), scanTable)
	return slices.Concat(found...), supported
}

// promisingCells returns the cells of a table that reach the minimum z-score, and the number with the minimum support.
func (sc *SliceCounts) promisingCells(table *cellTable, rate float64) (hits []promisingCell, supported int) {
	for i := range table.keys {
		if c := sc.cell(table, i); c.Effective >= sc.Settings.MinimumSupport {
			supported++
			sc.setZ(&c, rate)
			if c.Z >= sc.Settings.MinimumZ {
				hits = append(hits, promisingCell{table, i, c.Z})
			}
		}
	}
	return hits, supported
}

// countTestable counts the cells of a table that have the minimum support and an effective size of minRows or more.
func (sc *SliceCounts) countTestable(table *cellTable, minRows float64) (n int) {
	for i := range table.keys {
		if c := sc.cell(table, i); c.Effective >= sc.Settings.MinimumSupport && c.N/c.designBeforeTest >= minRows {
			n++
		}
	}
	return n
}

// benjaminiHochberg sets the candidates' q-values, given the total number of tests and the number of slices
// already found.
//
// Tests that produced no candidate are left out of the ranking, which is conservative: it can only make
// q-values larger.
func benjaminiHochberg(candidates []Cell, tests, numFound int) []Cell {
	order := lists.Indices(len(candidates))
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(candidates[a].P, candidates[b].P) })
	q := 1.0
	for rank := len(order); rank >= 1; rank-- {
		c := &candidates[order[rank-1]]
		q = min(q, c.P*float64(tests)/float64(rank+numFound))
		c.Q = q
	}
	return candidates
}
