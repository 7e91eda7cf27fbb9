package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// groupVariance decomposes the variance of errors between and within groups. Weights are scaled so that their
// sum equals the sum of their squares, which gives equally weighted rows a weight of 1.
type groupVariance struct {
	rows, groups float64
	// size is the adjusted mean group size used in the analysis of variance. groupSize is the size of a row's
	// group, averaged over rows.
	size, groupSize float64
	// between and within are sums of squares; scale is the factor applied to the weights.
	between, within, scale float64
}

// cluster computes the variance of errors between and within groups. scale converts a weight of 1 to
// effective rows, per stratum. A row without a group forms its own group.
func (t *SliceCounts) cluster(rate float64, scale []float64) groupVariance {
	c := groupVariance{}
	var all Stratum
	total, weights := 0.0, 0.0
	p := t.batches[0]
	lanes, spread := make([]uint64, t.lanes), make([]uint64, len(t.strata))
	for i := 0; i < p.len(); {
		clear(lanes)
		clear(spread)
		group := p.group[t.linesByGroup[i]]
		for ; i < p.len() && p.group[t.linesByGroup[i]] == group; i++ {
			line := t.linesByGroup[i]
			s := p.lines.of(p.at(int(line)))
			for lane, values := range t.lanesOf(p, s) {
				lanes[t.strata[s].lane+lane] += values[line]
			}
			if t.graded {
				spread[s] += p.spread[line]
			}
		}
		var g Stratum
		rows, varies := 0.0, 0.0
		for s := range t.strata {
			n, sums := t.read(lanes, s)
			squares := sums.Fails
			if t.graded {
				squares = float64(spread[s]) / t.strata[s].unitOfErrors(t, 1)
			}
			rows += n
			varies += scale[s] * (squares - 2*rate*sums.Fails + rate*rate*sums.Weight)
			g.Add(scale[s]*sums.Weight, scale[s]*sums.Fails, scale[s]*scale[s]*sums.Squares)
		}
		if rows == 0 {
			continue
		}
		all.Add(g.Weight, g.Fails, g.Squares)
		total += varies
		if group == 0 {
			c.groups += g.Weight
			c.groupSize += rows
			weights += g.Squares
			c.between += varies
			continue
		}
		d := g.Fails - g.Weight*rate
		c.groups += g.Squares / g.Weight
		c.groupSize += rows * rows
		weights += g.Weight * g.Weight
		c.between += d * d / g.Weight
	}
	c.scale = all.Weight / all.Squares
	c.rows, c.groups, c.groupSize = all.Weight*c.scale, c.groups*c.scale, c.groupSize/t.rows
	c.within, c.between = (total-c.between)*c.scale, c.between*c.scale
	c.size = (c.rows - weights/all.Squares) / (c.groups - 1)
	return c
}

// correlation returns the intraclass correlation of errors (one-way analysis of variance with unequal
// groups), after subtracting the given explained parts from the sums of squares.
func (c *groupVariance) correlation(between, within float64) float64 {
	if c.groups < 3 || c.rows <= c.groups {
		return 1 // too few groups to estimate it: assume the worst case
	}
	means := max(0, c.between-between) / (c.groups - 2)
	rest := max(0, c.within-within) / (c.rows - c.groups)
	if means <= rest {
		return 0
	}
	return (means - rest) / (means + (c.size-1)*rest)
}

// DesignEffect returns the factor by which intraclass correlation inflates the variance of a mean, for groups
// of mates rows (Kish 1965).
func DesignEffect(mates, correlation float64) float64 { return 1 + max(0, mates-1)*correlation }

// adjustEffect re-estimates a cell's design effect, taking the cell's own failure rate as true: a failing
// slice made of whole groups is no evidence that groups differ in other ways. It returns false if too little
// data remains for the estimate.
func (t *SliceCounts) adjustEffect(c *Cell, rate float64) bool {
	g := &t.clusters
	share := c.rows / t.rows
	if share >= 1 || g.groups < 3 {
		return false
	}
	shift := (c.K/c.N - rate) / (1 - share)
	// The cell's rate explains some variance. All of that is between groups if the cell consists of whole
	// groups, and none if every group is represented in the cell proportionally.
	explained, part := shift*shift*c.N*g.scale*(1-share), min(1, max(0, c.groupSize/g.groupSize-share)/(1-share))
	c.effect = DesignEffect(c.groupSize, g.correlation(explained*part, explained*(1-part))) * t.dispersion
	return true
}

// groupSpread accumulates the distribution of a cell's rows over groups.
type groupSpread struct {
	// last is the most recent group; the field here counts its rows so far.
	last, groups uint32
	here         uint64
	// squares is the sum of the squared group sizes.
	squares float64
}

// add adds rows of a group. Rows of the same group must be added consecutively.
func (m *groupSpread) add(group uint32, rows uint64) {
	if group == 0 {
		m.groups = uint32(min(uint64(m.groups)+rows, 1<<31))
		m.squares += float64(rows)
		return
	}
	if m.last != group {
		m.last, m.here = group, 0
		m.groups++
	}
	// Add (m+n)² - m², so that no final step is needed when a group ends.
	m.squares += float64(2*m.here+rows) * float64(rows)
	m.here += rows
}

// addGroupRows adds a line's remaining rows to m.
func (t *SliceCounts) addGroupRows(m *groupSpread, p *lineBatch, line int) {
	if rows := t.rowsOf(p, line); rows > 0 {
		m.add(p.group[line], rows)
	}
}

// byGroup returns the lines of a batch sorted by group.
func (p *lineBatch) byGroup() []uint32 {
	lines, places := make([]uint32, p.len()), byNumber[uint32](p.group)
	if places == nil {
		for i := range lines {
			lines[i] = uint32(i)
		}
		slices.SortStableFunc(lines, func(a, b uint32) int { return cmp.Compare(p.group[a], p.group[b]) })
		return lines
	}
	for _, g := range p.group {
		places[g]++
	}
	place := uint32(0)
	for g, n := range places {
		places[g], place = place, place+n
	}
	for i, g := range p.group {
		lines[places[g]] = uint32(i)
		places[g]++
	}
	return lines
}

// spreadRows counts the group sizes in each cell of the tables that add one of factors to a prefix.
func (t *SliceCounts) spreadRows(prefix *cellTable, factors []int, counts []rawTable) {
	p := t.batches[0]
	ranks, keys := make([]uint32, p.len()), make([]uint32, p.len())
	t.ranks(ranks, prefix, p, 0)
	for j, f := range factors {
		width, places := uint32(t.width(f)), p.places[f]
		for i, rank := range ranks {
			keys[i] = rank*width + uint32(places[i])
		}
		for _, line := range t.linesByGroup {
			t.addGroupRows(&counts[j].spreads[keys[line]], p, int(line))
		}
	}
}

// If a group has more than maxGroupScenarios scenarios, or groups have more than maxScenarioPairs pairs of
// scenarios in total (60 bytes each), group sizes are counted by scanning all lines for each table.
const (
	maxGroupScenarios = 64
	maxScenarioPairs  = 1 << 22
)

// groupScenario is a set of rows in one group that have the same codes.
type groupScenario struct {
	line uint32
	rows uint64
}

// makeGroupTerms builds auxiliary lines from which cubes compute group sizes by addition alone. Each
// groupScenario gets a line with 1 above rowShift, to count its group, and its squared row count below. Each
// pair of scenarios in a group gets a line at the levels they share, with twice the product of their row
// counts. A cell that contains both then sums to a²+b²+2ab, the square of their combined size.
//
// It builds no lines if there would be too many, or if their sums could overflow.
func (t *SliceCounts) makeGroupTerms() {
	p, codes := t.batches[0], t.scenarios()
	var shown [][2]uint32 // a scenario's line twice, or the lines of a pair
	var values []uint64
	groups, squares, pairs := uint64(0), uint64(0), 0
	note := func(a, b uint32, group, square uint64) {
		shown, values = append(shown, [2]uint32{a, b}), append(values, group<<rowShift|square)
		groups, squares = groups+group, squares+square
	}
	var of []groupScenario
	for from, to := 0, 0; from < len(t.linesByGroup); from = to {
		group := p.group[t.linesByGroup[from]]
		of = of[:0]
		for to = from; to < len(t.linesByGroup) && p.group[t.linesByGroup[to]] == group; to++ {
			line := t.linesByGroup[to]
			rows := t.rowsOf(p, int(line))
			if rows == 0 {
				continue
			}
			if group == 0 { // each row is its own group
				note(line, line, rows, rows)
				continue
			}
			at := slices.IndexFunc(of, func(s groupScenario) bool {
				return !slices.ContainsFunc(codes, func(word []uint64) bool { return word[s.line] != word[line] })
			})
			if at < 0 {
				at, of = len(of), append(of, groupScenario{line: line})
			}
			if of[at].rows += rows; len(of) > maxGroupScenarios || of[at].rows >= 1<<20 {
				return
			}
		}
		for i, a := range of {
			note(a.line, a.line, 1, a.rows*a.rows)
			for _, b := range of[:i] {
				note(a.line, b.line, 0, 2*a.rows*b.rows)
				pairs++
			}
		}
		if groups >= 1<<(64-rowShift) || squares >= 1<<rowShift || pairs > maxScenarioPairs {
			return
		}
	}
	t.groupTerms = []*lineBatch{{lanes: [][]uint64{values}, places: t.shared(p, shown), runs: []lineRange{{to: len(values)}}}}
	t.mixed = pairs > 0
}

// shared returns, per factor, the place that each pair of lines has in common, or 0 where they differ.
func (t *SliceCounts) shared(p *lineBatch, pairs [][2]uint32) [][]uint16 {
	places := make([][]uint16, len(p.places))
	t.each.run(len(places), func(f int) {
		of := p.places[f]
		if of == nil {
			return
		}
		places[f] = make([]uint16, len(pairs))
		for i, pair := range pairs {
			if of[pair[0]] == of[pair[1]] {
				places[f][i] = of[pair[0]]
			} else {
				t.hasOther[f] = true
			}
		}
	})
	return places
}

// scenarios packs the codes of each line into as few words as possible.
func (t *SliceCounts) scenarios() [][]uint64 {
	p, numbers := t.batches[0], lists.Map(t.space.Factors, func(f space.Factor) int { return len(f.Levels) + 2 })
	places, count := PlaceCodes(numbers)
	words := make([][]uint64, count)
	t.each.run(count, func(word int) {
		words[word] = make([]uint64, p.len())
		for f, at := range places {
			if at.Word != word {
				continue
			}
			levels := space.Code(len(t.space.Factors[f].Levels))
			for i, code := range p.column(f) {
				if !code.IsLevel() {
					code = levels + code - space.Absent
				}
				words[word][i] |= uint64(code) << at.Shift
			}
		}
	})
	return words
}

// groupCountUncertain reports whether some cell of a table may have too few groups although its groupTerms
// suggest enough. n rows span at least n²/s groups, where s is the sum of the squared group sizes.
func (t *SliceCounts) groupCountUncertain(c *rawTable) bool {
	if !t.mixed {
		return false
	}
	for i := range c.groupTerms {
		rows := t.rowsIn(c, i)
		if scenes, squares := c.spread(i); rows >= t.minRows() && scenes >= minSliceGroups && float64(rows)*float64(rows) < minSliceGroups*squares {
			return true
		}
	}
	return false
}
