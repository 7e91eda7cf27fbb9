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

// This file handles probes: extra evaluation samples of slices that may be failing. findSuspects lists the candidates,
// chooseProbes picks those that this round probes, and confirmProbed tests them in the next round.

// suspect is a slice that fails more than the rest, but is not significant after correcting for multiple testing.
// The Q of its cell is an E-value: the p-value times the number of slices tested.
type suspect struct {
	cell      evidence.Cell
	objective *learningObjective
	// outside lists the found slices that may overlap it; it was tested without their rows.
	outside []space.Slice
}

// suspectPValue is the uncorrected p-value below which a slice is a suspect.
const suspectPValue = .01

// findSuspects lists the suspects among the rows that remain after a search, the most significant first. None
// lies inside another.
func findSuspects(t *evidence.SliceCounts, l *learningObjective, failing []evidence.Cell) []suspect {
	rate, _ := t.Rate()
	if rate <= 0 || rate >= 1 {
		return nil
	}

	var cells []evidence.Cell

	// Test the slices of each number of factors: those of single levels, then those with runs of adjacent levels.
	for order := 1; order <= t.Settings.Order; order++ {
		found, tests := t.TestCells(order, rate)
		for _, c := range found {
			if c.P < suspectPValue {
				c.Slice = t.Slice(&c)
				c.Q = c.P * float64(tests)
				cells = append(cells, c)
			}
		}

		found, supported := t.TestRuns(order, rate, 0)
		for _, c := range found {
			if c.P < suspectPValue {
				c.Slice = t.Slice(&c)
				c.Q = c.P * float64(supported)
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
			out = append(out, suspect{c, l, intersectingSlices(c.Slice, failing)})
		}
	}
	return out
}

// intersectingSlices lists the cells' slices that may share scenarios with slice. If some of them lie inside
// slice, it lists only those.
func intersectingSlices(slice space.Slice, cells []evidence.Cell) (result []space.Slice) {
	for i := range cells {
		if !slices.ContainsFunc(slice, func(p space.Predicate) bool {
			q := cells[i].Slice.Of(p.Factor)
			return q != nil && (p.Level > q.Last() || q.Level > p.Last())
		}) {
			result = append(result, cells[i].Slice)
		}
	}

	inside := slices.DeleteFunc(slices.Clone(result), func(s space.Slice) bool { return !s.Within(slice) })
	if len(inside) > 0 {
		return inside
	}
	return result
}

// maxSuspects exceeds the number of slices that any policy probes.
const maxSuspects = 1000

// compareSuspects orders suspects by E-value: the expected number of equally extreme cells of their order.
// The p-value alone would favour triples, which far outnumber pairs.
func compareSuspects(a, b evidence.Cell) int {
	return cmp.Or(cmp.Compare(a.Q, b.Q), space.CompareSlices(a.Slice, b.Slice))
}

// chooseProbes chooses the suspects that the round's probes will test, and adds notes for a few more that the user
// might want to probe.
func (d *decision) chooseProbes(found []suspect) error {
	slices.SortStableFunc(found, func(a, b suspect) int { return compareSuspects(a.cell, b.cell) })
	probes := d.numProbeSlices()
	noted := 0
	for _, s := range found {
		if len(d.round.Memory.Probed) >= probes && noted >= maxNotedSuspects {
			break
		}

		drawable, err := d.feasibility.Drawable(d.round.Target, s.cell.Slice)
		if err != nil {
			return err
		}
		redundant := slices.ContainsFunc(d.round.Memory.Probed, func(p space.Probed) bool {
			probedCell := evidence.Cell{Slice: p.Slice}
			return probedCell.Within(s.cell.Slice) || s.cell.Within(p.Slice)
		})
		if !drawable || redundant || banned(d.protected.bans, s.cell.Slice) {
			continue
		}

		now := s.objective.count(s.cell.Slice, nil)
		finding := fmt.Sprintf("%s %s (%s), which may be chance among so many slices",
			d.space.Describe(s.cell.Slice), s.objective.failsText(now.rate()), s.objective.rowsText(&now))
		if len(s.outside) > 0 && d.budget.Revision >= space.MainEffects {
			others := ""
			if len(s.outside) > 1 {
				others = " and the other failing slices"
			}
			finding = fmt.Sprintf(
				"%s %s (%s). It is tested without the rows of %s%s, and what remains may be chance among so many slices",
				d.space.Describe(s.cell.Slice), s.objective.failsText(now.rate()),
				s.objective.rowsText(&now), d.space.Describe(s.outside[0]), others)
		}

		if len(d.round.Memory.Probed) < probes {
			d.round.Memory.Probed = append(d.round.Memory.Probed, space.Probed{
				Slice: s.cell.Slice,
				Of:    s.objective.memoryName(d.objectives()),
			})
			d.note("%s: evaluation samples of it are made to tell.", finding)
			continue
		}

		noted++
		d.note("%s: it is not boosted.", finding)
	}

	return nil
}

// numProbeSlices returns the number of slices that the round can probe.
func (d *decision) numProbeSlices() int {
	return int(min(uint64(d.policy.Probes.Slices), d.budget.Evaluation.Probe))
}

// maxNotedSuspects is the number of unprobed suspects that get a note.
const maxNotedSuspects = 3

// confirmProbed tests every slice that the previous round probed, using only the rows of its probes. Those were
// drawn after the slice was chosen, so they are free of selection bias. The significance level is the
// policy's false discovery rate divided by the number of probed slices (Bonferroni). Rows that also lie in
// another probed slice are excluded, because they may have been drawn for that slice.
func (d *decision) confirmProbed(l *learningObjective) []evidence.Cell {
	if d.previous == nil {
		return nil
	}

	var out []evidence.Cell
	probed := d.previous.Memory.Probed
	for i, p := range probed {
		// Skip the probes of twins (see twins.go), of other objectives, and of slices that the space no longer has. No
		// test is possible if all rows fail, or none.
		if p.Twin || p.Of != l.memoryName(d.objectives()) || d.space.ValidateSlice("", p.Slice) != nil ||
			l.overallRate <= 0 || l.overallRate >= 1 {
			continue
		}

		probeObjective := learningObjective{evidence: l.probes, correlation: l.correlation}

		// With a window of 1, only the newest version's rows count.
		probeObjective.strata, probeObjective.discount = evidence.Strata(l.probes, 1, 1)
		now := probeObjective.count(p.Slice, func(line int) bool {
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

		c.Z = c.Excess(l.overallRate) / math.Sqrt(c.N*l.overallRate*(1-l.overallRate))
		c.P = statistics.BinomialTail(c.K, c.N, l.overallRate)
		c.Q = min(1, c.P*float64(len(probed)))
		result := fmt.Sprintf("%d of %d fresh rows fail", now.failures, now.rows)
		if l.learned.Graded() {
			result = fmt.Sprintf("%d fresh rows have a mean severity of %s", now.rows, display.Percent(now.rate()))
		}

		if c.Q <= d.policy.Search.FalseDiscovery && c.Excess(l.overallRate) > 0 {
			d.note("%s is confirmed by its probes: %s.", d.space.Describe(p.Slice), result)
			out = append(out, c)
		} else {
			d.note("%s is not confirmed by its probes: %s.", d.space.Describe(p.Slice), result)
		}
	}

	return out
}
