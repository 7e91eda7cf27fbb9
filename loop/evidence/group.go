package evidence

import "slices"

// IntraclassCorrelation returns the intraclass correlation of the newest version's errors, by one-way analysis of
// variance. It is 0 if there are no groups.
func IntraclassCorrelation(e *Evidence) float64 {
	type sum struct{ rows, fails, squares float64 }
	var groups []sum
	var at *GroupValues[int] // 1-based index into groups
	var all sum
	within, between, mates := 0.0, 0.0, 0.0
	for i := range e.Len() {
		if e.Age[i] > 0 || e.Group[i] == 0 {
			continue
		}
		if at == nil {
			at = NewGroupValues[int](e.Group)
		}
		of := at.At(e.Group[i])
		if *of == 0 {
			groups = append(groups, sum{})
			*of = len(groups)
		}
		g := *of - 1
		groups[g].rows += float64(e.Rows[i])
		groups[g].fails += SeveritySum(e, i)
		groups[g].squares += e.squared(i)
		all.rows += float64(e.Rows[i])
		all.fails += SeveritySum(e, i)
	}
	n := float64(len(groups))
	if n < 3 || all.rows <= n {
		return 0
	}
	mean := all.fails / all.rows
	for _, g := range groups {
		rate := g.fails / g.rows
		between += g.rows * (rate - mean) * (rate - mean)
		within += max(0, g.squares-g.fails*rate)
		mates += g.rows * g.rows / all.rows
	}
	between /= n - 1
	within /= all.rows - n
	if between <= within {
		return 0
	}
	size := (all.rows - mates) / (n - 1)
	return (between - within) / (between + (size-1)*within)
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
	if dense := byNumber[T](groups); dense != nil {
		return &GroupValues[T]{dense: dense}
	}
	return &GroupValues[T]{sparse: make(map[uint32]*T)}
}

// byNumber allocates a slice indexed by group ID. It returns nil if the largest ID far exceeds the number of
// lines.
func byNumber[T any](groups []uint32) []T {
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
