package space

import (
	"math"
	"math/bits"
	"slices"
	"sort"

	"hone/internal/lists"
)

// Marginal is the distribution of a factor's levels among the scenarios in which it is present, as cumulative
// 32-bit thresholds: level l has the mass (m[l]-m[l-1])/2^32, and the last entry is 2^32. If the factor
// depends on another factor or on the class (Given), the marginal concatenates one row of thresholds for each
// of Given.Rows, or has a single row that applies to all of them.
type Marginal []uint64

// Whole is probability 1 in fixed point: the total mass of a marginal, and of a mixture's shares.
const Whole = 1 << 32

// Quantise turns weights, which are >= 0 and not all zero, into cumulative 32-bit
// thresholds. A positive weight gets a positive mass.
func Quantise(weights []float64) Marginal {
	total := lists.Sum(weights)
	m := make(Marginal, len(weights))
	sum := 0.0
	last := uint64(0)
	for l, w := range weights {
		sum += w
		m[l] = uint64(math.Round(min(1, sum/total) * Whole))
		if w > 0 && m[l] <= last {
			m[l] = last + 1
		}
		m[l] = max(m[l], last)
		last = m[l]
	}

	// Rounding may leave the last positive level below the total mass, so raise it, and the empty levels after it.
	for l := len(m) - 1; l >= 0; l-- {
		m[l] = Whole
		if weights[l] > 0 {
			break
		}
	}

	// A run of tiny masses may have pushed thresholds above the total. Lower them from the end, leaving a mass of at
	// least 1 for each positive level.
	for l := len(m) - 2; l >= 0; l-- {
		limit := m[l+1]
		if weights[l+1] > 0 {
			limit--
		}
		m[l] = min(m[l], limit)
	}
	return m
}

// LevelMass returns the probability of a level, in units of 2^-32.
func LevelMass(m Marginal, level int) uint64 {
	if level == 0 {
		return m[0]
	}
	return m[level] - m[level-1]
}

// LevelShare is the mass of a level as a fraction.
func LevelShare(m Marginal, level int) float64 { return float64(LevelMass(m, level)) / Whole }

// InverseCDF returns the level that a uniform variate u falls into, and u's position within that level as a 32-bit
// fraction.
func InverseCDF(m Marginal, u uint32) (level int, fraction uint32) {
	level = sort.Search(len(m), func(l int) bool { return uint64(u) < m[l] })
	low := m[level] - LevelMass(m, level)
	return level, uint32(((uint64(u) - low) << 32) / LevelMass(m, level))
}

// pointMass returns the point mass at one level.
func pointMass(levels, level int) Marginal {
	m := make(Marginal, levels)
	for l := level; l < levels; l++ {
		m[l] = Whole
	}
	return m
}

// restrict conditions a marginal on a set of levels, by integer arithmetic. It returns
// nil if the set has no mass.
func (m Marginal) restrict(set *LevelSet) Marginal {
	total := m.massOf(set)
	if total == 0 {
		return nil
	}

	out := make(Marginal, len(m))
	sum := uint64(0)
	next := 0 // the position in set.Levels, which ascend
	for l := range m {
		if next < len(set.Levels) && set.Levels[next] == l {
			sum += LevelMass(m, l)
			next++
		}
		// sum·Whole/total, with a product of 128 bits.
		high, low := bits.Mul64(sum, Whole)
		out[l], _ = bits.Div64(high, low, total)
	}
	return out
}

// massOf returns the mass of the set's levels.
func (m Marginal) massOf(set *LevelSet) uint64 {
	return lists.SumOf(set.Levels, func(l int) uint64 { return LevelMass(m, l) })
}

func (m Marginal) valid() bool { return len(m) > 0 && slices.IsSorted(m) && m[len(m)-1] == Whole }
