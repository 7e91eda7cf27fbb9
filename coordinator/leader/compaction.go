package leader

import (
	"hone/coordinator/state"
	"hone/internal/lists"
)

// tierLimits holds the row limits of the size tiers (size-tiered compaction). Parts are merged when a tier has enough
// of them, so a row is rewritten only a few times, and references grow with rows rather than with commits.
var tierLimits = [...]int64{16, 256, 4096, 65_536, MaxMergedRows}

// The catalogue is the state's list of changes, which references every part.
//
// Merging large parts costs the leader about as much as ingesting their rows, and every node's view has to follow. So
// large parts are merged only while the catalogue has many parts, oldest first:
//
//	rows of a part       tier    merged while the catalogue has
//	below 4096           1 to 3  any number of parts
//	below 65,536         4       more than someParts
//	below MaxMergedRows  5       more than manyParts
//	any more             none    never
//
// This keeps the catalogue within the limit of C21 up to about 1e10 rows, without moving references into a lake object.
const (
	someParts     = 1024
	manyParts     = 4096
	MaxMergedRows = 1 << 20
)

// maxVoids is how often rows of a part may be voided before it is rewritten without them: each void is a change that
// is retained as long as the part.
const maxVoids = 256

// PickCompaction selects the parts to merge next, list.Parts[first:first+n]; n is 0 if there are none. A list has the
// parts of one kind and space, and fanIn is how many parts of one size tier make a merge.
func PickCompaction(
	partLists []state.PartList, fanIn int, unmergeable map[uint64]bool,
) (list *state.PartList, first, n int) {
	parts := lists.SumOf(partLists, func(l state.PartList) int { return len(l.Parts) })

	// Try the three smallest tiers first. The larger tiers are merged only if there are many parts: see someParts.
	stages := []struct{ aboveParts, tiers int }{{0, 3}, {someParts, 4}, {manyParts, 5}}
	for _, stage := range stages {
		if parts <= stage.aboveParts {
			break
		}
		for i := range partLists {
			if first, n := pickRun(partLists[i].Parts, tierLimits[:stage.tiers], fanIn, unmergeable); n > 0 {
				return &partLists[i], first, n
			}
		}
	}
	return nil, 0, 0
}

// pickRun selects the first part that was voided too often, or else the first run of the smallest tier that has one. n
// is 0 if there is neither.
func pickRun(parts []state.PartSummary, limits []int64, fanIn int, unmergeable map[uint64]bool) (first, n int) {
	for i := range parts {
		if parts[i].Voids >= maxVoids && parts[i].Rows > 0 {
			return i, 1
		}
	}

	// For each tier, grow a run until it has fanIn parts of that tier, or MaxMergedRows rows. Smaller parts are merged
	// along. A larger part ends the run, and so does an incompatible neighbour. For the tier [16, 256) and a fanIn of
	// 3, parts with 20, 300, 20, 5, 40 and 30 rows have the run 20, 5, 40, 30.
	lowerLimit := int64(0)
	for _, upperLimit := range limits {
		first = 0
		inTier := 0
		rows := int64(0)
		for i := range parts {
			if parts[i].Rows >= upperLimit {
				first = i + 1
				inTier = 0
				rows = 0
				continue
			}

			if i > first && unmergeable[parts[i-1].Reference] {
				first = i
				inTier = 0
				rows = 0
			}

			if parts[i].Rows >= lowerLimit {
				inTier++
			}
			rows += parts[i].Rows
			if inTier == fanIn || rows >= MaxMergedRows {
				return first, i + 1 - first
			}
		}
		lowerLimit = upperLimit
	}

	return 0, 0
}
