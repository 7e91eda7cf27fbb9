package evidence

import (
	"math"

	"gonum.org/v1/gonum/mathext"

	"hone/loop/space"
	"hone/loop/statistics"
)

// SliceCounts counts the rows and failures of many slices at once. Rows may have importance weights, belong
// to groups, and fall into strata, which are estimated separately and then added up.
//
// A cell holds the counts of one slice. Within a cell, a stratum of rows with weights w and errors e has the
// sums W = Σw, K = Σwe and S = Σw². Its failure rate is K/W and its effective sample size d·W²/S (Kish 1965),
// where d is the stratum's discount factor. If the intraclass correlation of errors is ρ, and a row's group
// has m rows in the cell, the effective size is divided by the design effect 1+(m-1)ρ.
//
// Each sum is kept in an integer accumulator, called a lane. The sums therefore do not depend on row order,
// and rows can be removed exactly.
type SliceCounts struct {
	Settings Search
	space    *space.Space
	executor Executor

	// strata locates the lanes of each stratum within a cell.
	strata []stratumLanes

	lanesPerCell int
	// graded is set if errors may lie between 0 and 1, and grouped if rows belong to groups.
	graded, grouped bool
	// packedErrorScale is the amount that an error of 1 adds to a packed lane.
	packedErrorScale float64

	// The input. A line is one or more identical rows, and a batch holds lines in columns (search_batch.go).

	// batch holds the counted lines.
	batch *lineBatch
	// linesByGroup lists the lines sorted by group, if they have groups. Cubes compute group sizes from groupTerms,
	// which may be nil: see makeGroupTerms. mixedGroups is set if some group contains several scenarios.
	linesByGroup []uint32
	groupTerms   *lineBatch
	mixedGroups  bool
	// corrections is nil unless most lines are a single row without an error. It holds copies of the other
	// lines, with their difference from such a row.
	corrections *lineBatch
	// total holds the sum of each lane over the remaining rows, and squaredErrors their sum of squared errors per
	// stratum.
	total, squaredErrors []uint64

	// The counts. A table holds the cells of all slices over one set of factors (search_table.go).

	// levels lists, per factor, the levels frequent enough to be counted. unknown is set for a factor if some
	// line has no level of it.
	levels  [][]int
	unknown []bool
	// hasOther is set for a factor if some line has none of its frequent levels.
	hasOther []bool
	// tables holds the counted tables by order: one-factor tables first, then two-factor tables, and so on. root is
	// the table of no factor, which is the prefix of the one-factor tables.
	tables [][]*cellTable
	root   *cellTable

	// runs counts slices with runs of adjacent levels; it is built on first use.
	runs *runCounts

	// Options of Cover.

	// Remembered lists slices of earlier rounds, which the search prefers to nearly identical ones.
	Remembered []space.Slice
	// shrinks makes the search rank slices by their posterior (shrunk) rate.
	shrinks bool

	// hasRemoved is set once Remove has been called.
	hasRemoved bool

	// Rate computes these over the remaining rows: their number, the variance of an error relative to the Bernoulli
	// variance at the same rate, and the variance between and within groups.
	rows, dispersion float64
	clusters         groupVariance
}

// stratumLanes describes which lanes of a cell hold a stratum. If all its rows have the same weight, one
// packed lane suffices, with the row count in the upper bits and the errors in the lower bits.
type stratumLanes struct {
	// lane is the stratum's first lane. discount is d in the comment on SliceCounts.
	lane     int
	packed   bool
	discount float64
	// weightScale and squareScale are the fixed-point scales of weights and squared weights.
	weightScale, squareScale float64
}

// The lanes of a stratum whose rows differ in weight.
const (
	laneRows = iota
	laneWeight
	laneErrors
	laneSquare
	laneCount
)

// A packed lane is rows<<rowShift | errors. errorMask selects the bits below rowShift.
const (
	rowShift  = 40
	errorMask = 1<<rowShift - 1
	// plainRow is the packed lane of one row without an error.
	plainRow = 1 << rowShift
	// maxPackedRows is the capacity of a packed lane in rows, and lossUnits the fixed-point scale of a loss in it.
	// There are 24 bits for the rows, so at that scale their losses cannot overflow into the row count.
	maxPackedRows = 1<<(64-rowShift) - 1
	lossUnits     = 1 << (rowShift - 24)
)

const (
	// minSliceGroups is the minimum number of groups in a slice. With fewer, one bad group looks like a bad slice.
	minSliceGroups = 5
	// A narrower slice with at least redundantShare of a wider slice's rows is redundant: its extra predicate
	// adds no information.
	redundantShare = .95
)

// CountSlices prepares the lines for counting; tables are counted lazily. It lowers the order in the settings
// if searching that order would take too long.
func CountSlices(space *space.Space, settings Search, input *WeightedLines, executor Executor) *SliceCounts {
	sc := &SliceCounts{
		Settings:         settings,
		space:            space,
		executor:         executor,
		dispersion:       1,
		packedErrorScale: 1,
		graded:           input.squares != nil,
		grouped:          input.group != nil,
	}
	if sc.graded {
		sc.packedErrorScale = lossUnits
	}

	sc.layOutStrata(input)
	sc.total = make([]uint64, sc.lanesPerCell)
	sc.squaredErrors = make([]uint64, len(sc.strata))
	sc.batch = sc.newBatch(input)
	sc.addToTotals(sc.batch)
	if sc.grouped {
		sc.linesByGroup = sc.batch.byGroup()
	}

	for sc.Settings.Order > 1 && !sc.searchable(sc.Settings.Order) {
		sc.Settings.Order--
	}
	return sc
}

// layOutStrata decides which lanes of a cell hold each stratum, and at which scales.
func (sc *SliceCounts) layOutStrata(input *WeightedLines) {
	discounts := input.discount
	if discounts == nil {
		discounts = []float64{1}
	}

	// Sum each stratum. It can be packed if all its rows have the same weight, and are few enough.
	type stratumTotals struct{ rows, weight, square, firstWeight float64 }
	totals := make([]stratumTotals, len(discounts))
	for s, discount := range discounts {
		sc.strata = append(sc.strata, stratumLanes{discount: discount, packed: true})
		totals[s].firstWeight = math.NaN() // no row yet
	}

	for i := range input.errors {
		if rows, w := input.rowsAndWeight(i); rows > 0 {
			s := input.stratumOf(i)
			total := &totals[s]
			if math.IsNaN(total.firstWeight) {
				total.firstWeight = w
			}
			sc.strata[s].packed = sc.strata[s].packed && w == total.firstWeight
			total.rows += rows
			total.weight += rows * w
			total.square += rows * w * w
		}
	}

	// Assign each stratum its lanes, with the finest fixed-point scales at which its sums cannot overflow.
	for s := range sc.strata {
		layout := &sc.strata[s]
		layout.packed = layout.packed && totals[s].rows <= maxPackedRows
		layout.lane = sc.lanesPerCell
		layout.weightScale = fixedPointScale(totals[s].weight)
		layout.squareScale = fixedPointScale(totals[s].square)
		sc.lanesPerCell++
		if !layout.packed {
			sc.lanesPerCell += laneCount - 1
		}
	}
}

// fixedPointScale returns the largest power-of-two scale at which sum stays below 2^62.
func fixedPointScale(sum float64) float64 {
	_, exponent := math.Frexp(sum)
	return math.Ldexp(1, min(62-exponent, 1000)) // the bound keeps the scale finite for a tiny sum
}

// addToTotals adds a batch to the totals.
func (sc *SliceCounts) addToTotals(batch *lineBatch) {
	for _, r := range batch.ranges {
		for lane, values := range sc.lanesOf(batch, r.stratum) {
			for _, v := range values[r.from:r.to] {
				sc.total[sc.strata[r.stratum].lane+lane] += v
			}
		}
		if sc.graded {
			for _, v := range batch.squaredErrors[r.from:r.to] {
				sc.squaredErrors[r.stratum] += v
			}
		}
	}
}

// decodeStratum decodes a stratum's row count and weighted sums from the lanes of a cell, or from the totals.
func (sc *SliceCounts) decodeStratum(lanes []uint64, s int) (rows float64, sums Stratum) {
	layout := &sc.strata[s]
	first := lanes[layout.lane]
	if layout.packed {
		// Equal weights cancel out, so each row counts as 1.
		rows = float64(first >> rowShift)
		return rows, Stratum{Weight: rows, Fails: float64(first&errorMask) / sc.packedErrorScale, Squares: rows}
	}

	return float64(first), Stratum{
		Weight:  float64(lanes[layout.lane+laneWeight]) / layout.weightScale,
		Fails:   float64(lanes[layout.lane+laneErrors]) / layout.weightScale,
		Squares: float64(lanes[layout.lane+laneSquare]) / layout.squareScale,
	}
}

// Rate returns the failure rate and the effective sample size of the remaining rows. It also updates the
// variance estimates, which tests use until the next call. If the rate is 0 or 1, or no rows remain, it leaves them as
// they were: no cell can be tested then.
func (sc *SliceCounts) Rate() (rate, effectiveRows float64) {
	// The sums of the errors and of their squares, in effective rows.
	errors := 0.0
	squares := 0.0

	// scale converts a weight of 1 to effective rows, per stratum.
	scale := make([]float64, len(sc.strata))
	sc.rows = 0
	for stratum := range sc.strata {
		rows, sums := sc.decodeStratum(sc.total, stratum)
		if rows == 0 {
			continue
		}
		n, k := sums.effectiveCounts(sc.strata[stratum].discount)
		sc.rows += rows
		effectiveRows += n
		errors += k
		scale[stratum] = n / sums.Weight
		squares += scale[stratum] * float64(sc.squaredErrors[stratum]) / sc.strata[stratum].errorScale(sc, 1)
	}

	if effectiveRows == 0 {
		return 0, 0
	}
	rate = errors / effectiveRows
	if rate <= 0 || rate >= 1 {
		return rate, effectiveRows
	}
	if sc.graded {
		sc.dispersion = max(0, squares/effectiveRows-rate*rate) / (rate * (1 - rate))
	}
	if sc.grouped {
		sc.clusters = sc.groupANOVA(rate, scale)
	}
	return rate, effectiveRows
}

// cell returns the i-th cell of a table, with its slice unset.
func (sc *SliceCounts) cell(table *cellTable, i int) Cell {
	groupSize := 1.0
	if sc.grouped {
		groupSize = float64(table.groupSize[i])
	}
	at := table.position(i) * sc.lanesPerCell
	c := sc.cellFromSums(table.sums[at:at+sc.lanesPerCell], groupSize)
	c.table = table
	c.index = i
	return c
}

// cellFromSums builds a cell from its lanes and its mean group size. N is its effective rows under the weights, and K
// the failures among them.
func (sc *SliceCounts) cellFromSums(lanes []uint64, groupSize float64) Cell {
	c := Cell{groupSize: groupSize, P: 1}
	discountedRows := 0.0
	for s := range sc.strata {
		if rows, sums := sc.decodeStratum(lanes, s); rows > 0 {
			n, k := sums.effectiveCounts(sc.strata[s].discount)
			c.rawRows += rows
			c.N += n
			c.K += k
			discountedRows += sc.strata[s].discount * rows
		}
	}

	if c.N == 0 {
		return c
	}

	c.K = min(c.K, c.N)
	c.weightInequality = discountedRows / c.N
	correlation := 0.0
	if sc.grouped {
		correlation = sc.clusters.correlation(0, 0) // before a test, the slice explains none of the variance
	}

	design := DesignEffect(c.groupSize, correlation)
	c.Effective = c.N / design
	c.designBeforeTest = design * sc.dispersion
	c.designAfterTest = c.designBeforeTest
	return c
}

// Slice returns the slice that a cell counts.
func (sc *SliceCounts) Slice(c *Cell) space.Slice {
	if c.runs != nil {
		return c.runs.slice(c.index)
	}

	slice := make(space.Slice, c.table.order)

	// Walk up the prefix tree. A key is rank·width + place, which both count from 1. The place gives the level of the
	// table's last factor, and the rank gives the cell in its prefix.
	index := c.index
	for table := c.table; table != sc.root; table = table.prefix {
		width := uint32(sc.width(table.factor))
		key := table.keys[index]
		slice[table.order-1] = space.Predicate{Factor: table.factor, Level: sc.levels[table.factor][key%width-1]}
		index = int(key/width) - 1
	}
	return slice
}

// setZAndP sets a cell's z-score and, if that reaches the minimum, its p-value: the probability of at least this
// many failures by chance, given the cell's effective sample size.
func (sc *SliceCounts) setZAndP(c *Cell, rate float64) {
	if !sc.setZ(c, rate) || !(c.Z >= sc.Settings.MinimumZ) {
		return
	}
	c.P = sc.tail(c, rate)
	if sc.grouped {
		// The variance was estimated from a limited number of groups, so Student's t
		// replaces the normal distribution. The rates inside and outside the cell take two degrees of freedom.
		c.P = statistics.StudentTail(statistics.NormalQuantile(c.P), sc.clusters.groups-2)
	}
}

// setZ sets a cell's z-score. It returns false if there are too few groups to estimate their variance.
func (sc *SliceCounts) setZ(c *Cell, rate float64) bool {
	if sc.grouped && !sc.adjustEffect(c, rate) {
		return false
	}
	c.Z = c.Excess(rate) / math.Sqrt(c.N*c.designAfterTest*rate*(1-rate))
	return true
}

// tail returns the probability that a sum of errors is at least as large as the cell's.
//
// For unweighted binary failures this is exactly the binomial tail. Losses and groups make the sum more
// skewed, because a few of them may be very bad. For those, tail takes the larger of the binomial tail and
// the tail of a beta distribution with the same mean and variance, which is twice as skewed. For weighted
// failures it interpolates between the two: the more the weights differ, the more skewed the sum.
func (sc *SliceCounts) tail(c *Cell, rate float64) float64 {
	effectiveRows := c.N / c.designAfterTest
	binomialTail := statistics.BinomialTail(c.K/c.designAfterTest, effectiveRows, rate)

	// The beta tail's share is 0 for equal weights, and reaches 1 when unequal weights halve the effective rows.
	betaShare := min(1, c.weightInequality-1)
	if sc.graded || sc.grouped {
		betaShare = 1
	}
	if betaShare <= 1e-9 {
		return binomialTail
	}
	if effectiveRows <= 1 {
		return 1
	}

	// Interpolate geometrically between the binomial tail and the larger of the two tails.
	betaTail := mathext.RegIncBeta((1-rate)*(effectiveRows-1), rate*(effectiveRows-1), max(0, 1-c.K/c.N))
	return binomialTail * math.Pow(max(binomialTail, betaTail)/max(binomialTail, 1e-300), betaShare)
}
