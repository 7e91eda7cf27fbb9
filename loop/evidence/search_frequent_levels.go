package evidence

import (
	"slices"

	"hone/loop/space"
)

// This file is the first step of counting slices. As in frequent itemset mining (Apriori), a cell cannot have the
// minimum support unless each of its levels has it. So tables need cells only for these frequent levels, and each
// factor's column is dictionary-encoded: a level's code is replaced by its place (see the package's terms).

// indexLevels finds the frequent levels of each factor and encodes the columns of every batch. It also creates the
// root of the tree of tables, whose only cell is the slice of all rows.
func (t *SliceCounts) indexLevels() {
	factors := len(t.space.Factors)
	t.root = &cellTable{factor: -1, keys: []uint32{0}}
	t.levels = make([][]int, factors)
	t.unknown = make([]bool, factors)
	t.hasOther = make([]bool, factors)
	for _, batch := range t.batches {
		batch.places = make([][]uint16, factors)
	}

	t.executor.run(factors, func(factor int) {
		if t.space.Factors[factor].Pin != nil {
			return // every generated sample has the pinned level, so slicing on it is uninformative
		}
		t.levels[factor] = t.frequentLevels(factor)
		for _, batch := range t.batches {
			t.encodeColumn(batch, factor)
		}
	})
}

// frequentLevels lists, in order, the levels of a factor that have the minimum support. If rows have groups, a level
// must also occur in minSliceGroups groups.
func (t *SliceCounts) frequentLevels(factor int) (frequent []int) {
	for level, rows := range t.rowsByLevel(factor) {
		if rows >= t.minRows() {
			frequent = append(frequent, level)
		}
	}
	if t.grouped {
		return t.levelsInEnoughGroups(factor, frequent)
	}
	return frequent
}

// minRows returns the minimum support as a number of rows. Support is an effective sample size, which never exceeds
// the number of rows, so a level or cell with fewer rows can be discarded.
func (t *SliceCounts) minRows() uint64 { return uint64(max(1, t.Settings.MinimumSupport)) }

// rowsByLevel returns the number of remaining rows at each level of a factor.
func (t *SliceCounts) rowsByLevel(factor int) []uint64 {
	rows := make([]uint64, len(t.space.Factors[factor].Levels))
	for _, batch := range t.batches {
		codes := batch.column(factor)
		for _, run := range batch.ranges {
			shift := t.rowCountShift(run.stratum)
			for i, lane := range batch.lanes[laneRows][run.from:run.to] {
				if code := codes[run.from+i]; int(code) < len(rows) {
					rows[code] += lane >> shift
				}
			}
		}
	}
	return rows
}

// levelsInEnoughGroups returns the candidate levels that occur in at least minSliceGroups groups. It visits the lines
// group by group, and stops as soon as every candidate has qualified, which is usually after a few groups.
func (t *SliceCounts) levelsInEnoughGroups(factor int, candidates []int) []int {
	// Grouped rows are always in one batch.
	batch := t.batches[0]
	levels := len(t.space.Factors[factor].Levels)
	codes := batch.column(factor)
	spreads := make([]groupSpread, levels)
	pending := make([]bool, levels)
	for _, level := range candidates {
		pending[level] = true
	}

	for i, numPending := 0, len(candidates); i < len(t.linesByGroup) && numPending > 0; i++ {
		line := int(t.linesByGroup[i])
		if code := codes[line]; int(code) < levels && pending[code] {
			t.addGroupRows(&spreads[code], batch, line)
			if spreads[code].groups >= minSliceGroups {
				pending[code] = false
				numPending--
			}
		}
	}
	return slices.DeleteFunc(candidates, func(level int) bool { return pending[level] })
}

// placesByLevel returns the dictionary of a factor: the place of each level, which is 0 unless the level is frequent.
func (t *SliceCounts) placesByLevel(factor int) []uint16 {
	places := make([]uint16, len(t.space.Factors[factor].Levels))
	for i, level := range t.levels[factor] {
		places[level] = uint16(i + 1)
	}
	return places
}

// encodeColumn stores the place of each line of a batch for one factor. It also records whether some line has no
// level of the factor (t.unknown), and whether some line has place 0 (t.hasOther).
func (t *SliceCounts) encodeColumn(batch *lineBatch, factor int) {
	placeOf := t.placesByLevel(factor)
	places := make([]uint16, batch.len())
	unknown := t.unknown[factor]
	hasOther := t.hasOther[factor]
	for line, code := range batch.column(factor) {
		if int(code) < len(placeOf) {
			places[line] = placeOf[code]
		} else {
			unknown = true
		}
		hasOther = hasOther || places[line] == 0
	}

	batch.places[factor] = places
	t.unknown[factor] = unknown
	t.hasOther[factor] = hasOther
}

// fullyKnown reports whether every line has a level for each of the slice's factors. Pinned factors are not
// indexed, but never occur in a slice.
func (t *SliceCounts) fullyKnown(slice space.Slice) bool {
	return !slices.ContainsFunc(slice, func(p space.Predicate) bool { return t.unknown[p.Factor] })
}
