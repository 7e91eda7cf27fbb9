package decide

import (
	"math"
	"slices"

	"hone/loop/evidence"
	"hone/loop/space"
)

// twinTest checks for a sim-to-real gap. It compares each slice that fails on real examples with its twin, the
// synthetic samples of the same slice, and returns the slices worth boosting: more samples cannot fix a failure
// that the generator does not reproduce. Slices with too few synthetic rows are probed, and boosted meanwhile.
//
// found holds the failing slices among all rows. Synthetic rows can mask a slice that fails on real rows, so
// the real rows are also searched separately.
func (d *decision) twinTest(objective *learningObjective, found []evidence.Cell) ([]evidence.Cell, error) {
	e := objective.evidence
	// Rounds of earlier revisions must replay without the test, and it needs real rows.
	if d.budget.Revision < space.RealExamples || !slices.Contains(e.Origin, evidence.Real) {
		return found, nil
	}

	// The candidates are the slices in found, followed by those that fail on the real rows alone.
	candidates := slices.Clone(found)
	if slices.Contains(e.Origin, evidence.Synthetic) {
		realCounts := d.countSlices(evidence.Filter(e, objective.isReal))
		for _, cell := range d.findFailing(realCounts) {
			if !slices.ContainsFunc(candidates, func(f evidence.Cell) bool { return cell.Within(f.Slice) }) {
				candidates = append(candidates, cell)
			}
		}
	}

	// Probes of twins are synthetic rows too, but the objective keeps them apart from its other evidence.
	probes := learningObjective{evidence: objective.probes, correlation: objective.correlation}
	probes.strata, probes.discount = evidence.Strata(objective.probes, d.policy.Memory, d.policy.Window)

	overall := objective.count(nil, objective.isReal)
	var kept []evidence.Cell
	for i, cell := range candidates {
		onReal := objective.count(cell.Slice, objective.isReal)
		twin, paired := d.pairTwins(objective, &probes, cell.Slice)

		// The test applies only to a slice that has enough real rows, fails more on them than real rows do overall, and
		// has either a twin or real rows of the newest version. Any other slice keeps the result of the main search.
		foundByMainSearch := i < len(found)
		tooFewRows := onReal.n < d.policy.Search.MinimumSupport || (!paired && onReal.rows == 0)
		if tooFewRows || onReal.k/onReal.n <= overall.k/overall.n {
			if foundByMainSearch {
				kept = append(kept, cell)
			}
			continue
		}

		if !paired {
			twin = d.compareTwins(onReal.n, onReal.k, 0, 0) // without synthetic rows, the verdict is TwinUntested
		}

		twin.Slice = cell.Slice
		twin.Of = objective.memoryName(d.objectives())
		d.round.Twins = append(d.round.Twins, twin)

		// A slice of the main search is kept unless its twin refutes it. Any other needs its twin's confirmation.
		if twin.Verdict == space.TwinNotReproduced {
			d.note("%s %s on real examples and %s on synthetic samples: the generator does not reproduce this failure, so the slice is not boosted.",
				d.space.Describe(cell.Slice),
				objective.failsText(twin.RealRate), objective.failsText(twin.SyntheticRate))
		} else if foundByMainSearch || twin.Verdict == space.TwinReproduced {
			kept = append(kept, cell)
		}
	}

	return kept, d.probeTwins(objective)
}

// pairTwins compares a slice's real and synthetic rows of the model versions that have both.
// Rows of different versions would show a gap wherever the model has learned in between. paired is false if no
// version has both.
func (d *decision) pairTwins(l, probes *learningObjective, slice space.Slice) (t space.Twin, paired bool) {
	var realRows, realFailures, syntheticRows, syntheticFailures float64
	for age := range d.policy.Window {
		count := func(l *learningObjective, origin evidence.Origin) sliceEvidence {
			return l.count(slice, func(i int) bool {
				return int(l.evidence.Age[i]) == age && l.evidence.Origin[i] == origin
			})
		}
		onReal := count(l, evidence.Real)
		if onReal.n == 0 {
			continue
		}

		regular := count(l, evidence.Synthetic)
		probed := count(probes, evidence.Synthetic)
		if regular.n+probed.n > 0 {
			realRows += onReal.n
			realFailures += onReal.k
			syntheticRows = syntheticRows + regular.n + probed.n
			syntheticFailures = syntheticFailures + regular.k + probed.k
		}
	}

	if syntheticRows == 0 {
		return t, false
	}
	return d.compareTwins(realRows, realFailures, syntheticRows, syntheticFailures), true
}

// compareTwins judges a slice by its real and synthetic rows and failures. The generator
// does not reproduce the failure if synthetic samples fail at most half as often, and
// significantly less.
func (d *decision) compareTwins(realRows, realFailures, syntheticRows, syntheticFailures float64) space.Twin {
	twin := space.Twin{
		RealRows:      round4(realRows),
		RealRate:      round4(realFailures / realRows),
		SyntheticRows: round4(syntheticRows),
		Verdict:       space.TwinUntested,
	}
	if syntheticRows == 0 {
		return twin
	}

	twin.SyntheticRate = round4(syntheticFailures / syntheticRows)
	pooled := (realFailures + syntheticFailures) / (realRows + syntheticRows)
	// This is a two-proportion z-test. It borrows the thresholds of damping: the minimum rows and standard errors.
	standardError := math.Sqrt(pooled * (1 - pooled) * (1/realRows + 1/syntheticRows))
	switch {
	case syntheticRows < d.policy.Damping.Rows: // too few rows for a verdict
	case twin.SyntheticRate > twin.RealRate/2:
		twin.Verdict = space.TwinReproduced
	case twin.RealRate-twin.SyntheticRate > d.policy.Damping.Errors*standardError:
		twin.Verdict = space.TwinNotReproduced
	}
	return twin
}

// probeTwins requests synthetic probe samples of an objective's slices, those with the fewest synthetic rows
// first. Slices that already have a verdict are probed again, because their rows age out of the window.
func (d *decision) probeTwins(objective *learningObjective) error {
	twins := slices.DeleteFunc(slices.Clone(d.round.Twins), func(twin space.Twin) bool {
		return twin.Of != objective.memoryName(d.objectives())
	})
	slices.SortStableFunc(twins, func(a, b space.Twin) int { return int(a.SyntheticRows) - int(b.SyntheticRows) })

	untested := 0
	for _, twin := range twins {
		drawable, err := d.feasibility.Drawable(d.round.Target, twin.Slice)
		if err != nil {
			return err
		}

		probed := &d.round.Memory.Probed
		alreadyProbed := slices.ContainsFunc(*probed, func(p space.Probed) bool { return p.Slice.Equal(twin.Slice) })
		switch {
		case !drawable || banned(d.protected.bans, twin.Slice) || alreadyProbed: // nothing to request
		case len(*probed) < d.numProbeSlices():
			*probed = append(*probed, space.Probed{Slice: twin.Slice, Of: twin.Of, Twin: true})
		case twin.Verdict == space.TwinUntested:
			untested++
		}
	}

	if untested > 0 && d.budget.Evaluation.Probe == 0 {
		d.note("No synthetic samples show whether the generator reproduces the failures on real examples (slices: %d). "+
			"Set evaluation.probe in the campaign, or post outcomes on unseen training samples.", untested)
	}
	return nil
}
