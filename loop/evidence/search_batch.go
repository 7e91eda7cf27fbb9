package evidence

import (
	"math"
	"slices"

	"hone/loop/space"
)

// lineBatch holds lines in the columnar form used for counting, sorted by stratum.
type lineBatch struct {
	lines *WeightedLines
	// order maps each position in the batch to an index into lines. It is nil if the order is the same.
	order []uint32
	// lanes holds the values that each line adds to a cell's sums; they are zeroed when the line is removed.
	// A packed stratum uses only the first lane. spread holds the squared errors of graded lines.
	lanes  [][]uint64
	spread []uint64
	group  []uint32
	// runs are the ranges of lines that share a stratum. Strata with a discount factor of 0 are omitted.
	runs []lineRange
	// places has a column per factor. A place is the 1-based index of the line's level among the factor's
	// frequent levels, or 0 for any other code.
	places [][]uint16
	// tuples has a combined column for each tuple of several factors; joined lists the tuples.
	tuples [][]uint16
	joined [][]int
}

// lineRange is the half-open range [from, to) of lines in one stratum.
type lineRange struct{ stratum, from, to int }

func (p *lineBatch) len() int { return len(p.lanes[0]) }

// column returns the codes of a factor in batch order.
func (p *lineBatch) column(factor int) []space.Code {
	codes := p.lines.codes[factor]
	if p.order == nil {
		return codes
	}
	out := make([]space.Code, p.len())
	for i, line := range p.order {
		out[i] = codes[line]
	}
	return out
}

// at maps position i in the batch to an index into p.lines.
func (p *lineBatch) at(i int) int {
	if p.order == nil {
		return i
	}
	return int(p.order[i])
}

// batch sorts lines by stratum and converts their counts to lanes.
func (t *SliceCounts) batch(l *WeightedLines) *lineBatch {
	p := &lineBatch{lines: l}
	n := len(l.errors)
	if !slices.IsSorted(l.stratum) {
		p.order = make([]uint32, n)
		for i := range p.order {
			p.order[i] = uint32(i)
		}
		slices.SortStableFunc(p.order, func(a, b uint32) int {
			return l.of(int(a)) - l.of(int(b))
		})
	}
	if p.group = l.group; l.group != nil && p.order != nil {
		p.group = make([]uint32, n)
		for at, line := range p.order {
			p.group[at] = l.group[line]
		}
	}
	p.lanes = make([][]uint64, 1, laneCount)
	for _, layer := range t.strata {
		if !layer.packed {
			p.lanes = p.lanes[:laneCount]
		}
	}
	for i := range p.lanes {
		p.lanes[i] = make([]uint64, n)
	}
	if t.graded {
		p.spread = make([]uint64, n)
	}
	for at := range n {
		i := p.at(at)
		s := l.of(i)
		if t.strata[s].discount <= 0 {
			continue
		}
		if r := len(p.runs); r == 0 || p.runs[r-1].stratum != s {
			p.runs = append(p.runs, lineRange{stratum: s, from: at})
		}
		p.runs[len(p.runs)-1].to = at + 1
		if rows, w := l.line(i); rows > 0 {
			p.set(t, at, &t.strata[s], rows, w, l.errors[i])
			if t.graded {
				p.spread[at] = p.spreadOf(t, i, s, w)
			}
		}
	}
	return p
}

// spreadOf returns the sum of a line's squared errors in fixed-point units.
func (p *lineBatch) spreadOf(t *SliceCounts, line, stratum int, weight float64) uint64 {
	return uint64(math.Round(p.lines.squares[line] * t.strata[stratum].unitOfErrors(t, weight)))
}

// unitOfErrors returns the amount that an error of 1 adds to a lane, for a row with the given weight.
func (layer *stratumLanes) unitOfErrors(t *SliceCounts, weight float64) float64 {
	if layer.packed {
		return t.unit
	}
	return layer.unit * weight
}

// set writes the lanes of a line.
func (p *lineBatch) set(t *SliceCounts, at int, layer *stratumLanes, rows, weight, errors float64) {
	units := layer.unitOfErrors(t, weight)
	if layer.packed {
		p.lanes[0][at] = uint64(rows)<<rowShift | uint64(math.Round(errors*units))
		return
	}
	p.lanes[laneRows][at] = uint64(rows)
	p.lanes[laneWeight][at] = max(1, uint64(math.Round(rows*units)))
	p.lanes[laneErrors][at] = uint64(math.Round(errors * units))
	p.lanes[laneSquare][at] = max(1, uint64(math.Round(rows*weight*weight*layer.unit2)))
}

// lanesOf returns the lanes that a stratum uses.
func (t *SliceCounts) lanesOf(p *lineBatch, stratum int) [][]uint64 {
	if t.strata[stratum].packed {
		return p.lanes[:1]
	}
	return p.lanes
}

// rowsOf returns the number of remaining rows in the batch's i-th line.
func (t *SliceCounts) rowsOf(p *lineBatch, i int) uint64 {
	return p.lanes[laneRows][i] >> t.rowCountShift(p.lines.of(p.at(i)))
}

// rowCountShift returns the bit offset of the row count in a stratum's first lane.
func (t *SliceCounts) rowCountShift(stratum int) int {
	if t.strata[stratum].packed {
		return rowShift
	}
	return 0
}

// gather copies the given lines into a new batch, for memory locality when they are used repeatedly.
func (t *SliceCounts) gather(p *lineBatch, these []uint32) *lineBatch {
	q := &lineBatch{lines: p.lines, lanes: make([][]uint64, len(p.lanes)), places: make([][]uint16, len(p.places))}
	for lane := range p.lanes {
		q.lanes[lane] = make([]uint64, len(these))
	}
	q.copyLanes(p, these)
	t.each.run(len(p.places), func(f int) {
		if p.places[f] != nil {
			q.places[f] = make([]uint16, len(these))
			for i, line := range these {
				q.places[f][i] = p.places[f][line]
			}
		}
	})
	for i, line := range these {
		s := p.lines.of(p.at(int(line)))
		if r := len(q.runs); r == 0 || q.runs[r-1].stratum != s {
			q.runs = append(q.runs, lineRange{stratum: s, from: i})
		}
		q.runs[len(q.runs)-1].to = i + 1
	}
	return q
}

// copyLanes copies the current lane values of the given lines from another batch.
func (p *lineBatch) copyLanes(from *lineBatch, these []uint32) {
	for lane, values := range from.lanes {
		for i, line := range these {
			p.lanes[lane][i] = values[line]
		}
	}
}

// scanChunkLines is the number of lines that one executor task scans.
const scanChunkLines = 1 << 18

// inside lists the lines of a batch that lie in a slice.
func (p *lineBatch) inside(slice space.Slice, each Executor) []uint32 {
	found := make([][]uint32, (p.len()+scanChunkLines-1)/scanChunkLines)
	each.run(len(found), func(chunk int) {
		from, to := chunk*scanChunkLines, min(p.len(), (chunk+1)*scanChunkLines)
		if p.order == nil && len(slice) > 0 {
			found[chunk] = inside(p.lines.codes, slice, from, to)
		} else {
			for i := from; i < to; i++ {
				if within(p.lines.codes, slice, p.at(i)) {
					found[chunk] = append(found[chunk], uint32(i))
				}
			}
		}
	})
	return slices.Concat(found...)
}

// within reports whether a line lies in a slice.
func within(codes [][]space.Code, slice space.Slice, line int) bool {
	for _, p := range slice {
		if !p.Holds(codes[p.Factor][line]) {
			return false
		}
	}
	return true
}

// inside lists the lines in [from, to) that lie in a slice, filtering one column at a time.
func inside(codes [][]space.Code, slice space.Slice, from, to int) []uint32 {
	var in []uint32
	for i, code := range codes[slice[0].Factor][from:to] {
		if slice[0].Holds(code) {
			in = append(in, uint32(from+i))
		}
	}
	for _, p := range slice[1:] {
		column := codes[p.Factor]
		in = slices.DeleteFunc(in, func(i uint32) bool { return !p.Holds(column[i]) })
	}
	return in
}
