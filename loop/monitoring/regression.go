package monitoring

import (
	"math"

	"hone/loop/statistics"
)

const (
	// A version is worse if McNemar's statistic exceeds worseScore, and the odds ratio of a failure worseRatio.
	worseScore = 3
	worseRatio = 1.36
	// A later version has repaired that if its odds are within repairedRatio of those before the regression.
	repairedRatio = 1.15
)

// Pair compares a version with its predecessor on the examples that both were evaluated on. The zero value has none.
type Pair struct {
	// Rows exceeds Examples if an example has several outcomes, such as one for each object.
	Examples, Rows float64
	Before, After  float64 // the failures, or the summed losses
	// SquaredBefore sums the squares of the older version's losses.
	SquaredBefore float64
	// Squares sums the squared difference in failures over the groups of examples. If each group is one row, it is
	// the number of rows on which the versions disagree.
	Squares float64
}

// Plus returns the comparison on the examples of both pairs.
func (p Pair) Plus(other Pair) Pair {
	return Pair{
		Examples:      p.Examples + other.Examples,
		Rows:          p.Rows + other.Rows,
		Before:        p.Before + other.Before,
		After:         p.After + other.After,
		SquaredBefore: p.SquaredBefore + other.SquaredBefore,
		Squares:       p.Squares + other.Squares,
	}
}

// effect returns the log odds ratio. That of a metric is in the unit of the pair first, so that the effects of
// successive pairs can be added.
func (p Pair) effect(m Measure, first Pair) float64 {
	if !m.isRate() {
		unit := m.unit(Count{first.Rows, first.Before, first.SquaredBefore})
		return statistics.Ratio(p.After-p.Before, p.Rows) / unit
	}
	odds := func(failures float64) float64 { return (failures + .5) / (p.Rows - failures + .5) }
	return math.Log(odds(p.After) / odds(p.Before))
}

// isWorse applies the paired test, with a minimum effect.
func (p Pair) isWorse(m Measure) bool {
	return statistics.SignFlipScore(p.After-p.Before, p.Squares) > worseScore && p.effect(m, p) > math.Log(worseRatio)
}

// findRegressions returns the episodes in which a line's versions are worse than an earlier one. An episode lasts until
// a version has repaired the regression, or shares no examples with its predecessor.
func findRegressions(m Measure, pairs []Pair) (episodes []episode) {
	for found := range pairs {
		if !pairs[found].isWorse(m) {
			continue
		}

		e := episode{onset: found, found: found}
		effect := pairs[found].effect(m, pairs[found])
		for later := found + 1; later < len(pairs) && e.isOpen(); later++ {
			effect += pairs[later].effect(m, pairs[found])
			if pairs[later].Examples == 0 || effect < math.Log(repairedRatio) {
				e.close(later)
			}
		}
		episodes = append(episodes, e)
	}
	return episodes
}
