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

// findingBuilder converts the cells that a search found into findings, in order.
type findingBuilder struct {
	*CountedRows
	survey *Survey
	// rate is the overall failure rate or, for losses, the mean as a fraction of the cap.
	rate float64
	// earlierCells holds the cells converted so far, and earlierFindings those of them that became findings.
	earlierCells, earlierFindings []*Cell
}

// findingRows counts the rows in a slice and those that are known to lie outside.
type findingRows struct {
	rows, known, outsideRows           int
	failures, squares, outsideFailures float64
	// byRemover splits the slice's rows by the earlier cell that removed them from the search. The last entry
	// holds the remaining rows, on which the slice was found.
	byRemover []statistics.Cells
	// inFinding counts the slice's rows in each earlier finding, and repeated those in any.
	inFinding []int
	repeated  int
}

func (f *findingBuilder) newCounts() findingRows {
	return findingRows{
		byRemover: make([]statistics.Cells, len(f.earlierCells)+1),
		inFinding: make([]int, len(f.earlierFindings)),
	}
}

func (n *findingRows) add(m *findingRows) {
	n.rows = n.rows + m.rows
	n.known = n.known + m.known
	n.outsideRows = n.outsideRows + m.outsideRows
	n.repeated = n.repeated + m.repeated
	n.failures = n.failures + m.failures
	n.squares = n.squares + m.squares
	n.outsideFailures = n.outsideFailures + m.outsideFailures
	for i := range n.byRemover {
		n.byRemover[i].N = n.byRemover[i].N + m.byRemover[i].N
		n.byRemover[i].K = n.byRemover[i].K + m.byRemover[i].K
	}

	for i := range n.inFinding {
		n.inFinding[i] += m.inFinding[i]
	}
}

// addRow counts a row of the slice.
func (f *findingBuilder) addRow(n *findingRows, r *Rows, row int, groupSizes []float64) {
	e := r.Error[row]
	n.rows++
	n.failures += e
	n.squares += e * e
	if r.Group != nil {
		groupSizes[r.Group[row]]++
	}

	holds := func(c *Cell) bool { return lineInSlice(r.Codes, c.Slice, row) }
	remover := slices.IndexFunc(f.earlierCells, holds)
	if remover < 0 {
		remover = len(f.earlierCells)
	} else {
		inAny := false
		for i, c := range f.earlierFindings {
			if holds(c) {
				n.inFinding[i]++
				inAny = true
			}
		}
		if inAny {
			n.repeated++
		}
	}

	if f.survey.Loss {
		e = min(1, e/f.survey.Cap)
	}
	n.byRemover[remover].N++
	n.byRemover[remover].K += e
}

// scan counts a range of rows.
func (f *findingBuilder) scan(r *Rows, slice space.Slice, from, to int, groupSizes []float64) findingRows {
	n := f.newCounts()
	for i := from; i < to; i++ {
		// A row is in the slice if all predicates hold, and out of it if one is known not to. It may be neither.
		in := true
		known := true
		out := false
		for _, p := range slice {
			code := r.Codes[p.Factor][i]
			holds := p.Holds(code)
			in = in && holds
			known = known && code.IsLevel()
			out = out || (!holds && code != space.Unknown)
		}

		if in {
			f.addRow(&n, r, i, groupSizes)
		} else if out {
			n.outsideRows++
			n.outsideFailures += r.Error[i]
		}
		if known {
			n.known++
		}
	}

	return n
}

// count counts a slice over all rows, including those removed with earlier slices, so that the numbers match
// a direct count of the table.
func (f *findingBuilder) count(slice space.Slice, groupSizes []float64) findingRows {
	n := f.newCounts()
	tables := append([]*Rows{f.rows}, f.added...)
	if !f.survey.Loss && f.counter.fullyKnown(slice) {
		// All levels are known and errors are binary, so the counts outside follow by subtraction.
		for b, m := range f.counter.linesIn(slice) {
			for _, line := range m.lines {
				f.addRow(&n, tables[b], m.batch.inputIndex(int(line)), groupSizes)
			}
		}
		n.outsideFailures = f.total - n.failures
		n.outsideRows = f.survey.Rows - n.rows
		n.known = f.survey.Rows
		return n
	}

	executor := f.rows.Each
	if f.rows.Group != nil {
		executor = nil // run sequentially: the chunks share groupSizes
	}

	for _, rows := range tables {
		chunks := make([]findingRows, (len(rows.Error)+scanChunkLines-1)/scanChunkLines)
		executor.run(len(chunks), func(i int) {
			chunks[i] = f.scan(rows, slice, i*scanChunkLines, min(len(rows.Error), (i+1)*scanChunkLines), groupSizes)
		})
		for i := range chunks {
			n.add(&chunks[i])
		}
	}
	return n
}

// finding converts a cell into a Finding.
func (f *findingBuilder) finding(cell *Cell) Finding {
	s := f.survey
	groupSizes := make([]float64, s.maxGroup+1)
	n := f.count(cell.Slice, groupSizes)
	rows := float64(n.rows)
	out := Finding{
		Slice:     cell.Slice,
		Q:         cell.Q,
		Rows:      n.rows,
		Effective: rows,
		Failures:  n.failures,
		Rate:      n.failures / rows,
		Known:     float64(n.known) / float64(s.Rows),
		Repeated:  float64(n.repeated) / rows,
	}

	// Correlated rows of one group count for less than independent ones.
	if f.rows.Group != nil {
		sumSquares := 0.0
		for _, m := range groupSizes {
			sumSquares += m * m
		}
		out.Effective = rows / DesignEffect(sumSquares/rows, s.Correlation)
	}

	// Estimate the rate on new rows, and compare it with the rate outside the slice.
	mean, deviation, observed := f.posterior(cell, &n, rows/out.Effective)
	if s.Loss {
		// The search saw only clipped losses. Shrink the unclipped mean by the same factor as the clipped mean.
		halfWidth := z975 * math.Sqrt(max(0, n.squares/rows-out.Rate*out.Rate)/out.Effective)
		out.Expected = out.Rate * mean / observed
		out.Lower = max(0, out.Expected-halfWidth)
		out.Upper = out.Expected + halfWidth
	} else {
		out.Expected = mean
		out.Lower, out.Upper = statistics.Beta(mean, deviation*deviation)
	}

	halfFailure := .5
	if s.Loss {
		halfFailure *= s.Cap
	}

	out.Elsewhere = n.outsideFailures / max(1, float64(n.outsideRows))
	out.Lift = out.Expected / (max(n.outsideFailures, halfFailure) / max(1, float64(n.outsideRows)))
	out.Sentence = f.sentence(&out, &n)
	f.earlierCells = append(f.earlierCells, cell)
	out.Again = f.replicationProbability(mean, deviation, out.Effective)
	if out.Lift > 1 && out.Again >= minReplication {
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
	variance := func(rate float64) float64 { return rate * (1 - rate) * f.counter.dispersion }
	nullError := math.Sqrt(variance(f.rate) * max(0, 1/effectiveRows-1/float64(f.survey.Rows)))
	score := (mean - f.rate - z95*nullError) / math.Sqrt(deviation*deviation+variance(mean)/effectiveRows)
	return math.Erfc(-score/math.Sqrt2) / 2
}

// posterior returns the posterior mean and standard deviation of the slice's rate, and its observed mean.
//
// For rows that were removed with an earlier slice, the prior is centred on that slice's rate. That rate is
// itself uncertain, so the result is averaged over one standard deviation below and above it.
func (f *findingBuilder) posterior(cell *Cell, n *findingRows, design float64) (mean, deviation, observed float64) {
	// The remaining rows may all have the same loss, and so zero variance.
	design *= max(f.counter.dispersion, 1e-6)
	variance := 0.0
	for i, part := range n.byRemover {
		if part.N == 0 {
			continue
		}

		m := cell.expected
		v := cell.variance
		if i < len(f.earlierCells) {
			remover := f.earlierCells[i]
			low, lowVariance := remover.prior.ExpectAround(remover.expected-math.Sqrt(remover.variance),
				part.K/design, part.N/design)
			high, highVariance := remover.prior.ExpectAround(remover.expected+math.Sqrt(remover.variance),
				part.K/design, part.N/design)
			m = (low + high) / 2
			v = (lowVariance+highVariance)/2 + (high-low)*(high-low)/4
		}

		share := part.N / float64(n.rows)
		mean = mean + share*m
		variance = variance + share*share*v
		observed = observed + part.K/float64(n.rows)
	}

	return mean, intervalInflation * math.Sqrt(variance), observed
}

// sentence describes a finding for the user.
func (f *findingBuilder) sentence(finding *Finding, n *findingRows) string {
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
	case n.outsideFailures == 0:
		b.WriteString("; elsewhere there is none.")
	case finding.Lift < 10:
		fmt.Fprintf(&b, ", about %.1f times the %s elsewhere.", finding.Lift, number(finding.Elsewhere))
	default:
		fmt.Fprintf(&b, ", about %.0f times the %s elsewhere.", finding.Lift, number(finding.Elsewhere))
	}

	if finding.Repeated > .5 {
		where := "the findings above"
		largest := slices.Index(n.inFinding, slices.Max(n.inFinding))
		if float64(n.inFinding[largest]) >= .9*float64(n.repeated) {
			where = fmt.Sprintf("finding %d", f.rows.Listed+largest+1)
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
