package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file corrects the tests for correlated rows, such as the frames of one clip. A slice's effective sample size is
// divided by the design effect 1+(m-1)ρ. groupANOVA and groupVariance.correlation estimate the intraclass correlation
// ρ. groupSpread, or makeGroupTerms for cubes, gives each cell's mean group size m.
//
// A cell holds the counts of one slice, as integer sums called lanes. A line is one or more identical rows. A scenario
// is a combination of levels, one per factor.

// groupVariance decomposes the variance of errors between and within groups. Weights are scaled so that their
// sum equals the sum of their squares, which gives equally weighted rows a weight of 1.
type groupVariance struct {
	rows, groups float64
	// For N rows in k groups of sizes n, anovaGroupSize is n₀ = (N - Σn²/N)/(k-1), and rowWeightedGroupSize is Σn²/N.
	anovaGroupSize, rowWeightedGroupSize float64
	// between and within are sums of squares; scale is the factor applied to the weights.
	between, within, scale float64
}

// groupANOVA computes the variance of errors between and within groups, around the overall failure rate.
// effectiveRowsPerWeight is indexed by stratum. A row without a group forms its own group.
//
// For rows with weights w and errors e, a Stratum holds Weight = Σw, Fails = Σwe and Squares = Σw².
func (sc *SliceCounts) groupANOVA(rate float64, effectiveRowsPerWeight []float64) groupVariance {
	anova := groupVariance{}
	var overall Stratum
	totalSumOfSquares := 0.0
	squaredGroupWeights := 0.0

	batch := sc.batch
	lanes := make([]uint64, sc.lanesPerCell)
	squaredErrors := make([]uint64, len(sc.strata))
	for i := 0; i < batch.len(); {
		// Add up the lanes of the next group's lines.
		clear(lanes)
		clear(squaredErrors)

		group := batch.group[sc.linesByGroup[i]]
		for ; i < batch.len() && batch.group[sc.linesByGroup[i]] == group; i++ {
			line := sc.linesByGroup[i]
			s := batch.stratumAt(line)
			for lane, values := range sc.lanesOf(batch, s) {
				lanes[sc.strata[s].lane+lane] += values[line]
			}
			if sc.graded {
				squaredErrors[s] += batch.squaredErrors[line]
			}
		}

		// Pool the group's strata. sumOfSquares is the weighted sum of its rows' squared deviations from the rate.
		var pooled Stratum
		rows := 0.0
		sumOfSquares := 0.0
		for s, scale := range effectiveRowsPerWeight {
			n, sums := sc.decodeStratum(lanes, s)
			// squares is Σwe², which equals Σwe if all errors are 0 or 1.
			squares := sums.Fails
			if sc.graded {
				squares = float64(squaredErrors[s]) / sc.strata[s].errorScale(sc, 1)
			}
			rows += n
			sumOfSquares += scale * (squares - 2*rate*sums.Fails + rate*rate*sums.Weight)
			pooled.Add(scale*sums.Weight, scale*sums.Fails, scale*scale*sums.Squares)
		}

		if rows == 0 {
			continue
		}

		overall.Add(pooled.Weight, pooled.Fails, pooled.Squares)
		totalSumOfSquares += sumOfSquares

		// Group 0 collects the ungrouped rows. Each is a group of its own, so all their variance is between groups.
		if group == 0 {
			anova.groups += pooled.Weight
			anova.rowWeightedGroupSize += rows
			squaredGroupWeights += pooled.Squares
			anova.between += sumOfSquares
			continue
		}

		// A group counts with the mean weight of its rows, Σw²/Σw. It adds Σw·(its rate - rate)² to the sum of squares
		// between groups.
		excess := pooled.Fails - pooled.Weight*rate
		anova.groups += pooled.Squares / pooled.Weight
		anova.rowWeightedGroupSize += rows * rows
		squaredGroupWeights += pooled.Weight * pooled.Weight
		anova.between += excess * excess / pooled.Weight
	}

	// Rescale the weights as groupVariance describes. The variance that is not between groups is within them.
	anova.scale = overall.Weight / overall.Squares
	anova.groups *= anova.scale
	anova.rowWeightedGroupSize /= sc.rows
	anova.rows = overall.Weight * anova.scale
	anova.within = (totalSumOfSquares - anova.between) * anova.scale
	anova.between *= anova.scale
	anova.anovaGroupSize = (anova.rows - squaredGroupWeights/overall.Squares) / (anova.groups - 1)
	return anova
}

// correlation returns the intraclass correlation of errors (one-way analysis of variance with unequal
// groups). The arguments are the parts of the two sums of squares that a slice explains, which are subtracted first.
func (c *groupVariance) correlation(between, within float64) float64 {
	if c.groups < 3 || c.rows <= c.groups {
		return 1 // too few groups to estimate it: assume the worst case
	}
	meanSquareBetween := max(0, c.between-between) / (c.groups - 2)
	meanSquareWithin := max(0, c.within-within) / (c.rows - c.groups)
	if meanSquareBetween <= meanSquareWithin {
		return 0
	}
	return (meanSquareBetween - meanSquareWithin) / (meanSquareBetween + (c.anovaGroupSize-1)*meanSquareWithin)
}

// DesignEffect returns the factor by which intraclass correlation inflates the variance of a mean, for groups
// of groupSize rows (Kish 1965).
func DesignEffect(groupSize, correlation float64) float64 { return 1 + max(0, groupSize-1)*correlation }

// adjustEffect re-estimates a cell's design effect, taking the cell's own failure rate as true: a failing
// slice made of whole groups is no evidence that groups differ in other ways. It returns false if too little
// data remains for the estimate, and otherwise sets c.designAfterTest.
func (sc *SliceCounts) adjustEffect(c *Cell, rate float64) bool {
	anova := &sc.clusters
	share := c.rawRows / sc.rows
	if share >= 1 || anova.groups < 3 {
		return false
	}

	// shift is the difference between the rates inside and outside the cell.
	shift := (c.K/c.N - rate) / (1 - share)

	// The cell's rate explains some variance. All of that is between groups if the cell consists of whole
	// groups, and none if every group is represented in the cell proportionally.
	// betweenShare interpolates linearly: with groups of 10 rows and a share of 0.2, it is 1 if the cell has 10 rows of
	// each of its groups, and 0 if it has 2.
	explained := shift * shift * c.N * anova.scale * (1 - share)
	betweenShare := min(1, max(0, c.groupSize/anova.rowWeightedGroupSize-share)/(1-share))
	correlation := anova.correlation(explained*betweenShare, explained*(1-betweenShare))
	// dispersion is the variance of graded errors relative to that of binary ones at the same rate.
	c.designAfterTest = DesignEffect(c.groupSize, correlation) * sc.dispersion
	return true
}

// groupSpread accumulates the distribution of a cell's rows over groups.
type groupSpread struct {
	// lastGroup is the most recent group, and lastGroupRows counts its rows so far.
	lastGroup, groups uint32
	lastGroupRows     uint64
	// squares is the sum of the squared group sizes.
	squares float64
}

// add adds rows of a group. Rows of the same group must be added consecutively. In group 0, each row is a group of its
// own.
func (spread *groupSpread) add(group uint32, rows uint64) {
	if group == 0 {
		spread.groups = uint32(min(uint64(spread.groups)+rows, 1<<31)) // saturates instead of overflowing
		spread.squares += float64(rows)
		return
	}

	if spread.lastGroup != group {
		spread.lastGroup = group
		spread.lastGroupRows = 0
		spread.groups++
	}

	// Add (m+n)² - m², so that no final step is needed when a group ends.
	spread.squares += float64(2*spread.lastGroupRows+rows) * float64(rows)
	spread.lastGroupRows += rows
}

// addGroupRows adds a line's remaining rows to spread.
func (sc *SliceCounts) addGroupRows(spread *groupSpread, line int) {
	if rows := sc.rowsOf(line); rows > 0 {
		spread.add(sc.batch.group[line], rows)
	}
}

// byGroup returns the lines of a batch sorted by group.
func (batch *lineBatch) byGroup() []uint32 {
	lines := make([]uint32, batch.len())
	offsets := denseByGroup[uint32](batch.group)
	if offsets == nil { // the group IDs are too sparse to index an array
		for i := range lines {
			lines[i] = uint32(i)
		}
		slices.SortStableFunc(lines, func(a, b uint32) int { return cmp.Compare(batch.group[a], batch.group[b]) })
		return lines
	}

	// The group IDs are dense, so a counting sort will do.
	for _, g := range batch.group {
		offsets[g]++
	}

	offset := uint32(0)
	for g, n := range offsets {
		offsets[g] = offset
		offset += n
	}

	for i, g := range batch.group {
		lines[offsets[g]] = uint32(i)
		offsets[g]++
	}
	return lines
}

// countGroupSizes counts the group sizes in each cell of the tables that add one of factors to a prefix. counts[j] is
// the table of factors[j], indexed by key (see cellTable).
func (sc *SliceCounts) countGroupSizes(prefix *cellTable, factors []int, counts []rawTable) {
	batch := sc.batch
	ranks := make([]uint32, batch.len())
	keys := make([]uint32, batch.len())
	sc.fillRanks(ranks, prefix, batch, 0)

	for j, f := range factors {
		width := uint32(sc.width(f))
		places := batch.places[f]
		for i, rank := range ranks {
			keys[i] = rank*width + uint32(places[i])
		}
		for _, line := range sc.linesByGroup {
			sc.addGroupRows(&counts[j].spreads[keys[line]], int(line))
		}
	}
}

// If a group has more than maxGroupScenarios scenarios, or groups have more than maxScenarioPairs pairs of
// scenarios in total (60 bytes each), group sizes are counted by scanning all lines for each table.
const (
	maxGroupScenarios = 64
	maxScenarioPairs  = 1 << 22
)

// groupScenario is a set of rows in one group that have the same codes. line is the first of their lines.
type groupScenario struct {
	line uint32
	rows uint64
}

// makeGroupTerms builds auxiliary lines, called terms, from which cubes compute group sizes. A cell needs the sum of
// its squared group sizes, but a cube can only add, so each square is expanded: (a+b)² = a² + b² + 2ab.
//
// A term packs two numbers, as groups<<rowShift | squares. A groupScenario of a rows gets the term (1, a²), at its own
// levels. Each pair of scenarios in a group gets the term (0, 2ab), at the levels that they share, so that only the
// cells that contain both receive it.
//
// It leaves sc.groupTerms nil, so that tables are counted without cubes, if there would be too many terms, or if
// their sums could overflow.
func (sc *SliceCounts) makeGroupTerms() {
	batch := sc.batch
	codes := sc.packScenarios()
	var linePairs [][2]uint32 // a scenario's line twice, or the lines of a pair
	var values []uint64
	groups := uint64(0)
	squares := uint64(0)
	pairs := 0
	addTerm := func(a, b uint32, group, square uint64) {
		linePairs = append(linePairs, [2]uint32{a, b})
		values = append(values, group<<rowShift|square)
		groups += group
		squares += square
	}

	var scenarios []groupScenario
	for from, to := 0, 0; from < len(sc.linesByGroup); from = to {
		// Collect the distinct scenarios of the next group, whose lines are linesByGroup[from:to].
		group := batch.group[sc.linesByGroup[from]]
		scenarios = scenarios[:0]
		for to = from; to < len(sc.linesByGroup) && batch.group[sc.linesByGroup[to]] == group; to++ {
			line := sc.linesByGroup[to]
			rows := sc.rowsOf(int(line))
			if rows == 0 {
				continue
			}
			if group == 0 { // each row is its own group
				addTerm(line, line, rows, rows)
				continue
			}

			// Look for a scenario whose packed codes equal the line's in every word.
			at := slices.IndexFunc(scenarios, func(s groupScenario) bool {
				return !slices.ContainsFunc(codes, func(word []uint64) bool { return word[s.line] != word[line] })
			})
			if at < 0 {
				at = len(scenarios)
				scenarios = append(scenarios, groupScenario{line: line})
			}

			scenarios[at].rows += rows
			// The square of 2^20 rows would not fit in the 40 bits below rowShift.
			if len(scenarios) > maxGroupScenarios || scenarios[at].rows >= 1<<20 {
				return
			}
		}

		// Expand the square of the group's size, (a+b+…)², into its terms.
		for i, a := range scenarios {
			addTerm(a.line, a.line, 1, a.rows*a.rows)
			for _, b := range scenarios[:i] {
				addTerm(a.line, b.line, 0, 2*a.rows*b.rows)
				pairs++
			}
		}

		// Give up if either half of the packed sum could overflow, or if the terms would take too much memory.
		if groups >= 1<<(64-rowShift) || squares >= 1<<rowShift || pairs > maxScenarioPairs {
			return
		}
	}

	sc.groupTerms = &lineBatch{
		lanes:  [][]uint64{values},
		places: sc.sharedPlaces(batch, linePairs),
		ranges: []lineRange{{to: len(values)}},
	}
	sc.mixedGroups = pairs > 0
}

// sharedPlaces returns, per factor, the place that each pair of lines has in common, or 0 where they differ.
// It sets sc.hasOther for the factors that get a 0, which gives their dimension in every cube a coordinate for it.
func (sc *SliceCounts) sharedPlaces(batch *lineBatch, pairs [][2]uint32) [][]uint16 {
	places := make([][]uint16, len(batch.places))
	sc.executor.run(len(places), func(f int) {
		column := batch.places[f]
		if column == nil {
			return
		}

		places[f] = make([]uint16, len(pairs))
		for i, pair := range pairs {
			if column[pair[0]] == column[pair[1]] {
				places[f][i] = column[pair[0]]
			} else {
				sc.hasOther[f] = true // records that some line has place 0
			}
		}
	})

	return places
}

// packScenarios packs the codes of each line into as few words as possible, so that scenarios are quick to compare.
// The result is indexed by word, then by line.
func (sc *SliceCounts) packScenarios() [][]uint64 {
	batch := sc.batch
	numCodes := lists.Map(sc.space.Factors, func(f space.Factor) int { return len(f.Levels) + 2 }) // Absent, Unknown
	layout, numWords := PlaceCodes(numCodes)
	words := make([][]uint64, numWords)
	sc.executor.run(numWords, func(word int) {
		words[word] = make([]uint64, batch.len())
		for f, at := range layout {
			if at.Word != word {
				continue
			}
			levels := space.Code(len(sc.space.Factors[f].Levels))
			for i, code := range batch.column(f) {
				if !code.IsLevel() {
					code = levels + code - space.Absent // Absent and Unknown follow the last level
				}
				words[word][i] |= uint64(code) << at.Shift
			}
		}
	})

	return words
}

// groupCountUncertain reports whether some cell of a table may have too few groups although its groupTerms
// suggest enough. The terms count a group once for each of its scenarios, so they give only an upper bound. A lower
// bound is n²/s for n rows, where s is the sum of the squared group sizes. If minSliceGroups lies between the two, the
// caller must count the table line by line.
func (sc *SliceCounts) groupCountUncertain(raw *rawTable) bool {
	if !sc.mixedGroups {
		return false
	}

	for i := range raw.groupTerms {
		rows := sc.rowsIn(raw, i)
		groups, squares := raw.spread(i)
		wouldBeKept := rows >= sc.minRows() && groups >= minSliceGroups
		if wouldBeKept && float64(rows)*float64(rows) < minSliceGroups*squares {
			return true
		}
	}
	return false
}
