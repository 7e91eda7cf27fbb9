package evidence

import (
	"slices"

	"hone/loop/space"
)

// This file is the first step of counting slices. As in frequent itemset mining (Apriori), a cell cannot have the
// minimum support unless each of its levels has it. So tables need cells only for these frequent levels, and each
// factor's column is dictionary-encoded: a level's code is replaced by its place, the 1-based position among the
// factor's frequent levels. If only levels 2 and 5 are frequent, they get places 1 and 2, and all other codes place 0.
//
// A line is one or more identical input rows, a batch holds lines in columns, and a cell holds the counts of a slice.
// The codes Absent and Unknown exceed every level, so a code is a level if it is below the number of levels.

// indexLevels finds the frequent levels of each factor and encodes their columns. It also creates the
// root of the tree of tables, whose only cell is the slice of all rows.
func (sc *SliceCounts) indexLevels() {
	factors := len(sc.space.Factors)
	sc.root = &cellTable{factor: -1, keys: []uint32{0}}
	sc.levels = make([][]int, factors)
	sc.unknown = make([]bool, factors)
	sc.hasOther = make([]bool, factors)
	sc.batch.places = make([][]uint16, factors)

	sc.executor.run(factors, func(factor int) {
		if sc.space.Factors[factor].Pin != nil {
			return // every generated sample has the pinned level, so slicing on it is uninformative
		}
		sc.levels[factor] = sc.frequentLevels(factor)
		sc.encodeColumn(factor)
	})
}

// frequentLevels lists, in order, the levels of a factor that have the minimum support. If rows have groups, a level
// must also occur in minSliceGroups groups.
func (sc *SliceCounts) frequentLevels(factor int) (frequent []int) {
	for level, rows := range sc.rowsByLevel(factor) {
		if rows >= sc.minRows() {
			frequent = append(frequent, level)
		}
	}
	if sc.grouped {
		return sc.levelsInEnoughGroups(factor, frequent)
	}
	return frequent
}

// minRows returns the minimum support as a number of rows. Support is an effective sample size, which never exceeds
// the number of rows, so a level or cell with fewer rows can be discarded.
func (sc *SliceCounts) minRows() uint64 { return uint64(max(1, sc.Settings.MinimumSupport)) }

// rowsByLevel returns the number of remaining rows at each level of a factor.
func (sc *SliceCounts) rowsByLevel(factor int) []uint64 {
	rows := make([]uint64, len(sc.space.Factors[factor].Levels))
	batch := sc.batch
	codes := batch.column(factor)
	for _, span := range batch.ranges {
		// A line's first lane holds its row count, above its errors if the stratum packs both into one integer.
		shift := sc.rowCountShift(span.stratum)
		for i, lane := range batch.lanes[laneRows][span.from:span.to] {
			if code := codes[span.from+i]; int(code) < len(rows) {
				rows[code] += lane >> shift
			}
		}
	}
	return rows
}

// levelsInEnoughGroups returns the candidate levels that occur in at least minSliceGroups groups. It visits the lines
// group by group, and stops as soon as every candidate has qualified, which is usually after a few groups.
func (sc *SliceCounts) levelsInEnoughGroups(factor int, candidates []int) []int {
	batch := sc.batch
	levels := len(sc.space.Factors[factor].Levels)
	codes := batch.column(factor)

	// spreads counts the groups in which each level has occurred. pending marks the candidates that still lack groups.
	spreads := make([]groupSpread, levels)
	pending := make([]bool, levels)
	for _, level := range candidates {
		pending[level] = true
	}

	numPending := len(candidates)
	for i := 0; i < len(sc.linesByGroup) && numPending > 0; i++ {
		line := int(sc.linesByGroup[i])
		if code := codes[line]; int(code) < levels && pending[code] {
			sc.addGroupRows(&spreads[code], line)
			if spreads[code].groups >= minSliceGroups {
				pending[code] = false
				numPending--
			}
		}
	}
	return slices.DeleteFunc(candidates, func(level int) bool { return pending[level] })
}

// placesByLevel returns the dictionary of a factor: the place of each level, which is 0 unless the level is frequent.
func (sc *SliceCounts) placesByLevel(factor int) []uint16 {
	places := make([]uint16, len(sc.space.Factors[factor].Levels))
	for i, level := range sc.levels[factor] {
		places[level] = uint16(i + 1)
	}
	return places
}

// encodeColumn stores the place of each line for one factor. It also records whether some line has no
// level of the factor (sc.unknown), and whether some line has place 0 (sc.hasOther).
func (sc *SliceCounts) encodeColumn(factor int) {
	batch := sc.batch
	placeOf := sc.placesByLevel(factor)
	places := make([]uint16, batch.len())
	unknown := false
	hasOther := false
	for line, code := range batch.column(factor) {
		if int(code) < len(placeOf) {
			places[line] = placeOf[code]
		} else {
			unknown = true
		}
		hasOther = hasOther || places[line] == 0
	}

	batch.places[factor] = places
	sc.unknown[factor] = unknown
	sc.hasOther[factor] = hasOther
}

// fullyKnown reports whether every line has a level for each of the slice's factors. Pinned factors are not
// indexed, but never occur in a slice.
func (sc *SliceCounts) fullyKnown(slice space.Slice) bool {
	return !slices.ContainsFunc(slice, func(p space.Predicate) bool { return sc.unknown[p.Factor] })
}
