package evidence

import "slices"

// IntraclassCorrelation returns the intraclass correlation of the newest version's errors, by one-way analysis of
// variance: from 0 if the rows of a group are independent to 1 if they are identical. Rows without a group (group 0)
// are ignored. It is 0 if there are fewer than three groups, or none with several rows.
func IntraclassCorrelation(e *Evidence) float64 {
	type sum struct{ rows, fails, squares float64 } // the number of rows, Σ error and Σ error²
	var groups []sum
	var indexOf *GroupValues[int] // 1-based index into groups
	var total sum
	within := 0.0
	between := 0.0
	meanRowGroupSize := 0.0 // the size of a row's group, averaged over rows

	// Sum the rows of each group.
	for i := range e.Len() {
		if e.Age[i] > 0 || e.Group[i] == 0 {
			continue
		}
		if indexOf == nil {
			indexOf = NewGroupValues[int](e.Group)
		}

		index := indexOf.At(e.Group[i])
		if *index == 0 {
			groups = append(groups, sum{})
			*index = len(groups)
		}

		g := *index - 1
		groups[g].rows += float64(e.Rows[i])
		groups[g].fails += SeveritySum(e, i)
		groups[g].squares += e.squaredSeveritySum(i)
		total.rows += float64(e.Rows[i])
		total.fails += SeveritySum(e, i)
	}

	numGroups := float64(len(groups))
	if numGroups < 3 || total.rows <= numGroups {
		return 0
	}

	// Compute the mean squares between and within groups. adjustedSize is the mean group size, corrected for groups
	// of unequal size.
	mean := total.fails / total.rows
	for _, g := range groups {
		rate := g.fails / g.rows
		between += g.rows * (rate - mean) * (rate - mean)
		within += max(0, g.squares-g.fails*rate)
		meanRowGroupSize += g.rows * g.rows / total.rows
	}

	between /= numGroups - 1
	within /= total.rows - numGroups
	if between <= within {
		return 0
	}
	adjustedSize := (total.rows - meanRowGroupSize) / (numGroups - 1)
	return (between - within) / (between + (adjustedSize-1)*within)
}

// GroupValues maps the group IDs of evidence lines to values.
type GroupValues[T any] struct {
	// dense is indexed by group ID. If the IDs are too sparse for that, the map sparse is used
	// instead.
	dense  []T
	sparse map[uint32]*T
}

// NewGroupValues returns a zero value for each of the given group IDs.
func NewGroupValues[T any](groups []uint32) *GroupValues[T] {
	if dense := denseByGroup[T](groups); dense != nil {
		return &GroupValues[T]{dense: dense}
	}
	return &GroupValues[T]{sparse: make(map[uint32]*T)}
}

// denseByGroup allocates a slice indexed by group ID. It returns nil if the largest ID far exceeds the number of
// lines.
func denseByGroup[T any](groups []uint32) []T {
	if greatest := int(slices.Max(groups)); greatest <= 4*len(groups) {
		return make([]T, greatest+1)
	}
	return nil
}

// At returns a pointer to the value of a group.
func (v *GroupValues[T]) At(group uint32) *T {
	if v.dense != nil {
		return &v.dense[group]
	}
	value := v.sparse[group]
	if value == nil {
		value = new(T)
		v.sparse[group] = value
	}
	return value
}
