package evidence

import (
	"slices"

	"hone/loop/space"
)

// removedLines lists lines that were removed from a batch.
type removedLines struct {
	batch *lineBatch
	these []uint32
}

// sliceLines are the lines of a batch that lie in a slice.
type sliceLines struct {
	slice space.Slice
	batch *lineBatch
	lines []uint32
	// near is a contiguous copy of the lines, for memory locality.
	near *lineBatch
}

// members lists the lines of a slice, for each batch.
func (t *SliceCounts) members(slice space.Slice) (out []*sliceLines) {
	for _, p := range t.batches {
		at := slices.IndexFunc(t.cachedLines, func(m *sliceLines) bool { return m.batch == p && m.slice.Equal(slice) })
		if at >= 0 {
			out = append(out, t.cachedLines[at])
			continue
		}
		m := &sliceLines{slice: slice, batch: p, lines: p.inside(slice, t.each)}
		if t.root != nil {
			m.near = t.gather(p, m.lines)
		}
		out = append(out, m)
	}
	return out
}

// outside returns the lines of m that lie in none of the slices in but.
func (t *SliceCounts) outside(m *sliceLines, but []space.Slice) *sliceLines {
	out := &sliceLines{slice: m.slice, batch: m.batch}
	for _, i := range m.lines {
		if !slices.ContainsFunc(but, func(s space.Slice) bool { return within(m.batch.lines.codes, s, m.batch.at(int(i))) }) {
			out.lines = append(out.lines, i)
		}
	}
	if m.near != nil {
		out.near = t.gather(out.batch, out.lines)
	}
	return out
}

// Remove subtracts the rows of a slice from every counted cell, except rows that also lie in a slice in but.
// Mean group sizes are not updated: they describe a whole slice, not its remainder after removals.
func (t *SliceCounts) Remove(slice space.Slice, but ...space.Slice) {
	for _, m := range t.members(slice) {
		p := m.batch
		if t.restorable {
			t.nextCachedLines = append(t.nextCachedLines, m)
		}
		if len(but) > 0 {
			m = t.outside(m, but)
		}
		if m.near != nil {
			m.near.copyLanes(p, m.lines)
			t.subtractBatch(m.near)
		}
		t.runs.remove(p, m.lines)
		gone := removedLines{batch: p}
		for _, i := range m.lines {
			if p.lanes[0][i] == 0 {
				continue
			}
			gone.these = append(gone.these, i)
			s := p.lines.of(p.at(int(i)))
			for lane, values := range t.lanesOf(p, s) {
				t.total[t.strata[s].lane+lane] -= values[i]
				values[i] = 0
			}
			if t.graded {
				t.spread[s] -= p.spread[i]
				p.spread[i] = 0
			}
		}
		t.removed = append(t.removed, gone)
	}
}

// minCubeRemovalLines is the number of lines per factor from which removal uses cubes. With fewer lines,
// planning the cubes costs as much as it saves.
const minCubeRemovalLines = 64

// subtractBatch subtracts the lines of a batch from every counted cell.
func (t *SliceCounts) subtractBatch(q *lineBatch) {
	if q.len() == 0 {
		return
	}
	prefixes := []*cellTable{t.root}
	for _, tables := range t.tables {
		wantExistingTables(prefixes)
		if q.len() >= minCubeRemovalLines*len(t.levels) {
			cubes := t.cubes(prefixes, []*lineBatch{q})
			t.each.run(len(cubes), func(i int) { t.subtract(q, &cubes[i]) })
		}
		prefixes = tables
	}
	t.eachWantedTable(q, func(o *cellTable, ranks []uint32) bool {
		if t.restorable {
			o.save()
		}
		width, places := uint32(t.width(o.factor)), q.places[o.factor]
		cells := (len(o.prefix.keys) + 1) * int(width)
		if !o.direct && t.dense(cells) {
			t.subtractSparse(o, make([]uint64, cells), ranks, width, q)
			return true
		}
		for _, r := range q.runs {
			for lane, values := range t.lanesOf(q, r.stratum) {
				lane += t.strata[r.stratum].lane
				if o.direct {
					subtractFromCells(o.sums[lane:], t.lanes, ranks[r.from:r.to], width, places[r.from:r.to], values[r.from:r.to])
					continue
				}
				for line := r.from; line < r.to; line++ {
					if cell := o.rank(ranks[line]*width + uint32(places[line])); cell > 0 {
						o.sums[int(cell-1)*t.lanes+lane] -= values[line]
					}
				}
			}
		}
		return true
	})
}

// subtractFromCells subtracts values from one lane of cells whose lanes are interleaved.
func subtractFromCells(sums []uint64, lanes int, ranks []uint32, width uint32, places []uint16, values []uint64) {
	places, values = places[:len(ranks)], values[:len(ranks)]
	for i, rank := range ranks {
		sums[int(rank*width+uint32(places[i]))*lanes] -= values[i]
	}
}

// save snapshots the sums for restore, unless a snapshot exists.
func (o *cellTable) save() {
	if !o.changed {
		o.saved, o.changed = append(o.saved[:0], o.sums...), true
	}
}

// subtractSparse subtracts a batch from a table that is not directly indexed, by first summing the lines in a
// dense scratch table.
func (t *SliceCounts) subtractSparse(o *cellTable, scratch []uint64, ranks []uint32, width uint32, q *lineBatch) {
	for s := range t.strata {
		for lane, values := range t.lanesOf(q, s) {
			some := false
			for _, r := range q.runs {
				if r.stratum == s {
					addToCells(scratch, ranks[r.from:r.to], width, q.places[o.factor][r.from:r.to], values[r.from:r.to])
					some = true
				}
			}
			if !some {
				continue
			}
			at := t.strata[s].lane + lane
			for cell, key := range o.keys {
				o.sums[cell*t.lanes+at] -= scratch[key]
			}
			clear(scratch)
		}
	}
}

// restore puts back all removed lines.
func (t *SliceCounts) restore() {
	for _, g := range t.removed {
		for _, i := range g.these {
			at := g.batch.at(int(i))
			s := g.batch.lines.of(at)
			rows, w := g.batch.lines.line(at)
			g.batch.set(t, int(i), &t.strata[s], rows, w, g.batch.lines.errors[at])
			if t.graded {
				g.batch.spread[i] = g.batch.spreadOf(t, at, s, w)
			}
			for lane, values := range t.lanesOf(g.batch, s) {
				t.total[t.strata[s].lane+lane] += values[i]
			}
			if t.graded {
				t.spread[s] += g.batch.spread[i]
			}
		}
	}
	t.removed = nil
	t.cachedLines, t.nextCachedLines = t.nextCachedLines, nil
	t.runs.restore()
	for _, tables := range t.tables {
		for _, o := range tables {
			if o.changed {
				o.sums, o.saved, o.changed = o.saved, o.sums, false
			}
		}
	}
}
