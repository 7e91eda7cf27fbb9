package ingest

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/space"
)

// lateWarning also reaches a job that has reused a version's name by mistake.
const lateWarning = "The version is already sealed, so these rows count as its late results, and open no round. " +
	"A retrained model needs another version. " +
	"To watch a deployed model by day and by camera, post captured_at and captured_by."

// warnings returns, one per line, the caveats that limit the use of the accepted outcomes or scores.
func (b *builder) warnings() string {
	if b.averaged > 0 {
		return fmt.Sprintf(
			"%d of %d samples have several different scores, and get their mean. Hone uses one score for each sample: "+
				"to combine the scores of its objects or crops in another way, do so before you post them.",
			b.averaged, len(b.digests))
	}

	if b.isScores && resembleLosses(b.outcomes) {
		return "The scores are distributed like losses, which are harmful as scores. " +
			"Post losses as outcomes, with the policy tail."
	}
	if b.isObservations() {
		return b.undatedWarning()
	}
	if b.isScores || len(b.outcomes) == 0 {
		return ""
	}

	// Count the values outside all bins, by factor and by the edge that they exceed.
	outOfRange := map[string]int{}
	for i := range b.outcomes {
		out := &b.outcomes[i]
		for f, code := range out.Scenario {
			if code == space.Unknown && !math.IsNaN(out.Values[f]) {
				outOfRange[b.factorNames[f]+" "+b.space.Factors[f].Beyond(out.Values[f])]++
			}
		}
	}

	lines := b.nonFiniteWarnings()
	if b.strayFixedSet != "" {
		lines = append(lines, "Some rows are about samples of a fixed evaluation set, which never steers. "+
			"To compare models on it, post them with the eval_set "+b.strayFixedSet+".")
	}
	for _, excess := range lists.SortedKeys(outOfRange) {
		lines = append(lines,
			fmt.Sprintf("%d of %d rows have %s, beyond the factor's edges. Their values are kept, and count in a bin once the edges are widened.",
				outOfRange[excess], len(b.outcomes), excess))
	}

	if warning := b.partlyDatedWarning(); warning != "" {
		lines = append(lines, warning)
	}
	if warning := b.newValuesWarning(); warning != "" {
		lines = append(lines, warning)
	}
	if b.ambiguous > 0 {
		lines = append(lines,
			fmt.Sprintf("%d rows have a digest that several samples share, so the factors in which these differ are unknown. Name the sample in example, too, as r1-c0-i17 (hone.Sample.example).",
				b.ambiguous))
	}
	mayBeIntended := func(o loop.Outcome) bool {
		return isRealExample(&o) || !o.Sample.IsZero() || aggregate.IsTotal(o.Example) && o.Epoch != nil
	}
	if b.observedBy != "" && !slices.ContainsFunc(b.outcomes, mayBeIntended) {
		lines = append(lines, "No row is a real example, so none counts as an observation of deployment.")
	}
	if warning := b.disjointWarning(); warning != "" {
		lines = append(lines, warning)
	}
	if warning := b.pendingWarning(); warning != "" {
		lines = append(lines, warning)
	}
	return strings.Join(lines, "\n")
}

// resembleLosses reports whether scores are non-negative with a long upper tail, as errors are. The test is a
// coefficient of variation above 0.7: ranks have 0.58, and absolute Gaussian errors 0.76. A score of exactly zero
// suggests a count or an indicator, and is left out. Fewer than 100 scores are too few to tell.
func resembleLosses(rows []loop.Outcome) bool {
	var count, sum, squares float64
	for i := range rows {
		score := rows[i].Score
		if score < 0 {
			return false
		}
		if score > 0 {
			count++
		}
		sum += score
		squares += score * score
	}
	return count >= 100 && count*squares > 1.5*sum*sum
}
