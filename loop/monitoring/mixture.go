package monitoring

import "hone/internal/lists"

// A night with more hard examples has more failures, although the model is no worse. Each level therefore gets a ratio:
// its recent failure rate over that of all its factor's levels. A night's hardness is the product, over the factors, of
// its rows' mean ratio. Rows with an unknown level thus count like the night's others.

// numberedLevels gives each level and factor of some pools a number, so that they can index lists.
type numberedLevels struct {
	pools   []pool
	levels  []Level
	factor  []int   // by level
	inPool  [][]int // the level of each entry of a pool's Levels
	factors int
}

func numberLevels(pools []pool) *numberedLevels {
	n := &numberedLevels{pools: pools, inPool: make([][]int, len(pools))}
	levels := map[Level]int{}
	factors := map[string]int{}
	for t := range pools {
		for _, l := range pools[t].Levels {
			if _, isKnown := factors[l.Factor]; !isKnown {
				factors[l.Factor] = len(factors)
			}
			if _, isKnown := levels[l.Level]; !isKnown {
				levels[l.Level] = len(n.levels)
				n.levels = append(n.levels, l.Level)
				n.factor = append(n.factor, factors[l.Factor])
			}
			n.inPool[t] = append(n.inPool[t], levels[l.Level])
		}
	}
	n.factors = len(factors)
	return n
}

// mixture rates the hardness of any pool by the failure rates before one pool.
type mixture struct {
	*numberedLevels
	// rate is the earlier failure rate of all examples. earlier has the counts of each level, and ofFactor their sums.
	rate              float64
	earlier, ofFactor []Count
	// meanRatios caches, by pool, the mean ratio of each factor.
	meanRatios map[int][]float64
}

// before returns the mixture by which a pool is judged.
func (n *numberedLevels) before(t int) *mixture {
	m := &mixture{
		numberedLevels: n,
		earlier:        make([]Count, len(n.levels)),
		ofFactor:       make([]Count, n.factors),
		meanRatios:     map[int][]float64{},
	}
	add := func(s int, wanted func(factor int) bool) {
		for i, level := range n.inPool[s] {
			if factor := n.factor[level]; wanted(factor) {
				m.earlier[level] = m.earlier[level].Plus(n.pools[s].Levels[i].Count)
				m.ofFactor[factor] = m.ofFactor[factor].Plus(n.pools[s].Levels[i].Count)
			}
		}
	}

	// The last nights are left out if others remain, because a rise may have begun in them.
	end := max(t-recentNights, min(t, recentNights))
	var total Count
	for s := max(0, end-usualNights); s < end; s++ {
		total = total.Plus(n.pools[s].Count)
		add(s, func(int) bool { return true })
	}
	m.rate = smoothedRate(total)

	// A factor that has just been added has only those nights.
	isNew := lists.Map(m.ofFactor, func(c Count) bool { return c.Rows == 0 })
	for s := end; s < t; s++ {
		add(s, func(factor int) bool { return isNew[factor] })
	}
	return m
}

func smoothedRate(c Count) float64 { return (c.Failures + .5) / (c.Rows + 1) }

// hardness returns the hardness of a pool from all factors but one. ownFactor is -1 to leave none out.
func (m *mixture) hardness(t, ownFactor int) float64 {
	if m.meanRatios[t] == nil {
		m.meanRatios[t] = m.meanRatiosOf(t)
	}

	product := 1.0
	for factor, ratio := range m.meanRatios[t] {
		if factor != ownFactor {
			product *= ratio
		}
	}
	return product
}

func (m *mixture) meanRatiosOf(t int) []float64 {
	// Each factor starts with one row of ratio 1, so that a factor without rows has no effect.
	rows := make([]float64, m.factors)
	ratios := make([]float64, m.factors)
	for i, level := range m.inPool[t] {
		ratio := (m.earlier[level].Failures + 1) / (m.earlier[level].Rows*smoothedRate(m.ofFactor[m.factor[level]]) + 1)
		rows[m.factor[level]] += m.pools[t].Levels[i].Rows
		ratios[m.factor[level]] += m.pools[t].Levels[i].Rows * ratio
	}
	for factor := range ratios {
		ratios[factor] = (ratios[factor] + 1) / (rows[factor] + 1)
	}
	return ratios
}

// SinceNight compares the last nights of a series with those before the night onset, which must not be the first.
func SinceNight(nights []Night, onset int) Excess {
	var earlier, latest pool
	for _, n := range lastOf(nights[:onset], usualNights) {
		earlier.Add(&n)
	}
	for _, n := range lastOf(nights[onset:], recentNights) {
		latest.Add(&n)
	}

	usual := latest.Rows * earlier.Rate()
	expected := usual * numberLevels([]pool{earlier, latest}).before(1).hardness(1, -1)
	return Excess{Count: latest.Count, Usual: usual, Expected: min(expected, latest.Rows)}
}
