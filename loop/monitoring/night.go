package monitoring

import (
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// Count sums the losses of some outcomes, and their squares. A loss is 1 for a failure and 0 for a correct outcome. In
// the series of a metric, it is the metric's value, negated if higher is better.
type Count struct{ Rows, Loss, Squares float64 }

// Mean returns the mean loss, such as the failure rate, or 0 without rows.
func (c Count) Mean() float64 { return statistics.Ratio(c.Loss, c.Rows) }

func (c Count) variance() float64 {
	return max(0, statistics.Ratio(c.Squares, c.Rows)-c.Mean()*c.Mean())
}

// Plus returns the sum of two counts.
func (c Count) Plus(other Count) Count {
	return Count{c.Rows + other.Rows, c.Loss + other.Loss, c.Squares + other.Squares}
}

func (c Count) times(weight float64) Count {
	return Count{weight * c.Rows, weight * c.Loss, weight * c.Squares}
}

// withMean returns a count with the same rows and variance, and another mean.
func (c Count) withMean(mean float64) Count {
	return Count{c.Rows, c.Rows * mean, c.Rows * (c.variance() + mean*mean)}
}

// Level is a level of a factor, or a class.
type Level struct{ Factor, Name string }

func (l Level) String() string { return l.Factor + "=" + l.Name }

// ClassFactor is the factor whose levels are the true classes.
const ClassFactor = "label"

// setFactor is the factor whose levels are evaluation sets. They count for a night's mixture, but have no alerts.
const setFactor = "eval_set"

// Slice selects the examples that have all its levels. The empty slice has all examples.
type Slice []Level

func (s Slice) String() string {
	names := lists.Map(s, Level.String)
	slices.Sort(names)
	return strings.Join(names, " ∧ ")
}

// LevelCount counts the outcomes that have a level.
type LevelCount struct {
	Level
	Count
}

// Cell counts the outcomes that agree in all factors.
type Cell struct {
	// Levels are indices into [Results.Levels], in the order of the factors. An unknown factor has no entry.
	Levels []int32
	Count
}

// Results counts the outcomes of one night.
type Results struct {
	Count
	// DesignEffect is the factor by which groups of similar rows raise the variance of the loss. 0 means 1.
	DesignEffect float64
	// Repeated is the number of rows whose examples an earlier night has too.
	Repeated float64
	// HasFalseDetections is set if some rows are objects that the model has found, but that do not exist.
	HasFalseDetections bool
	Levels             []LevelCount
	// Cells may omit the rarest combinations of levels.
	Cells []Cell
	// Selected counts the outcomes that meet each condition that the reader was given, such as a limit's slice.
	Selected []Count
}

// Selection returns the outcomes that meet one of the reader's conditions.
func (r *Results) Selection(i int) Results {
	if r.Rows == 0 {
		return Results{}
	}
	count := r.Selected[i]
	return Results{Count: count, DesignEffect: r.DesignEffect, Repeated: count.Rows * r.Repeated / r.Rows}
}

// Plus pools two results. It modifies neither.
func (r Results) Plus(other Results) Results {
	if other.Rows == 0 {
		return r
	}
	if r.Rows == 0 {
		return other
	}

	grouped := r.Rows*max(1, r.DesignEffect) + other.Rows*max(1, other.DesignEffect)
	sum := Results{
		Count:        r.Count.Plus(other.Count),
		DesignEffect: grouped / (r.Rows + other.Rows),
		Repeated:     r.Repeated + other.Repeated,
		Levels:       slices.Clone(r.Levels),
		Cells:        slices.Clone(r.Cells),
	}
	sum.HasFalseDetections = r.HasFalseDetections || other.HasFalseDetections
	for i, count := range r.Selected {
		sum.Selected = append(sum.Selected, count.Plus(other.Selected[i]))
	}

	positions := make(map[Level]int32, len(r.Levels))
	for i, l := range r.Levels {
		positions[l.Level] = int32(i)
	}
	moved := lists.Map(other.Levels, func(l LevelCount) int32 {
		i, exists := positions[l.Level]
		if !exists {
			i = int32(len(sum.Levels))
			sum.Levels = append(sum.Levels, LevelCount{Level: l.Level})
		}
		sum.Levels[i].Count = sum.Levels[i].Plus(l.Count)
		return i
	})
	for _, c := range other.Cells {
		sum.Cells = append(sum.Cells, Cell{lists.Map(c.Levels, func(i int32) int32 { return moved[i] }), c.Count})
	}
	return sum
}

// withLevel returns the results with a further level, which all their outcomes have.
func (r Results) withLevel(level Level) Results {
	position := int32(len(r.Levels))
	r.Levels = append(slices.Clip(r.Levels), LevelCount{level, r.Count})
	r.Cells = lists.Map(r.Cells, func(c Cell) Cell { return Cell{append(slices.Clip(c.Levels), position), c.Count} })
	return r
}

// matcher returns a function that reports whether one of the results' cells is in a slice.
func (r *Results) matcher(s Slice) func(Cell) bool {
	positions := lists.Map(s, r.position)
	return func(c Cell) bool {
		return !slices.ContainsFunc(positions, func(i int32) bool { return !slices.Contains(c.Levels, i) })
	}
}

// position returns the index of a level, or -1.
func (r *Results) position(level Level) int32 {
	return int32(slices.IndexFunc(r.Levels, func(l LevelCount) bool { return l.Level == level }))
}

// count returns the outcomes that are in a slice, and in none of the excluded slices.
func (r *Results) count(s Slice, excluded []Slice) (sum Count) {
	if len(excluded) == 0 && len(s) == 0 {
		return r.Count
	}
	if len(excluded) == 0 && len(s) == 1 {
		level, _ := lists.First(r.Levels, func(l LevelCount) bool { return l.Level == s[0] })
		return level.Count
	}

	isInSlice := r.matcher(s)
	exclusions := lists.Map(excluded, r.matcher)
	for _, c := range r.Cells {
		if isInSlice(c) && !slices.ContainsFunc(exclusions, func(has func(Cell) bool) bool { return has(c) }) {
			sum = sum.Plus(c.Count)
		}
	}
	return sum
}

// Version is a model version.
type Version struct {
	Name string
	// At is when it was first sealed. For an unsealed version, it is when its first dated results were posted.
	At int64
	// Campaign and Round name its training data, if that is known.
	Campaign string
	Round    int
}

// Night is one day of one source, or else one evaluation of a version.
type Night struct {
	Results
	// Fresh has the examples that no earlier night has. It is set only if the results have repeated rows.
	Fresh Results
	// Version is the one with most of the night's outcomes.
	Version Version
	// At is the start of the day on which the examples were captured. Without dates, it is when the version was sealed;
	// for late results, it is when they were posted, or else when the next version was sealed, if that was earlier.
	At int64
	// PostedAt is the time of the night's first post.
	PostedAt int64
	EvalSets []string
}

func lastOf[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
