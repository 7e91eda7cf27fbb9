package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file handles probes: extra evaluation samples of slices that may be failing. findSuspects lists the candidates,
// chooseProbes picks those that this round probes, and confirmProbed tests them in the next round.

// suspect is a slice that fails more than the rest, but is not significant after correcting for multiple testing.
// The Q of its cell is not a q-value but an E-value (expect value): the p-value times the number of slices tested.
type suspect struct {
	cell      evidence.Cell
	objective *learningObjective
	// excluded lists the failing slices that may share rows with it; it was tested without those rows.
	excluded []space.Slice
}

// suspectPValue is the uncorrected p-value below which a slice is a suspect.
const suspectPValue = .01

// findSuspects lists the suspects among the rows that remain after a search, the most significant first. None
// lies inside another. failing holds the slices that the search found, whose rows it has removed from counts.
func findSuspects(counts *evidence.SliceCounts, objective *learningObjective, failing []evidence.Cell) []suspect {
	rate, _ := counts.Rate()
	if rate <= 0 || rate >= 1 {
		return nil
	}

	var cells []evidence.Cell
	addSuspicious := func(found []evidence.Cell, tests int) {
		for _, c := range found {
			if c.P < suspectPValue {
				c.Slice = counts.Slice(&c)
				c.Q = c.P * float64(tests)
				cells = append(cells, c)
			}
		}
	}

	// Test the slices of each number of factors: those of single levels, then those with runs of adjacent levels.
	for order := 1; order <= counts.Settings.Order; order++ {
		// Each test returns its cells, and the number of slices that it tested.
		addSuspicious(counts.TestCells(order, rate))
		addSuspicious(counts.TestRuns(order, rate, 0)) // 0: no minimum of rows beyond the support
	}

	// Of slices that are nested, or that have the same factors and overlap, keep the most significant. Slices of
	// different factors may still intersect.
	slices.SortFunc(cells, compareSuspects)
	var out []suspect
	for _, c := range cells {
		redundant := slices.ContainsFunc(out, func(s suspect) bool {
			return c.Within(s.cell.Slice) || s.cell.Within(c.Slice) || space.Overlaps(c.Slice, s.cell.Slice)
		})
		if !redundant && len(out) < maxSuspects {
			out = append(out, suspect{c, objective, intersectingSlices(c.Slice, failing)})
		}
	}
	return out
}

// intersectingSlices lists the cells' slices that may share scenarios with slice. If some of them lie inside
// slice, it lists only those. The result serves only to word a suspect's note.
func intersectingSlices(slice space.Slice, cells []evidence.Cell) (result []space.Slice) {
	for i := range cells {
		// Two slices are disjoint if their levels of some factor are.
		disjoint := slices.ContainsFunc(slice, func(p space.Predicate) bool {
			q := cells[i].Slice.Of(p.Factor)
			return q != nil && (p.Level > q.Last() || q.Level > p.Last())
		})
		if !disjoint {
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
// might want to probe. Memory.Probed may already hold the probes of twins, which count towards the same limit.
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
			return p.Slice.Within(s.cell.Slice) || s.cell.Within(p.Slice)
		})
		if !drawable || redundant || banned(d.protected.bans, s.cell.Slice) {
			continue
		}

		// The most significant suspects are probed, and the next few only noted.
		finding := d.describeSuspect(&s)
		if len(d.round.Memory.Probed) < probes {
			d.round.Memory.Probed = append(d.round.Memory.Probed, space.Probed{
				Slice: s.cell.Slice,
				Of:    s.objective.memoryName(d.objectives()),
			})
			d.note(roundnote.SuspectProbed, finding)
			continue
		}

		noted++
		d.note(roundnote.SuspectNotProbed, finding)
	}

	return nil
}

// describeSuspect returns the beginning of a suspect's note.
func (d *decision) describeSuspect(s *suspect) string {
	counts := s.objective.count(s.cell.Slice, nil)
	finding := fmt.Sprintf("%s %s (%s)",
		d.space.Describe(s.cell.Slice), s.objective.failsText(counts.newest.rate()), s.objective.rowsText(&counts))

	if len(s.excluded) == 0 {
		return finding + ", which may be chance among so many slices"
	}

	others := ""
	if len(s.excluded) > 1 {
		others = " and the other failing slices"
	}
	return fmt.Sprintf("%s. It is tested without the rows of %s%s, and what remains may be chance among so many slices",
		finding, d.space.Describe(s.excluded[0]), others)
}

// numProbeSlices returns the number of slices that the round can probe: the policy's limit, unless the budget has fewer
// probe samples than that.
func (d *decision) numProbeSlices() int {
	return int(min(uint64(d.policy.Probes.Slices), d.budget.Evaluation.Probe))
}

// maxNotedSuspects is the number of unprobed suspects that get a note.
const maxNotedSuspects = 3

// confirmProbed tests every slice that the previous round probed, using only the rows of its probes. Those were
// drawn after the slice was chosen, so they are free of selection bias. The significance level is the
// policy's false discovery rate divided by the number of probed slices (Bonferroni). Rows that also lie in
// another probed slice are excluded, because they may have been drawn for that slice.
func (d *decision) confirmProbed(objective *learningObjective) []evidence.Cell {
	// No test is possible if all rows fail, or none.
	if d.previous == nil || objective.overallRate <= 0 || objective.overallRate >= 1 {
		return nil
	}

	var out []evidence.Cell
	probed := d.previous.Memory.Probed
	for i, probe := range probed {
		// Skip the probes of twins (see twins.go), of other objectives, and of slices that the space no longer has.
		ofOtherObjective := probe.Of != objective.memoryName(d.objectives())
		if probe.Twin || ofOtherObjective || d.space.ValidateSlice("", probe.Slice) != nil {
			continue
		}

		// Count the probes' rows that lie in this probed slice and in no other.
		const noDiscount, newestOnly = 1, 1
		fresh := objective.ofProbes(noDiscount, newestOnly).count(probe.Slice, func(line int) bool {
			for j, other := range probed {
				if j != i && evidence.MatchesLine(objective.probes, other.Slice, line) {
					return false
				}
			}
			return true
		})
		cell := evidence.Cell{Slice: probe.Slice, N: fresh.newest.rows, K: fresh.newest.failures}
		if cell.N == 0 {
			continue
		}

		// Test them against the overall failure rate: a z-score, a p-value, and in Q the Bonferroni p-value.
		cell.Z = cell.Excess(objective.overallRate) / math.Sqrt(cell.N*objective.overallRate*(1-objective.overallRate))
		cell.P = statistics.BinomialTail(cell.K, cell.N, objective.overallRate)
		cell.Q = min(1, cell.P*float64(len(probed)))
		result := fmt.Sprintf("%d of %d fresh rows fail", fresh.failures, fresh.rows)
		if objective.definition.Graded() {
			result = fmt.Sprintf("%d fresh rows have a mean severity of %s", fresh.rows, display.Percent(fresh.newest.rate()))
		}

		if cell.Q <= d.policy.Search.FalseDiscovery && cell.Excess(objective.overallRate) > 0 {
			d.note(roundnote.ProbeConfirmed, d.space.Describe(probe.Slice), result)
			out = append(out, cell)
		} else {
			d.note(roundnote.ProbeNotConfirmed, d.space.Describe(probe.Slice), result)
		}
	}

	return out
}
