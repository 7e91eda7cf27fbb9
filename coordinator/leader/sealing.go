package leader

import (
	"slices"

	"hone/coordinator/state"
	"hone/loop"
)

// RanksPending is returned by RowsOfRanks while some ranks have not finished.
const RanksPending = ^uint64(0)

// RowsOfRanks returns the number of rows that count for a version posted by several ranks, once all have finished.
// distinct is the number of rows after deduplication, and rowsPerExample the most that one example has. complete
// means that all examples, and all scores if there are any, are known to be posted.
//
// For 2 ranks and a set of 5 examples, each with one row:
//
//	rows of the ranks  distinct  result
//	5, unfinished      5         5 if complete: one rank evaluates the set alone; otherwise RanksPending
//	5, 5               5         5: every rank evaluates the whole set
//	3, 3               5         5: the ranks shard the set, and repeat fewer examples than there are ranks as padding
//	4, 4               5         rejected: too many repeats for padding, so different examples may share a name
func RowsOfRanks(v *state.ModelVersion, distinct, rowsPerExample uint64, complete bool) (uint64, error) {
	sum := uint64(0)
	largest := uint64(0)
	for _, r := range v.Finished {
		sum += r.Rows
		largest = max(largest, r.Rows)
	}

	switch {
	case complete && sum >= distinct: // every example is posted, so no other rank is awaited
		return distinct, nil
	case len(v.Finished) < v.Ranks:
		return RanksPending, nil
	case distinct == largest: // one rank posted every example
		return distinct, nil
	case distinct <= sum && sum-distinct < uint64(v.Ranks)*rowsPerExample: // the ranks shard the set, with some padding
		return distinct, nil
	}

	return 0, loop.Conflict("rows",
		"%d ranks posted %d rows, but there are %d examples: where ranks give different examples the same name, "+
			"make the names unique and post another version; else seal with rows=%d, which counts each example once, or with rows=%d, which counts all",
		v.Ranks, sum, distinct, distinct, v.Rows)
}

// PartialSets returns the sets of which examples are missing. With dropRepeats, each example counts once.
func PartialSets(sets []loop.PostedSet, sizes []int64, dropRepeats bool) (parts []state.PartialSet) {
	for i, set := range sets {
		examples := set.Examples

		// Unnamed examples are told apart by digest, so samples with equal bytes look like one. If repeats are kept and
		// no example has several outcomes, the rows are the better count.
		oneRowPerExample := set.Objects == 0
		if set.Unnamed && !dropRepeats && oneRowPerExample {
			examples = set.Rows
		}
		part := state.PartialSet{EvalSet: set.EvalSet, Examples: uint64(examples), Of: uint64(sizes[i])}
		if examples < sizes[i] && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return parts
}
