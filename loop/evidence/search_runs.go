package evidence

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// Limits on the search over runs of levels. If there would be more than maxBoxes slices, or counting them
// would take more than maxRunWork additions, the maximum run length is reduced. A factor with more than
// MaxPairedLevels levels gets runs only on its own, not in pairs of factors.
const (
	maxBoxes        = 1 << 20
	maxRunWork      = 2e9
	MaxPairedLevels = 64
)

// runFDRShare is the share of the false discovery rate allotted to slices with runs. They are numerous and
// strongly correlated: tested in one family with single-level slices, they would cost those most of their
// power. This is the p-value weighting of Genovese, Roeder and Wasserman (2006).
const runFDRShare = .1

// runCounts counts the slices of one or two predicates of which at least one is a run of
// adjacent levels.
type runCounts struct {
	counter *SliceCounts
	tables  []*runTable
}

// runTable holds the counts of one or two factors by level, and the slices with runs (boxes) to be tested.
type runTable struct {
	factors []int
	// longest is the maximum run length. width and height are the numbers of places of the first and the
	// second factor: place 0 for codes that are not levels, then one per level.
	longest       int
	width, height int
	// sums is indexed by lane and place. saved is a snapshot from before rows were removed, if they will be restored.
	sums, saved [][]uint64
	boxes       []box
}

// box is an inclusive range of places for each factor.
type box struct {
	first, last [2]uint16
	groupSize   float32
}

// boxesOf returns the number of a factor's levels and runs, and the most that can contain a given row.
func boxesOf(f *space.Factor, longest int) (boxes, holding float64) {
	levels := len(f.Levels)
	boxes, holding = float64(levels), 1
	for n := 2; space.AllowsRuns(f) && n <= min(longest, levels-1); n++ {
		boxes, holding = boxes+float64(levels-n+1), holding+float64(n)
	}
	return boxes, holding
}

// countRuns counts the remaining lines into run tables.
func (t *SliceCounts) countRuns() *runCounts {
	x := &runCounts{counter: t}
	var sets [2][][]int
	free := func(f int) bool { return t.space.Factors[f].Pin == nil }
	for f := range t.space.Factors {
		if !free(f) {
			continue
		}
		if space.AllowsRuns(&t.space.Factors[f]) {
			sets[0] = append(sets[0], []int{f})
		}
		for g := range f {
			one, other := &t.space.Factors[g], &t.space.Factors[f]
			if free(g) && (space.AllowsRuns(one) || space.AllowsRuns(other)) && max(len(one.Levels), len(other.Levels)) <= MaxPairedLevels {
				sets[1] = append(sets[1], []int{g, f})
			}
		}
	}
	for order := range min(2, t.Settings.Order) {
		longest := t.Settings.Runs
		for longest > 1 && !t.countable(sets[order], longest) {
			longest--
		}
		for i := 0; i < len(sets[order]) && longest > 1; i++ {
			x.tables = append(x.tables, t.newRunTable(sets[order][i], longest))
		}
	}
	for _, p := range t.batches {
		x.add(p, nil, false)
	}
	t.each.run(len(x.tables), func(i int) { t.listBoxes(x.tables[i]) })
	return x
}

// countable reports whether the boxes of the given factor sets fit within the limits.
func (t *SliceCounts) countable(sets [][]int, longest int) bool {
	all, work := 0.0, 0.0
	for _, set := range sets {
		boxes, holding := 1.0, 1.0
		for _, f := range set {
			b, h := boxesOf(&t.space.Factors[f], longest)
			boxes, holding = boxes*b, holding*h
		}
		if !t.grouped {
			holding = 1
		}
		all, work = all+boxes, work+holding*float64(t.batches[0].len())
	}
	return all <= maxBoxes && work <= maxRunWork
}

func (t *SliceCounts) newRunTable(factors []int, longest int) *runTable {
	o := &runTable{factors: factors, longest: longest, width: len(t.space.Factors[factors[0]].Levels) + 1, height: 2, sums: make([][]uint64, t.lanes)}
	if len(factors) > 1 {
		o.height = len(t.space.Factors[factors[1]].Levels) + 1
	}
	for lane := range o.sums {
		o.sums[lane] = make([]uint64, o.width*o.height)
	}
	return o
}

// place returns a line's level plus 1, or 0 if its code is not a level.
func (p *lineBatch) place(factor, line int) uint16 {
	code := p.lines.codes[factor][p.at(line)]
	if !code.IsLevel() {
		return 0
	}
	return uint16(code) + 1
}

// add adds the given lines of a batch to every table, or subtracts them if away is set. nil means all lines.
func (x *runCounts) add(p *lineBatch, these []uint32, away bool) {
	// Tables with the same first factor share its column.
	var starts []int
	for i, o := range x.tables {
		if i == 0 || o.factors[0] != x.tables[i-1].factors[0] || len(o.factors) != len(x.tables[i-1].factors) {
			starts = append(starts, i)
		}
	}
	x.counter.each.run(len(starts), func(i int) {
		tables := x.tables[starts[i]:]
		if i+1 < len(starts) {
			tables = x.tables[starts[i]:starts[i+1]]
		}
		ranks, places, values := make([]uint32, countBlockLines), make([]uint16, countBlockLines), make([][]uint64, laneCount)
		for lane := range values {
			values[lane] = make([]uint64, countBlockLines)
		}
		x.counter.walk(p, these, func(stratum int, lines []uint32) {
			lanes := x.counter.lanesOf(p, stratum)
			for j, line := range lines {
				ranks[j] = uint32(p.place(tables[0].factors[0], int(line)))
				for lane := range lanes {
					if values[lane][j] = lanes[lane][line]; away {
						values[lane][j] = -values[lane][j]
					}
				}
			}
			for _, o := range tables {
				for j, line := range lines {
					places[j] = 1
					if len(o.factors) > 1 {
						places[j] = p.place(o.factors[1], int(line))
					}
				}
				for lane := range lanes {
					addToCells(o.sums[x.counter.strata[stratum].lane+lane], ranks[:len(lines)], uint32(o.height), places, values[lane])
				}
			}
		})
	})
}

// walk calls f with the lines of a batch in order, in chunks of at most countBlockLines from one stratum.
func (t *SliceCounts) walk(p *lineBatch, these []uint32, f func(stratum int, lines []uint32)) {
	if these != nil {
		for from, to := 0, 0; from < len(these); from = to {
			s := p.lines.of(p.at(int(these[from])))
			for to = from; to < min(len(these), from+countBlockLines) && p.lines.of(p.at(int(these[to]))) == s; to++ {
			}
			f(s, these[from:to])
		}
		return
	}
	lines := make([]uint32, countBlockLines)
	for _, r := range p.runs {
		for from := r.from; from < r.to; from += countBlockLines {
			n := min(countBlockLines, r.to-from)
			for i := range n {
				lines[i] = uint32(from + i)
			}
			f(r.stratum, lines[:n])
		}
	}
}

// runsOf calls f with the first and last place of every level and run of the i-th factor, in slice order.
func (t *SliceCounts) runsOf(o *runTable, i int, f func(first, last int)) {
	if i == len(o.factors) {
		f(1, 1)
		return
	}
	factor := &t.space.Factors[o.factors[i]]
	levels, longest := len(factor.Levels), 1
	if space.AllowsRuns(factor) {
		longest = min(o.longest, levels-1)
	}
	for first := 1; first <= levels; first++ {
		for last := first; last <= min(levels, first+longest-1); last++ {
			f(first, last)
		}
	}
}

// listBoxes lists the boxes of a table that have the minimum support and are not redundant with a wider or a
// shorter box. Both filters use row counts only, not failures, so they do not bias the tests.
func (t *SliceCounts) listBoxes(o *runTable) {
	rows := make([]uint64, o.width*o.height)
	for s := range t.strata {
		for i, v := range o.sums[t.strata[s].lane] {
			if t.strata[s].packed {
				v >>= rowShift
			}
			rows[i] += v
		}
	}
	// before is a summed-area table of rows, including the places of codes that are not levels.
	before := make([]uint64, (o.width+1)*(o.height+1))
	for a := range o.width {
		for b := range o.height {
			before[(a+1)*(o.height+1)+b+1] = rows[a*o.height+b] + before[a*(o.height+1)+b+1] + before[(a+1)*(o.height+1)+b] - before[a*(o.height+1)+b]
		}
	}
	in := func(a0, a1, b0, b1 int) uint64 {
		at := func(a, b int) uint64 { return before[a*(o.height+1)+b] }
		return at(a1+1, b1+1) - at(a0, b1+1) - at(a1+1, b0) + at(a0, b0)
	}
	width, height := o.width-1, o.height-1
	t.runsOf(o, 0, func(a0, a1 int) {
		t.runsOf(o, 1, func(b0, b1 int) {
			n := in(a0, a1, b0, b1)
			if a0 == a1 && b0 == b1 || n < t.minRows() {
				return
			}
			wider := []uint64{in(1, width, 1, height)}
			if len(o.factors) > 1 {
				wider = []uint64{in(a0, a1, 0, height), in(0, width, b0, b1)}
			}
			for _, w := range wider {
				if redundant(n, w) {
					return
				}
			}
			if a0 < a1 && (redundant(n-in(a0, a0, b0, b1), n) || redundant(n-in(a1, a1, b0, b1), n)) ||
				b0 < b1 && (redundant(n-in(a0, a1, b0, b0), n) || redundant(n-in(a0, a1, b1, b1), n)) {
				return
			}
			o.boxes = append(o.boxes, box{first: [2]uint16{uint16(a0), uint16(b0)}, last: [2]uint16{uint16(a1), uint16(b1)}, groupSize: 1})
		})
	})
	if t.grouped {
		t.countBoxGroups(o)
	}
}

// countBoxGroups computes each box's mean group size, and drops boxes with too few groups.
func (t *SliceCounts) countBoxGroups(o *runTable) {
	// holding lists, for each place, the boxes that contain it.
	holding := make([][]uint32, o.width*o.height)
	for i, b := range o.boxes {
		for x := b.first[0]; x <= b.last[0]; x++ {
			for y := b.first[1]; y <= b.last[1]; y++ {
				at := int(x)*o.height + int(y)
				holding[at] = append(holding[at], uint32(i))
			}
		}
	}
	spreads := make([]groupSpread, len(o.boxes))
	p := t.batches[0]
	for _, line := range t.linesByGroup {
		at := int(p.place(o.factors[0], int(line)))*o.height + 1
		if len(o.factors) > 1 {
			at += int(p.place(o.factors[1], int(line))) - 1
		}
		for _, i := range holding[at] {
			t.addGroupRows(&spreads[i], p, int(line))
		}
	}
	kept := o.boxes[:0]
	lanes, prefix := make([]uint64, t.lanes), t.prefixSums(o)
	for i, b := range o.boxes {
		if spreads[i].groups >= minSliceGroups {
			o.read(prefix, &b, lanes)
			rows := 0.0
			for s := range t.strata {
				n, _ := t.read(lanes, s)
				rows += n
			}
			b.groupSize = float32(spreads[i].squares / rows)
			kept = append(kept, b)
		}
	}
	o.boxes = kept
}

// prefixSums returns a summed-area table over the levels, for each lane.
func (t *SliceCounts) prefixSums(o *runTable) [][]uint64 {
	prefix := make([][]uint64, t.lanes)
	for lane, sums := range o.sums {
		prefix[lane] = make([]uint64, len(sums))
		for a := 1; a < o.width; a++ {
			row := uint64(0)
			for b := 1; b < o.height; b++ {
				row += sums[a*o.height+b]
				prefix[lane][a*o.height+b] = row + prefix[lane][(a-1)*o.height+b]
			}
		}
	}
	return prefix
}

// read sums the lanes of a box.
func (o *runTable) read(prefix [][]uint64, b *box, lanes []uint64) {
	high, low := int(b.last[0])*o.height, int(b.first[0]-1)*o.height
	right, left := int(b.last[1]), int(b.first[1])-1
	for lane, sums := range prefix {
		lanes[lane] = sums[high+right] - sums[low+right] - sums[high+left] + sums[low+left]
	}
}

// testBoxes tests the boxes of a table. It returns those that reach the minimum z-score, and the number that
// have the minimum support and an effective size of least or more.
func (o *runTable) testBoxes(t *SliceCounts, rate, least float64) (found []Cell, supported int) {
	prefix, lanes := t.prefixSums(o), make([]uint64, t.lanes)
	for i := range o.boxes {
		o.read(prefix, &o.boxes[i], lanes)
		c := t.cellFromSums(lanes, float64(o.boxes[i].groupSize))
		if !(c.Effective >= t.Settings.MinimumSupport) || c.N/c.design < least {
			continue
		}
		supported++
		if t.test(&c, rate); c.Z >= t.Settings.MinimumZ {
			c.runs, c.place = o, i
			found = append(found, c)
		}
	}
	return found, supported
}

// slice returns the slice that box i counts.
func (o *runTable) slice(i int) space.Slice {
	var slice space.Slice
	for j, f := range o.factors {
		first, last := int(o.boxes[i].first[j]), int(o.boxes[i].last[j])
		slice = append(slice, space.Predicate{Factor: f, Level: first - 1, Run: last - first})
	}
	return slice
}

// testableRuns is like testable, for slices with runs.
func (t *SliceCounts) testableRuns(order int, rate float64) (found []Cell, tests int) {
	found, tests = t.TestRuns(order, rate, 0)
	least := math.Log(runFDRShare*t.Settings.FalseDiscovery/float64(max(tests, 1))) / math.Log(rate)
	if least > t.Settings.MinimumSupport/t.dispersion {
		return t.TestRuns(order, rate, least)
	}
	return found, tests
}

// TestRuns is like TestCells, for slices with runs.
func (t *SliceCounts) TestRuns(order int, rate, least float64) (found []Cell, supported int) {
	if t.Settings.Runs < 2 {
		return nil, 0
	}
	if t.runs == nil {
		t.runs = t.countRuns()
	}
	tables := slices.DeleteFunc(slices.Clone(t.runs.tables), func(o *runTable) bool { return len(o.factors) != order })
	looked, counts := make([][]Cell, len(tables)), make([]int, len(tables))
	t.each.run(len(tables), func(i int) { looked[i], counts[i] = tables[i].testBoxes(t, rate, least) })
	return slices.Concat(looked...), lists.Sum(counts)
}

// remove subtracts the given lines of a batch.
func (x *runCounts) remove(p *lineBatch, gone []uint32) {
	if x == nil {
		return
	}
	for _, o := range x.tables {
		if x.counter.restorable && o.saved == nil {
			o.saved = lists.Map(o.sums, slices.Clone)
		}
	}
	if len(gone) > 0 {
		x.add(p, gone, true)
	}
}

// restore puts back all removed lines.
func (x *runCounts) restore() {
	if x == nil {
		return
	}
	for _, o := range x.tables {
		if o.saved != nil {
			o.sums, o.saved = o.saved, nil
		}
	}
}

// extend counts the lines of another batch.
func (x *runCounts) extend(p *lineBatch) {
	if x == nil {
		return
	}
	x.add(p, nil, false)
	x.counter.each.run(len(x.tables), func(i int) {
		x.tables[i].boxes = nil
		x.counter.listBoxes(x.tables[i])
	})
}
