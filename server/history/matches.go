package history

import (
	"cmp"
	"iter"
	"slices"
)

// This file finds the results that two versions, or two sets, have on the same example.

// anyMeasure stands for all rows, whichever values they have.
const anyMeasure = -1

// result sums a version's rows on one example in one set.
type result struct {
	// row is the first of them, with their earliest post, their least group, and any flag that one of them has.
	row
	rows, loss float64
	// next is 1 plus the position of the version's result on the example in another set, or 0.
	next int32
}

// contradicts reports whether two results are on examples in different conditions. Those of an example with several
// rows are unknown.
func (r *result) contradicts(other *result) bool {
	return r.rows == 1 && other.rows == 1 && r.scenario != other.scenario
}

// results has a version's results.
type results struct {
	all []result
	// first has 1 plus the position of a result on each example.
	first scratch[int32]
}

// load replaces the results by those of the rows that have a value in a measure.
func (r *results) load(t *table, rows []int32, measure int) {
	r.all = slices.Grow(r.all[:0], len(rows))
	r.first.clear()
	for _, i := range rows {
		var loss float64
		if measure != anyMeasure {
			var hasLoss bool
			loss, hasLoss = t.loss(i, measure)
			if !hasLoss {
				continue
			}
		}

		next := &t.rows[i]
		sum := r.of(next)
		if sum == nil {
			first := r.first.at(next.example)
			r.all = append(r.all, result{*next, 1, loss, *first})
			*first = int32(len(r.all))
			continue
		}

		sum.rows++
		sum.loss += loss
		sum.sequence = min(sum.sequence, next.sequence)
		sum.postedAt = min(sum.postedAt, next.postedAt)
		sum.isSample = sum.isSample || next.isSample
		if t.groups[next.group].key < t.groups[sum.group].key {
			sum.group = next.group
		}
	}
}

// on yields the results on an example.
func (r *results) on(example int32) iter.Seq[*result] {
	return func(yield func(*result) bool) {
		for i := r.first.get(example); i > 0 && yield(&r.all[i-1]); {
			i = r.all[i-1].next
		}
	}
}

// of returns the result that a row of the version belongs to, or nil.
func (r *results) of(row *row) *result {
	for found := range r.on(row.example) {
		if found.stream == row.stream {
			return found
		}
	}
	return nil
}

func (t *table) setOf(r *row) string { return t.streams[r.stream].evalSet }

// comparePosts orders rows by the time of their post, and then by their set.
func (t *table) comparePosts(a, b *row) int {
	return cmp.Or(cmp.Compare(a.postedAt, b.postedAt), cmp.Compare(t.setOf(a), t.setOf(b)))
}

// isNewer reports whether a row was posted after another one or, in the same post, to the set with the lower name.
func (t *table) isNewer(a, b *row) bool {
	return a.postedAt > b.postedAt || (a.postedAt == b.postedAt && t.setOf(a) < t.setOf(b))
}
