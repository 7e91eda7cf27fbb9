package evidence

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/loop/internal/display"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Finding is a slice with a higher failure rate or mean loss than the rest. It holds the observed counts and
// the rate to expect on new rows.
type Finding struct {
	Slice space.Slice
	Rows  int
	// Effective is the slice's effective sample size.
	Effective float64
	// Failures is the sum of errors, and Rate is Failures/Rows.
	Failures float64
	Rate     float64
	// Expected is the rate to expect on new rows of the slice, and Lower and Upper are its 95 % interval.
	// Selecting a slice among many inflates its observed rate (the winner's curse), so Expected is usually
	// below Rate; the two converge as rows are added.
	Expected, Lower, Upper float64
	// Elsewhere is the rate of the rows known to lie outside the slice, and Lift is Expected/Elsewhere. If no
	// such row fails, Lift is computed as if half a row did.
	Elsewhere, Lift float64
	// Q is the smallest false discovery rate at which the slice is found.
	Q float64
	// Again is the replication probability: the chance that a test at the 5 % level finds the slice in a new
	// table of the same size.
	Again float64
	// Known is the fraction of all rows in which every factor of the slice is known.
	Known float64
	// Repeated is the fraction of the slice's rows that also lie in earlier findings.
	Repeated float64
	Sentence string
}

// findingBuilder converts the cells (tested slices) that a search found into findings, in order. The search removes
// the rows of each slice before it looks for the next, so a cell counts only part of its slice. A finding describes the
// whole slice, which the builder therefore counts again.
//
// A row's error is 0 or 1 or, if survey.Loss is set, a loss, which the search clips to survey.Cap. Where a method takes
// groupSizes, it adds the slice's rows to it, by group.
type findingBuilder struct {
	*CountedRows
	counter *SliceCounts
	survey  *Survey
	// rate is the overall failure rate or, for losses, the mean as a fraction of the cap.
	rate float64
	// earlierCells holds the cells converted so far, and earlierFindings those of them that became findings.
	earlierCells, earlierFindings []*Cell
}

// findingRows counts the rows in a slice and those that are known to lie outside.
type findingRows struct {
	// known counts the rows, inside or outside, in which every factor of the slice is known.
	rows, known, outsideRows int
	// failures sums the errors in the slice, and squares their squares.
	failures, squares, outsideFailures float64
	// byEarlierCell splits the slice's rows by the earlier cell that removed them from the search. The last entry
	// holds the remaining rows, on which the slice was found. Each entry has N rows, and K is their sum of errors.
	byEarlierCell []statistics.Cells
	// inFinding counts the slice's rows in each earlier finding, and repeated those in any.
	inFinding []int
	repeated  int
}

func (f *findingBuilder) newCounts() findingRows {
	return findingRows{
		byEarlierCell: make([]statistics.Cells, len(f.earlierCells)+1),
		inFinding:     make([]int, len(f.earlierFindings)),
	}
}

// add merges the counts of another range of rows.
func (counts *findingRows) add(other *findingRows) {
	counts.rows += other.rows
	counts.known += other.known
	counts.outsideRows += other.outsideRows
	counts.repeated += other.repeated
	counts.failures += other.failures
	counts.squares += other.squares
	counts.outsideFailures += other.outsideFailures
	for i := range counts.byEarlierCell {
		counts.byEarlierCell[i].N += other.byEarlierCell[i].N
		counts.byEarlierCell[i].K += other.byEarlierCell[i].K
	}

	for i := range counts.inFinding {
		counts.inFinding[i] += other.inFinding[i]
	}
}

// addRow counts a row of the slice.
func (f *findingBuilder) addRow(counts *findingRows, row int, groupSizes []float64) {
	r := f.rows
	e := r.Error[row]
	counts.rows++
	counts.failures += e
	counts.squares += e * e
	if r.Group != nil {
		groupSizes[r.Group[row]]++
	}

	// Find the earlier cell that removed the row from the search, if any, and the earlier findings that repeat the row.
	holds := func(c *Cell) bool { return lineInSlice(r.Codes, c.Slice, row) }
	remover := slices.IndexFunc(f.earlierCells, holds)
	if remover < 0 {
		remover = len(f.earlierCells)
	} else {
		inAny := false
		for i, c := range f.earlierFindings {
			if holds(c) {
				counts.inFinding[i]++
				inAny = true
			}
		}
		if inAny {
			counts.repeated++
		}
	}

	if f.survey.Loss {
		e = min(1, e/f.survey.Cap) // clipped and scaled, as in the search
	}
	counts.byEarlierCell[remover].N++
	counts.byEarlierCell[remover].K += e
}

// scan counts a range of rows.
func (f *findingBuilder) scan(slice space.Slice, from, to int, groupSizes []float64) findingRows {
	r := f.rows
	counts := f.newCounts()
	for i := from; i < to; i++ {
		// A row is in the slice if all predicates hold, and out of it if one is known not to. It may be neither.
		inside := true
		known := true
		outside := false
		for _, p := range slice {
			code := r.Codes[p.Factor][i]
			holds := p.Holds(code)
			inside = inside && holds
			known = known && code.IsLevel()
			outside = outside || (!holds && code != space.Unknown)
		}

		if inside {
			f.addRow(&counts, i, groupSizes)
		} else if outside {
			counts.outsideRows++
			counts.outsideFailures += r.Error[i]
		}
		if known {
			counts.known++
		}
	}

	return counts
}

// count counts a slice over all rows, including those removed with earlier slices, so that the numbers match
// a direct count of the table.
func (f *findingBuilder) count(slice space.Slice, groupSizes []float64) findingRows {
	counts := f.newCounts()
	if !f.survey.Loss && f.counter.fullyKnown(slice) {
		// All levels are known and errors are binary, so the counts outside follow by subtraction.
		batch := f.counter.batch
		for _, line := range batch.linesInSlice(slice, f.rows.Each) {
			f.addRow(&counts, batch.inputIndex(int(line)), groupSizes)
		}
		counts.outsideFailures = f.total - counts.failures
		counts.outsideRows = f.survey.Rows - counts.rows
		counts.known = f.survey.Rows
		return counts
	}

	// Otherwise scan all rows, in chunks that may run in parallel.
	executor := f.rows.Each
	if f.rows.Group != nil {
		executor = nil // run sequentially: the chunks share groupSizes
	}

	numRows := len(f.rows.Error)
	chunks := make([]findingRows, (numRows+scanChunkLines-1)/scanChunkLines)
	executor.run(len(chunks), func(i int) {
		chunks[i] = f.scan(slice, i*scanChunkLines, min(numRows, (i+1)*scanChunkLines), groupSizes)
	})
	for i := range chunks {
		counts.add(&chunks[i])
	}
	return counts
}

// finding converts a cell into a Finding, and records the cell as an earlier one for the next call.
func (f *findingBuilder) finding(cell *Cell) Finding {
	survey := f.survey
	groupSizes := make([]float64, survey.maxGroup+1)
	counts := f.count(cell.Slice, groupSizes)
	rows := float64(counts.rows)
	out := Finding{
		Slice:     cell.Slice,
		Q:         cell.Q,
		Rows:      counts.rows,
		Effective: rows,
		Failures:  counts.failures,
		Rate:      counts.failures / rows,
		Known:     float64(counts.known) / float64(survey.Rows),
		Repeated:  float64(counts.repeated) / rows,
	}

	// Correlated rows of one group count for less than independent ones.
	if f.rows.Group != nil {
		sumSquares := 0.0
		for _, size := range groupSizes {
			sumSquares += size * size
		}
		out.Effective = rows / DesignEffect(sumSquares/rows, survey.Correlation)
	}

	// Estimate the rate on new rows, and compare it with the rate outside the slice.
	mean, deviation, observed := f.posterior(cell, &counts, rows/out.Effective)
	if survey.Loss {
		// The search saw only clipped losses. Shrink the unclipped mean by the same factor as the clipped mean.
		halfWidth := z975 * math.Sqrt(max(0, counts.squares/rows-out.Rate*out.Rate)/out.Effective)
		out.Expected = out.Rate * mean / observed
		out.Lower = max(0, out.Expected-halfWidth)
		out.Upper = out.Expected + halfWidth
	} else {
		out.Expected = mean
		out.Lower, out.Upper = statistics.Beta(mean, deviation*deviation)
	}

	// If no row outside fails, assume that half a row did, so that Lift stays finite.
	halfFailure := .5
	if survey.Loss {
		halfFailure *= survey.Cap
	}

	outsideRows := max(1, float64(counts.outsideRows))
	out.Elsewhere = counts.outsideFailures / outsideRows
	out.Lift = out.Expected / (max(counts.outsideFailures, halfFailure) / outsideRows)
	out.Sentence = f.sentence(&out, &counts)
	out.Again = f.replicationProbability(mean, deviation, out.Effective)

	f.earlierCells = append(f.earlierCells, cell)
	if out.Lift > 1 && out.Again >= minReplication { // as runSurvey selects Findings, whose numbers sentences cite
		f.earlierFindings = append(f.earlierFindings, cell)
	}
	return out
}

const (
	// minReplication is the replication probability below which a slice is listed as uncertain instead of as
	// a finding. The decision benchmark (part holdout) measures how many findings held-out rows confirm.
	minReplication = .7
	// intervalInflation widens intervals slightly, because their prior was estimated from the same rows.
	intervalInflation = 1.05
	// The 95 % and 97.5 % quantiles of the standard normal distribution.
	z95  = 1.6448536269514722
	z975 = 1.959963984540054
)

// replicationProbability computes Finding.Again: the probability that the slice's rate in a new table exceeds the
// overall rate by z95 standard errors. That rate varies with the posterior's deviation and with sampling error.
func (f *findingBuilder) replicationProbability(mean, deviation, effectiveRows float64) float64 {
	// dispersion is the variance of an error relative to that of a 0 or 1 with the same mean.
	variance := func(rate float64) float64 { return rate * (1 - rate) * f.counter.dispersion }

	// nullError is the standard error of the slice's rate minus the overall rate, if the slice is like the rest. The
	// overall rate includes the slice's own rows, hence the subtracted term.
	nullError := math.Sqrt(variance(f.rate) * max(0, 1/effectiveRows-1/float64(f.survey.Rows)))
	score := (mean - f.rate - z95*nullError) / math.Sqrt(deviation*deviation+variance(mean)/effectiveRows)
	return math.Erfc(-score/math.Sqrt2) / 2 // the standard normal CDF at score
}

// posterior returns the posterior mean and standard deviation of the slice's rate, and its observed mean.
//
// It averages over the parts in counts.byEarlierCell. If fog was found before night, then night has two parts:
// fog ∧ night, which is shrunk towards the rate of fog, and the rest, whose posterior the search has stored in cell.
// designEffect is the slice's rows per effective row.
func (f *findingBuilder) posterior(
	cell *Cell, counts *findingRows, designEffect float64,
) (mean, deviation, observed float64) {
	// Counts are divided by designEffect, which makes them as informative as independent rows of 0 or 1. It must stay
	// positive, although the remaining rows may all have the same loss, and so a dispersion of 0.
	designEffect *= max(f.counter.dispersion, 1e-6)
	variance := 0.0
	for i, part := range counts.byEarlierCell {
		if part.N == 0 {
			continue
		}

		partMean := cell.expected
		partVariance := cell.variance
		if i < len(f.earlierCells) {
			partMean, partVariance = f.earlierCells[i].posteriorOfPart(part.K/designEffect, part.N/designEffect)
		}

		share := part.N / float64(counts.rows)
		mean += share * partMean
		variance += share * share * partVariance
		observed += part.K / float64(counts.rows)
	}

	return mean, intervalInflation * math.Sqrt(variance), observed
}

// posteriorOfPart returns the posterior of the rate of some of the rows that were removed with c. The prior is centred
// on c's rate. That rate is itself uncertain, so the result is averaged over one standard deviation below and above it.
func (c *Cell) posteriorOfPart(failures, rows float64) (mean, variance float64) {
	spread := math.Sqrt(c.variance)
	low, lowVariance := c.prior.ExpectAround(c.expected-spread, failures, rows)
	high, highVariance := c.prior.ExpectAround(c.expected+spread, failures, rows)

	// The law of total variance: the mean of the two variances, plus the variance of the two means.
	return (low + high) / 2, (lowVariance+highVariance)/2 + (high-low)*(high-low)/4
}

// sentence describes a finding for the user.
func (f *findingBuilder) sentence(finding *Finding, counts *findingRows) string {
	var b strings.Builder
	number := display.Percent
	if f.survey.Loss {
		number = display.Number
		fmt.Fprintf(&b, "%s has a mean loss of %s in %d rows. On new data, expect %s to %s in this slice",
			f.rows.Space.Describe(finding.Slice),
			display.Number(finding.Rate), finding.Rows, display.Number(finding.Lower), display.Number(finding.Upper))
	} else {
		fmt.Fprintf(&b, "%s fails in %.0f of %d rows (%s). On new data, expect %s to %s of this slice to fail",
			f.rows.Space.Describe(finding.Slice),
			finding.Failures, finding.Rows, display.Percent(finding.Rate),
			display.Percent(finding.Lower), display.Percent(finding.Upper))
	}

	switch {
	case counts.outsideFailures == 0:
		b.WriteString("; elsewhere there is none.")
	case finding.Lift < 10:
		fmt.Fprintf(&b, ", about %.1f times the %s elsewhere.", finding.Lift, number(finding.Elsewhere))
	default:
		fmt.Fprintf(&b, ", about %.0f times the %s elsewhere.", finding.Lift, number(finding.Elsewhere))
	}

	// Mention an overlap if it is most of the slice. Name a single finding if it holds nearly all of the overlap.
	if finding.Repeated > .5 {
		where := "the findings above"
		largest := slices.Index(counts.inFinding, slices.Max(counts.inFinding))
		if !f.rows.unnumbered && float64(counts.inFinding[largest]) >= .9*float64(counts.repeated) {
			where = fmt.Sprintf("finding %d", f.rows.Listed+largest+1) // Listed findings precede this survey's
		}
		fmt.Fprintf(&b, " %s of these rows are in %s.", display.Percent(finding.Repeated), where)
	}

	if finding.Effective < .95*float64(finding.Rows) {
		fmt.Fprintf(&b, " Its %d rows are worth %.0f independent ones.", finding.Rows, finding.Effective)
	}
	if finding.Known < .995 { // not worth mentioning if it rounds to 100 %
		fmt.Fprintf(&b, " Its factors have values in %s of the table's rows.", display.Percent(finding.Known))
	}
	return b.String()
}
