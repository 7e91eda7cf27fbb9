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
	// before holds the cells converted so far, and above those of them that became findings.
	before, above []*Cell
}

// findingRows counts the rows in a slice and those that are known to lie outside.
type findingRows struct {
	rows, known, beyond        int
	failures, squares, outside float64
	// taken splits the slice's rows by the earlier cell that removed them from the search. The last entry
	// holds the remaining rows, on which the slice was found.
	taken []statistics.Cells
	// in counts the slice's rows in each earlier finding, and repeated those in any.
	in       []int
	repeated int
}

func (f *findingBuilder) counts() findingRows {
	return findingRows{taken: make([]statistics.Cells, len(f.before)+1), in: make([]int, len(f.above))}
}

func (n *findingRows) add(m *findingRows) {
	n.rows, n.known, n.beyond, n.repeated = n.rows+m.rows, n.known+m.known, n.beyond+m.beyond, n.repeated+m.repeated
	n.failures, n.squares, n.outside = n.failures+m.failures, n.squares+m.squares, n.outside+m.outside
	for i := range n.taken {
		n.taken[i].N, n.taken[i].K = n.taken[i].N+m.taken[i].N, n.taken[i].K+m.taken[i].K
	}
	for i := range n.in {
		n.in[i] += m.in[i]
	}
}

// inside counts a row of the slice.
func (f *findingBuilder) inside(n *findingRows, r *Rows, row int, mates []float64) {
	e := r.Error[row]
	n.rows++
	n.failures += e
	n.squares += e * e
	if r.Group != nil {
		mates[r.Group[row]]++
	}
	holds := func(c *Cell) bool { return within(r.Codes, c.Slice, row) }
	by := slices.IndexFunc(f.before, holds)
	if by < 0 {
		by = len(f.before)
	} else {
		some := false
		for i, c := range f.above {
			if holds(c) {
				n.in[i]++
				some = true
			}
		}
		if some {
			n.repeated++
		}
	}
	if f.survey.Loss {
		e = min(1, e/f.survey.Cap)
	}
	n.taken[by].N++
	n.taken[by].K += e
}

// scan counts a range of rows.
func (f *findingBuilder) scan(r *Rows, slice space.Slice, from, to int, mates []float64) findingRows {
	n := f.counts()
	for i := from; i < to; i++ {
		in, known, out := true, true, false
		for _, p := range slice {
			code := r.Codes[p.Factor][i]
			holds := p.Holds(code)
			in, known, out = in && holds, known && code.IsLevel(), out || !holds && code != space.Unknown
		}
		if in {
			f.inside(&n, r, i, mates)
		} else if out {
			n.beyond++
			n.outside += r.Error[i]
		}
		if known {
			n.known++
		}
	}
	return n
}

// count counts a slice over all rows, including those removed with earlier slices, so that the numbers match
// a direct count of the table.
func (f *findingBuilder) count(slice space.Slice, mates []float64) findingRows {
	n, tables := f.counts(), append([]*Rows{f.rows}, f.more...)
	if !f.survey.Loss && f.counter.fullyKnown(slice) {
		// All levels are known and errors are binary, so the counts outside follow by subtraction.
		for b, m := range f.counter.linesIn(slice) {
			for _, line := range m.lines {
				f.inside(&n, tables[b], m.batch.at(int(line)), mates)
			}
		}
		n.outside, n.beyond, n.known = f.total-n.failures, f.survey.Rows-n.rows, f.survey.Rows
		return n
	}
	each := f.rows.Each
	if f.rows.Group != nil {
		each = nil // run sequentially: the chunks share mates
	}
	for _, rows := range tables {
		chunks := make([]findingRows, (len(rows.Error)+scanChunkLines-1)/scanChunkLines)
		each.run(len(chunks), func(i int) {
			chunks[i] = f.scan(rows, slice, i*scanChunkLines, min(len(rows.Error), (i+1)*scanChunkLines), mates)
		})
		for i := range chunks {
			n.add(&chunks[i])
		}
	}
	return n
}

// finding converts a cell into a Finding.
func (f *findingBuilder) finding(of *Cell) Finding {
	s := f.survey
	mates := make([]float64, s.highest+1)
	n := f.count(of.Slice, mates)
	rows := float64(n.rows)
	out := Finding{Slice: of.Slice, Q: of.Q, Rows: n.rows, Effective: rows, Failures: n.failures, Rate: n.failures / rows,
		Known: float64(n.known) / float64(s.Rows), Repeated: float64(n.repeated) / rows}
	if f.rows.Group != nil {
		together := 0.0
		for _, m := range mates {
			together += m * m
		}
		out.Effective = rows / DesignEffect(together/rows, s.Correlation)
	}
	mean, deviation, counted := f.expect(of, &n, rows/out.Effective)
	if s.Loss {
		// The search saw only clipped losses. Shrink the unclipped mean by the same factor as the clipped mean.
		within := z975 * math.Sqrt(max(0, n.squares/rows-out.Rate*out.Rate)/out.Effective)
		out.Expected = out.Rate * mean / counted
		out.Lower, out.Upper = max(0, out.Expected-within), out.Expected+within
	} else {
		out.Expected = mean
		out.Lower, out.Upper = statistics.Beta(mean, deviation*deviation)
	}
	half := .5
	if s.Loss {
		half *= s.Cap
	}
	out.Elsewhere = n.outside / max(1, float64(n.beyond))
	out.Lift = out.Expected / (max(n.outside, half) / max(1, float64(n.beyond)))
	out.Sentence = f.sentence(&out, &n)
	f.before = append(f.before, of)
	if out.Again = f.replicationProbability(mean, deviation, out.Effective); out.Lift > 1 && out.Again >= minReplication {
		f.above = append(f.above, of)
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
	z95, z975 = 1.6448536269514722, 1.959963984540054
)

// replicationProbability computes Finding.Again.
func (f *findingBuilder) replicationProbability(mean, deviation, worth float64) float64 {
	varies := func(rate float64) float64 { return rate * (1 - rate) * f.counter.dispersion }
	chance := math.Sqrt(varies(f.rate) * max(0, 1/worth-1/float64(f.survey.Rows)))
	score := (mean - f.rate - z95*chance) / math.Sqrt(deviation*deviation+varies(mean)/worth)
	return math.Erfc(-score/math.Sqrt2) / 2
}

// expect returns the posterior mean and standard deviation of the slice's rate, and its observed mean.
//
// For rows that were removed with an earlier slice, the prior is centred on that slice's rate. That rate is
// itself uncertain, so expect averages over one standard deviation below and above it.
func (f *findingBuilder) expect(of *Cell, n *findingRows, design float64) (mean, deviation, counted float64) {
	// The remaining rows may all have the same loss, and so zero variance.
	design *= max(f.counter.dispersion, 1e-6)
	variance := 0.0
	for i, part := range n.taken {
		if part.N == 0 {
			continue
		}
		m, v := of.expected, of.variance
		if i < len(f.before) {
			by := f.before[i]
			low, around := by.prior.ExpectAround(by.expected-math.Sqrt(by.variance), part.K/design, part.N/design)
			high, beside := by.prior.ExpectAround(by.expected+math.Sqrt(by.variance), part.K/design, part.N/design)
			m, v = (low+high)/2, (around+beside)/2+(high-low)*(high-low)/4
		}
		share := part.N / float64(n.rows)
		mean, variance, counted = mean+share*m, variance+share*share*v, counted+part.K/float64(n.rows)
	}
	return mean, intervalInflation * math.Sqrt(variance), counted
}

// sentence describes a finding for the user.
func (f *findingBuilder) sentence(of *Finding, n *findingRows) string {
	var b strings.Builder
	number := display.Percent
	if f.survey.Loss {
		number = display.Number
		fmt.Fprintf(&b, "%s has a mean loss of %s in %d rows. On new data, expect %s to %s in this slice", f.rows.Space.Describe(of.Slice),
			display.Number(of.Rate), of.Rows, display.Number(of.Lower), display.Number(of.Upper))
	} else {
		fmt.Fprintf(&b, "%s fails in %.0f of %d rows (%s). On new data, expect %s to %s of this slice to fail", f.rows.Space.Describe(of.Slice),
			of.Failures, of.Rows, display.Percent(of.Rate), display.Percent(of.Lower), display.Percent(of.Upper))
	}
	switch {
	case n.outside == 0:
		b.WriteString("; elsewhere there is none.")
	case of.Lift < 10:
		fmt.Fprintf(&b, ", about %.1f times the %s elsewhere.", of.Lift, number(of.Elsewhere))
	default:
		fmt.Fprintf(&b, ", about %.0f times the %s elsewhere.", of.Lift, number(of.Elsewhere))
	}
	if of.Repeated > .5 {
		where := "the findings above"
		if most := slices.Index(n.in, slices.Max(n.in)); float64(n.in[most]) >= .9*float64(n.repeated) {
			where = fmt.Sprintf("finding %d", f.rows.Listed+most+1)
		}
		fmt.Fprintf(&b, " %s of these rows are in %s.", display.Percent(of.Repeated), where)
	}
	if of.Effective < .95*float64(of.Rows) {
		fmt.Fprintf(&b, " Its %d rows are worth %.0f independent ones.", of.Rows, of.Effective)
	}
	if of.Known < .995 { // not worth mentioning if it rounds to 100 %
		fmt.Fprintf(&b, " Its factors have values in %s of the table's rows.", display.Percent(of.Known))
	}
	return b.String()
}
