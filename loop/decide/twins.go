package decide

import (
	"math"
	"slices"

	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// dropUnreproduced checks for a sim-to-real gap. It compares each slice that fails on real examples with its twin, the
// synthetic samples of the same slice, and returns the slices worth boosting: more samples cannot fix a failure
// that the generator does not reproduce. It records the verdicts in the round, and requests probes of the twins.
//
// found holds the failing slices among all rows. Synthetic rows can mask a slice that fails on real rows, so
// the real rows are also searched separately. A slice is kept as follows:
//
//	Verdict                   In found   Found on real rows only
//	reproduced                kept       kept
//	untested, or no verdict   kept       dropped
//	not reproduced            dropped    dropped
func (d *decision) dropUnreproduced(objective *learningObjective, found []evidence.Cell) ([]evidence.Cell, error) {
	e := objective.evidence
	if !slices.Contains(e.Origin, evidence.Real) {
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
	probes := objective.ofProbes(d.policy.Memory, d.policy.Window)

	overall := objective.count(nil, objective.isReal).allVersions
	var kept []evidence.Cell
	for i, cell := range candidates {
		foundByMainSearch := i < len(found)
		onReal := objective.count(cell.Slice, objective.isReal)
		twin, paired := d.pairTwins(objective, probes, cell.Slice)

		// Decide whether the slice gets a verdict at all.
		tooFewRealRows := onReal.allVersions.rows < d.policy.Search.MinimumSupport
		hasNewestRealRows := onReal.rows > 0
		failsNoMoreThanOverall := onReal.allVersions.failures/onReal.allVersions.rows <= overall.failures/overall.rows
		if tooFewRealRows || (!paired && !hasNewestRealRows) || failsNoMoreThanOverall {
			if foundByMainSearch {
				kept = append(kept, cell)
			}
			continue
		}

		if !paired {
			// Without synthetic rows, the verdict is TwinUntested.
			twin = d.compareTwins(onReal.allVersions.rows, onReal.allVersions.failures, 0, 0)
		}

		twin.Slice = cell.Slice
		twin.Of = objective.memoryName(d.objectives())
		d.round.Twins = append(d.round.Twins, twin)

		if twin.Verdict == space.TwinNotReproduced {
			d.note(roundnote.FailureNotReproduced, d.space.Describe(cell.Slice),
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
func (d *decision) pairTwins(objective, probes *learningObjective, slice space.Slice) (t space.Twin, paired bool) {
	var realRows, realFailures, syntheticRows, syntheticFailures float64
	for age := range d.policy.Window {
		onReal := objective.countVersion(slice, age, evidence.Real)
		if onReal.rows == 0 {
			continue
		}

		regular := objective.countVersion(slice, age, evidence.Synthetic)
		probed := probes.countVersion(slice, age, evidence.Synthetic)
		if regular.rows+probed.rows > 0 {
			realRows += onReal.rows
			realFailures += onReal.failures
			syntheticRows = syntheticRows + regular.rows + probed.rows
			syntheticFailures = syntheticFailures + regular.failures + probed.failures
		}
	}

	if syntheticRows == 0 {
		return t, false
	}
	return d.compareTwins(realRows, realFailures, syntheticRows, syntheticFailures), true
}

// countVersion counts a slice's rows of one model version and origin, discounted by the version's age.
func (objective *learningObjective) countVersion(slice space.Slice, age int, origin evidence.Origin) effectiveCounts {
	e := objective.evidence
	return objective.count(slice, func(i int) bool { return int(e.Age[i]) == age && e.Origin[i] == origin }).allVersions
}

// compareTwins judges a slice by its real and synthetic rows and failures. The generator
// does not reproduce the failure if synthetic samples fail at most half as often, and
// significantly less. If they fail at most half as often but not significantly less, the twin stays untested.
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
		d.note(roundnote.ReproductionUntested, untested)
	}
	return nil
}
