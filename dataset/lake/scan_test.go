package lake

import (
	"slices"
	"testing"

	"hone/internal/partrow"
	"hone/loop"
)

// rowIdentity is what a record of a deletion stores of a row.
type rowIdentity struct {
	partrow.Origin
	digest [8]byte
}

func identitiesOf(t *testing.T, l *Lake, parts ...loop.Added) (all []rowIdentity) {
	t.Helper()
	for i := range parts {
		must(t, l.ScanPart(t.Context(), &parts[i], func(row partrow.Row) {
			all = append(all, rowIdentity{row.Origin(), row.Digest("salt")})
		}))
	}
	return all
}

// C35: a restore finds a deleted row in a snapshot from before a compaction.
func TestAMergeKeepsTheOriginAndDigestOfEachLiveRowC35(t *testing.T) {
	l := openUnsynced(t)
	for seed := range uint64(4) {
		input := writeRandomParts(t, l, seed)
		before := identitiesOf(t, l, input.parts...)

		after := identitiesOf(t, l, addedPart(mergeAll(t, l, input.parts...), 99))

		if len(before) != len(slices.Concat(input.liveRows...)) || !slices.Equal(before, after) {
			t.Errorf("seed %d: the rows were %v, and are %v", seed, before, after)
		}
		if len(slices.Compact(after)) != len(before) {
			t.Errorf("seed %d: different rows have the same digest", seed)
		}
	}
}
