package monitoring

import "math"

const (
	// A version is worse if McNemar's statistic exceeds worseZ, and it has worseRatio times the failures.
	worseZ     = 3
	worseRatio = 4. / 3
	// A later version has repaired that if it is within repairedRatio of the version before the regression.
	repairedRatio = 1.15
)

// Pair compares a version with its predecessor on the examples that both were evaluated on. The zero value has none.
type Pair struct {
	Examples      float64
	Before, After float64 // the failures
	// Squares sums the squared difference in failures over the groups of examples. If each group is one row, it is
	// the number of rows on which the versions disagree.
	Squares float64
}

// Plus returns the comparison on the examples of both pairs.
func (p Pair) Plus(other Pair) Pair {
	return Pair{p.Examples + other.Examples, p.Before + other.Before, p.After + other.After, p.Squares + other.Squares}
}

// IsWorse applies McNemar's test, in its form for groups (Eliasziw and Donner 1991), with a minimum effect.
func (p Pair) IsWorse() bool {
	return p.After-p.Before > worseZ*math.Sqrt(p.Squares) && p.After > worseRatio*p.Before
}

// Regressions returns the episodes in which a line's versions are worse than an earlier one. An episode lasts until a
// version has repaired the regression, is worse again, or shares no examples with its predecessor.
func Regressions(pairs []Pair) (episodes []Episode) {
	ratio := 1.0 // of the failures, since the version before the regression
	for t, p := range pairs {
		ratio *= (p.After + 1) / (p.Before + 1)
		if len(episodes) > 0 && episodes[len(episodes)-1].IsOpen() {
			last := &episodes[len(episodes)-1]
			if p.IsWorse() || p.Examples == 0 || ratio < repairedRatio || t-last.Found >= maxEpisode {
				last.End = t
			}
		} else {
			ratio = (p.After + 1) / (p.Before + 1)
		}

		if p.IsWorse() {
			episodes = append(episodes, Episode{Onset: t, Found: t})
		}
	}
	return episodes
}
