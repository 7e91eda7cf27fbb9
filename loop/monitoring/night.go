package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// Count is a number of outcomes, and of the failures among them.
type Count struct{ Rows, Failures float64 }

// Rate returns the failure rate, or 0 without rows.
func (c Count) Rate() float64 { return statistics.Ratio(c.Failures, c.Rows) }

// Plus returns the sum of two counts.
func (c Count) Plus(other Count) Count {
	return Count{c.Rows + other.Rows, c.Failures + other.Failures}
}

// Level is a level of a factor, or a class. The zero value stands for all examples.
type Level struct{ Factor, Name string }

// SetFactor is the factor whose levels are evaluation sets. They count for a night's mixture, but have no episodes.
const SetFactor = "eval_set"

// LevelCount counts the outcomes that have a level.
type LevelCount struct {
	Level
	Count
}

// Night has the outcomes of one evaluation.
type Night struct {
	Count
	// DesignEffect is the factor by which groups of similar rows raise the variance of the failures. 0 means 1.
	DesignEffect float64
	// Levels omits the rows in which a factor is unknown.
	Levels []LevelCount
}

// In returns the night's outcomes in one level.
func (n *Night) In(level Level) Night {
	if level == (Level{}) {
		return *n
	}
	found, _ := lists.First(n.Levels, func(l LevelCount) bool { return l.Level == level })
	return Night{Count: found.Count, DesignEffect: n.DesignEffect}
}

// Add pools the outcomes of another night with those of n. It does not modify lists that n shares.
func (n *Night) Add(other *Night) {
	weighted := n.Rows*max(1, n.DesignEffect) + other.Rows*max(1, other.DesignEffect)
	n.Count = n.Plus(other.Count)
	n.DesignEffect = statistics.Ratio(weighted, n.Rows)
	if len(n.Levels) == 0 {
		n.Levels = other.Levels
		return
	}

	n.Levels = slices.Clone(n.Levels)
	positions := make(map[Level]int, len(n.Levels))
	for i, l := range n.Levels {
		positions[l.Level] = i
	}
	for _, l := range other.Levels {
		if i, exists := positions[l.Level]; exists {
			n.Levels[i].Count = n.Levels[i].Plus(l.Count)
		} else {
			n.Levels = append(n.Levels, l)
		}
	}
}

// Accuracy returns the night's share of correct outcomes, with its 95 % confidence interval.
func (n *Night) Accuracy() (lower, accuracy, upper float64) {
	effect := max(1, n.DesignEffect)
	accuracy = 1 - n.Rate()
	lower, upper = statistics.Wilson((n.Rows-n.Failures)/effect, n.Rows/effect)
	return min(lower, accuracy), accuracy, max(upper, accuracy) // rounding may leave 0 or 1 just outside
}

// pool is a run of nights that are judged as one. first and last are their positions.
type pool struct {
	Night
	first, last int
}

// pooled joins successive nights until each pool has minRows. The last pool may have fewer.
func pooled(nights []Night, minRows float64) (pools []pool) {
	for i := range nights {
		if nights[i].Rows == 0 {
			continue
		}
		if len(pools) == 0 || pools[len(pools)-1].Rows >= minRows {
			pools = append(pools, pool{first: i})
		}
		last := &pools[len(pools)-1]
		last.Add(&nights[i])
		last.last = i
	}
	return pools
}

// surprise returns by how many standard deviations a Poisson count exceeds its expectation (Anscombe 1948).
func surprise(failures, expected float64) float64 {
	return 2 * (math.Sqrt(failures+3./8) - math.Sqrt(expected+3./8))
}

// Episode is a period in which a rule holds. Its fields are positions of nights.
type Episode struct {
	// Onset is the first night that looked worse, and Found the one on which the evidence sufficed.
	Onset, Found int
	// End is the night on which the rule ceased to hold, or 0 if it still holds.
	End int
}

// IsOpen reports whether the rule holds on the last night.
func (e *Episode) IsOpen() bool { return e.End == 0 }

// maxEpisode is the number of nights after which a higher failure rate counts as the usual one.
const maxEpisode = 28
