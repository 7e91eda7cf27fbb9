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
func (d *decision) twinTest(l *learningObjective, found []evidence.Cell) ([]evidence.Cell, error) {
	e := l.evidence
	if d.budget.Revision < space.RealExamples || !slices.Contains(e.Origin, evidence.Real) {
		return found, nil
	}

	// The candidates are the slices in found, followed by those that fail on the real rows alone.
	candidates := slices.Clone(found)
	if slices.Contains(e.Origin, evidence.Synthetic) {
		realCounts := d.countSlices(evidence.Filter(e, l.isReal))
		for _, c := range d.findFailing(realCounts) {
			if !slices.ContainsFunc(candidates, func(f evidence.Cell) bool { return c.Within(f.Slice) }) {
				candidates = append(candidates, c)
			}
		}
	}

	// Probes of twins are synthetic rows too, but the objective keeps them apart from its other evidence.
	probes := learningObjective{evidence: l.probes, correlation: l.correlation}
	probes.strata, probes.discount = evidence.Strata(l.probes, d.policy.Memory, d.policy.Window)

	overall := l.count(nil, l.isReal)
	var kept []evidence.Cell
	for i, c := range candidates {
		onReal := l.count(c.Slice, l.isReal)
		twin, paired := d.pairTwins(l, &probes, c.Slice)

		// The test applies only to a slice that has enough real rows, fails more on them than real rows do overall, and
		// has either a twin or real rows of the newest version. Any other slice keeps the result of the main search.
		foundByMainSearch := i < len(found)
		tooFewRows := onReal.n < d.policy.Search.MinimumSupport || (!paired && onReal.rows == 0)
		if tooFewRows || onReal.k/onReal.n <= overall.k/overall.n {
			if foundByMainSearch {
				kept = append(kept, c)
			}
			continue
		}

		if !paired {
			twin = d.compareTwins(onReal.n, onReal.k, 0, 0)
		}

		twin.Slice = c.Slice
		twin.Of = l.memoryName(d.objectives())
		d.round.Twins = append(d.round.Twins, twin)

		if twin.Verdict == space.TwinNotReproduced {
			d.note("%s %s on real examples and %s on synthetic samples: the generator does not reproduce this failure, so the slice is not boosted.",
				d.space.Describe(c.Slice), l.failsText(twin.RealRate), l.failsText(twin.SyntheticRate))
		} else if foundByMainSearch || twin.Verdict == space.TwinReproduced {
			kept = append(kept, c)
		}
	}

	return kept, d.probeTwins(l)
}

// pairTwins compares a slice's real and synthetic rows of the model versions that have both.
// Rows of different versions would show a gap wherever the model has learned in between.
func (d *decision) pairTwins(l, probes *learningObjective, slice space.Slice) (t space.Twin, paired bool) {
	var realRows, realFailures, rows, failures float64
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
			rows = rows + regular.n + probed.n
			failures = failures + regular.k + probed.k
		}
	}

	if rows == 0 {
		return t, false
	}
	return d.compareTwins(realRows, realFailures, rows, failures), true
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
func (d *decision) probeTwins(l *learningObjective) error {
	twins := slices.DeleteFunc(slices.Clone(d.round.Twins), func(t space.Twin) bool {
		return t.Of != l.memoryName(d.objectives())
	})
	slices.SortStableFunc(twins, func(a, b space.Twin) int { return int(a.SyntheticRows) - int(b.SyntheticRows) })

	untested := 0
	for _, t := range twins {
		drawable, err := d.feasibility.Drawable(d.round.Target, t.Slice)
		if err != nil {
			return err
		}

		probed := &d.round.Memory.Probed
		alreadyProbed := slices.ContainsFunc(*probed, func(p space.Probed) bool { return p.Slice.Equal(t.Slice) })
		switch {
		case !drawable || banned(d.protected.bans, t.Slice) || alreadyProbed: // nothing to request
		case len(*probed) < d.numProbeSlices():
			*probed = append(*probed, space.Probed{Slice: t.Slice, Of: t.Of, Twin: true})
		case t.Verdict == space.TwinUntested:
			untested++
		}
	}

	if untested > 0 && d.budget.Evaluation.Probe == 0 {
		d.note("No synthetic samples show whether the generator reproduces the failures on real examples (slices: %d). "+
			"Set evaluation.probe in the campaign, or post outcomes on unseen training samples.", untested)
	}
	return nil
}
