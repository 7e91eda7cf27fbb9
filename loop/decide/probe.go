package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/space"
	"hone/loop/statistics"
)

// suspect is a slice that fails more than the rest, but is not significant after correcting for multiple testing.
type suspect struct {
	cell      evidence.Cell
	objective *learningObjective
	// outside lists the found slices that may overlap it; it was tested without their rows.
	outside []space.Slice
}

// suspectPValue is the uncorrected p-value below which a slice is a suspect.
const suspectPValue = .01

// suspects lists the suspects among the rows that remain after a search, the most significant first. None
// lies inside another.
func suspects(t *evidence.SliceCounts, l *learningObjective, taken []evidence.Cell) []suspect {
	rate, _ := t.Rate()
	if rate <= 0 || rate >= 1 {
		return nil
	}
	var cells []evidence.Cell
	for order := 1; order <= t.Settings.Order; order++ {
		found, tests := t.TestCells(order, rate)
		for _, c := range found {
			if c.P < suspectPValue {
				c.Slice, c.Q = t.Slice(&c), c.P*float64(tests)
				cells = append(cells, c)
			}
		}
		found, supported := t.TestRuns(order, rate, 0)
		for _, c := range found {
			if c.P < suspectPValue {
				c.Slice, c.Q = t.Slice(&c), c.P*float64(supported)
				cells = append(cells, c)
			}
		}
	}
	slices.SortFunc(cells, compareSuspects)
	var out []suspect
	for _, c := range cells {
		nested := slices.ContainsFunc(out, func(s suspect) bool {
			return c.Within(s.cell.Slice) || s.cell.Within(c.Slice) || space.Overlaps(c.Slice, s.cell.Slice)
		})
		if !nested && len(out) < maxSuspects {
			out = append(out, suspect{c, l, intersectingSlices(c.Slice, taken)})
		}
	}
	return out
}

// intersectingSlices lists the cells' slices that may share scenarios with slice. If some of them lie inside
// slice, it lists only those.
func intersectingSlices(slice space.Slice, cells []evidence.Cell) (some []space.Slice) {
	for i := range cells {
		if !slices.ContainsFunc(slice, func(p space.Predicate) bool {
			q := cells[i].Slice.Of(p.Factor)
			return q != nil && (p.Level > q.Last() || q.Level > p.Last())
		}) {
			some = append(some, cells[i].Slice)
		}
	}
	if inside := slices.DeleteFunc(slices.Clone(some), func(s space.Slice) bool { return !s.Within(slice) }); len(inside) > 0 {
		return inside
	}
	return some
}

// maxSuspects exceeds the number of slices that any policy probes.
const maxSuspects = 1000

// compareSuspects orders suspects by E-value: the expected number of equally extreme cells of their order.
// The p-value alone would favour triples, which far outnumber pairs.
func compareSuspects(a, b evidence.Cell) int {
	return cmp.Or(cmp.Compare(a.Q, b.Q), space.CompareSlices(a.Slice, b.Slice))
}

// probe chooses the suspects that the round's probes will test, and adds notes for a few more that the user
// might want to probe.
func (d *decision) probe(found []suspect) error {
	slices.SortStableFunc(found, func(a, b suspect) int { return compareSuspects(a.cell, b.cell) })
	probes, told := d.probeSlices(), 0
	for _, s := range found {
		if len(d.round.Memory.Probed) >= probes && told >= maxNotedSuspects {
			break
		}
		drawable, err := d.feasibility.Drawable(d.round.Target, s.cell.Slice)
		if err != nil {
			return err
		}
		again := slices.ContainsFunc(d.round.Memory.Probed, func(p space.Probed) bool {
			known := evidence.Cell{Slice: p.Slice}
			return known.Within(s.cell.Slice) || s.cell.Within(p.Slice)
		})
		if !drawable || again || banned(d.protected.bans, s.cell.Slice) {
			continue
		}
		now := s.objective.count(s.cell.Slice, nil)
		what := fmt.Sprintf("%s %s (%s), which may be chance among so many slices",
			d.space.Describe(s.cell.Slice), s.objective.fails(now.rate()), s.objective.rows(&now))
		if len(s.outside) > 0 && d.budget.Revision >= space.MainEffects {
			others := ""
			if len(s.outside) > 1 {
				others = " and the other failing slices"
			}
			what = fmt.Sprintf("%s %s (%s). It is tested without the rows of %s%s, and what remains may be chance among so many slices",
				d.space.Describe(s.cell.Slice), s.objective.fails(now.rate()), s.objective.rows(&now), d.space.Describe(s.outside[0]), others)
		}
		if len(d.round.Memory.Probed) < probes {
			d.round.Memory.Probed = append(d.round.Memory.Probed, space.Probed{Slice: s.cell.Slice, Of: s.objective.memoryName(d.objectives())})
			d.note("%s: evaluation samples of it are made to tell.", what)
			continue
		}
		told++
		d.note("%s: it is not boosted.", what)
	}
	return nil
}

// probeSlices returns the number of slices that the round can probe.
func (d *decision) probeSlices() int {
	return int(min(uint64(d.policy.Probes.Slices), d.budget.Evaluation.Probe))
}

// maxNotedSuspects is the number of unprobed suspects that get a note.
const maxNotedSuspects = 3

// confirmed tests every slice that the previous round probed, using only the rows of its probes. Those were
// drawn after the slice was chosen, so they are free of selection bias. The significance level is the
// policy's false discovery rate divided by the number of probed slices (Bonferroni). Rows that also lie in
// another probed slice are excluded, because they may have been drawn for that slice.
func (d *decision) confirmed(l *learningObjective) []evidence.Cell {
	if d.previous == nil {
		return nil
	}
	var out []evidence.Cell
	probed := d.previous.Memory.Probed
	for i, p := range probed {
		if p.Twin || p.Of != l.memoryName(d.objectives()) || d.space.ValidateSlice("", p.Slice) != nil || l.overall <= 0 || l.overall >= 1 {
			continue
		}
		fresh := learningObjective{evidence: l.probes, correlation: l.correlation}
		fresh.strata, fresh.discount = evidence.Strata(l.probes, 1, 1)
		now := fresh.count(p.Slice, func(line int) bool {
			for j, other := range probed {
				if j != i && evidence.MatchesLine(l.probes, other.Slice, line) {
					return false
				}
			}
			return true
		})
		c := evidence.Cell{Slice: p.Slice, N: now.effective, K: now.failed}
		if c.N == 0 {
			continue
		}
		c.Z = c.Excess(l.overall) / math.Sqrt(c.N*l.overall*(1-l.overall))
		c.P = statistics.BinomialTail(c.K, c.N, l.overall)
		c.Q = min(1, c.P*float64(len(probed)))
		told := fmt.Sprintf("%d of %d fresh rows fail", now.failures, now.rows)
		if l.learned.Graded() {
			told = fmt.Sprintf("%d fresh rows have a mean severity of %s", now.rows, display.Percent(now.rate()))
		}
		if c.Q <= d.policy.Search.FalseDiscovery && c.Excess(l.overall) > 0 {
			d.note("%s is confirmed by its probes: %s.", d.space.Describe(p.Slice), told)
			out = append(out, c)
		} else {
			d.note("%s is not confirmed by its probes: %s.", d.space.Describe(p.Slice), told)
		}
	}
	return out
}
