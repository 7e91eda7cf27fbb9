package evidence

import (
	"slices"

	"hone/loop/space"
)

// indexLevels finds the frequent levels of each factor, and each line's place among them.
func (t *SliceCounts) indexLevels() {
	t.root = &cellTable{factor: -1, keys: []uint32{0}}
	t.levels, t.unknown = make([][]int, len(t.space.Factors)), make([]bool, len(t.space.Factors))
	t.hasOther = make([]bool, len(t.space.Factors))
	for _, p := range t.batches {
		p.places = make([][]uint16, len(t.levels))
	}
	t.each.run(len(t.levels), func(f int) {
		if t.space.Factors[f].Pin != nil {
			return // every generated sample has the pinned level, so slicing on it is uninformative
		}
		t.levels[f] = t.frequent(f)
		place := make([]uint16, len(t.space.Factors[f].Levels))
		for at, l := range t.levels[f] {
			place[l] = uint16(at + 1)
		}
		for _, p := range t.batches {
			places, unknown, others := make([]uint16, p.len()), false, false
			for i, code := range p.column(f) {
				if int(code) < len(place) {
					places[i] = place[code]
				} else {
					unknown = true
				}
				others = others || places[i] == 0
			}
			p.places[f], t.unknown[f], t.hasOther[f] = places, t.unknown[f] || unknown, t.hasOther[f] || others
		}
	})
}

// fullyKnown reports whether every line has a level for each of the slice's factors. Pinned factors are not
// indexed, but never occur in a slice.
func (t *SliceCounts) fullyKnown(slice space.Slice) bool {
	return !slices.ContainsFunc(slice, func(p space.Predicate) bool { return t.unknown[p.Factor] })
}

// frequent lists the levels of a factor that have the minimum support, in order.
func (t *SliceCounts) frequent(factor int) []int {
	levels := len(t.space.Factors[factor].Levels)
	rows := make([]uint64, levels)
	for _, p := range t.batches {
		column := p.column(factor)
		for _, r := range p.runs {
			shift := t.rowsAbove(r.stratum)
			for i, v := range p.lanes[laneRows][r.from:r.to] {
				if code := column[r.from+i]; int(code) < levels {
					rows[code] += v >> shift
				}
			}
		}
	}
	var out []int
	for l, n := range rows {
		if n >= t.minRows() {
			out = append(out, l)
		}
	}
	if !t.grouped {
		return out
	}
	column, spreads := t.batches[0].column(factor), make([]groupSpread, levels)
	few := len(out) // levels seen in too few groups so far
	for _, line := range t.linesByGroup {
		code := column[line]
		if few == 0 {
			return out
		}
		if int(code) >= levels || rows[code] < t.minRows() || spreads[code].groups >= minSliceGroups {
			continue
		}
		if t.addGroupRows(&spreads[code], t.batches[0], int(line)); spreads[code].groups >= minSliceGroups {
			few--
		}
	}
	return slices.DeleteFunc(out, func(l int) bool { return spreads[l].groups < minSliceGroups })
}

// rowsOf returns the number of remaining rows in the batch's i-th line.
func (t *SliceCounts) rowsOf(p *lineBatch, i int) uint64 {
	return p.lanes[laneRows][i] >> t.rowsAbove(p.lines.of(p.at(i)))
}

// rowsAbove returns the bit offset of the row count in a stratum's first lane.
func (t *SliceCounts) rowsAbove(stratum int) int {
	if t.strata[stratum].packed {
		return rowShift
	}
	return 0
}

// minRows returns the minimum raw row count of a cell. The effective size never exceeds the raw count.
func (t *SliceCounts) minRows() uint64 { return uint64(max(1, t.Settings.MinimumSupport)) }
