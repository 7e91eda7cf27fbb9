package decide

import (
	"fmt"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/sample"
	"hone/loop/space"
)

// To replay a failure is to generate training samples that resemble a real example which the model failed. (It is
// unrelated to replaying a stored round.) The replay is one part of the mixture, and lists rows: slices that each fix
// a few levels of one failed example.

const (
	// A round replays failures once there are minReplayFailures of them. At replayHalfSaturation failures,
	// replay gets half of the share available to it.
	minReplayFailures    = 10
	replayHalfSaturation = 50
	// maxReplayRows limits the number of slices in a replay. maxReplayFactors limits the factors that each
	// slice fixes; the others vary, so that a large round does not repeat a few scenarios.
	maxReplayRows    = 256
	maxReplayFactors = 4
)

// failure is a line of real examples that the newest model version failed.
type failure struct {
	evidence *evidence.Evidence
	line     int
	// weight is proportional to the probability that the line is replayed.
	weight float64
}

// replayFailures adds a part that samples near the real examples that the newest model version failed: each
// sample copies levels from one example and draws its other factors from the base. The part is funded by the
// portion of Shares.Boosted that boosts do not use. The trust region does not apply.
func (d *decision) replayFailures(mixture []mixturePart) ([]mixturePart, error) {
	failures, count := d.replayable(mixture)
	if count < minReplayFailures {
		return mixture, nil
	}

	// The replay takes a part of the unused share that grows with the number of failures.
	share := d.unusedShare(mixture) * count / (count + replayHalfSaturation)
	if share < d.policy.Shares.Smallest {
		return mixture, nil
	}

	rows, err := d.replayRows(failures, min(maxReplayRows, int(share*float64(d.budget.Train))))
	if err != nil || len(rows) == 0 {
		return mixture, err
	}

	sentence := fmt.Sprintf(
		"%s of the round replays %.0f failures on real examples: each sample has levels of one of them, and its other factors from the base.",
		display.Percent(share), count)
	part := mixturePart{
		over:   space.OverBase,
		rows:   rows,
		replay: true,
		share:  share,
		reason: untestedReason(sentence),
	}
	return d.takeFromBase(mixture, []mixturePart{part}), nil
}

// replayable lists and counts the failures that have at least one known level. It excludes those in slices
// that the round already handles. count is a sum of severities, so a graded failure may count as less than one.
func (d *decision) replayable(mixture []mixturePart) (failures []failure, count float64) {
	handled := d.handledSlices(mixture)
	for index, objective := range d.objectives() {
		classFactor := d.classFactorOf(index) // a failure that has only its class is left to boostWeakClasses
		e := objective.evidence
		for i := range e.Len() {
			// Keep the newest version's failures on real examples, if they have a known level and lie in no handled
			// slice.
			if e.Age[i] > 0 || !objective.isReal(i) || evidence.SeveritySum(e, i) == 0 {
				continue
			}

			containsLine := func(slice space.Slice) bool { return evidence.MatchesLine(e, slice, i) }
			if !hasLevelBesides(e, i, classFactor) || slices.ContainsFunc(handled, containsLine) {
				continue
			}

			_, weightedFailures, _ := evidence.LineSums(e, i)
			failures = append(failures, failure{e, i, weightedFailures * objective.definition.Importance})
			count += evidence.SeveritySum(e, i)
		}
	}

	return failures, count
}

// replayRows draws n failures by systematic sampling, and returns the slices of those
// that the base can draw.
func (d *decision) replayRows(failures []failure, n int) (rows []space.Slice, err error) {
	// Lay the failures' weights end to end, and pick the failures at n evenly spaced points with one random offset.
	total := lists.SumOf(failures, func(f failure) float64 { return f.weight })
	key := sample.HashInts("hone/replay/1", d.round.Seed, uint64(d.budget.Number))
	offset := float64(key>>32) / space.Whole // uniform in [0, 1), since Whole is 2^32
	next := 0
	cumulative := failures[0].weight
	for i := range n {
		for cumulative < (float64(i)+offset)*total/float64(n) && next < len(failures)-1 {
			next++
			cumulative += failures[next].weight
		}

		row := d.sliceNear(failures[next], sample.Mix64(key+uint64(i)))
		if space.ValidatePredicates(d.space, "", row) != nil || banned(d.protected.bans, row) {
			continue
		}
		drawable, err := d.base.Drawable(d.feasibility, row)
		if err != nil {
			return nil, err
		}
		if drawable {
			rows = append(rows, row)
		}
	}

	return rows, nil
}

// sliceNear returns a slice around a failure: a random subset of its known levels. The quota_by factor always gets
// a level, drawn from the base if the failure has none, because quotas split the part by its rows' levels of that
// factor (see splitCoverage).
func (d *decision) sliceNear(f failure, random uint64) space.Slice {
	quotaFactor := d.space.Factor(d.budget.QuotaBy)
	var row space.Slice
	for factor, column := range f.evidence.Codes {
		if code := column[f.line]; code.IsLevel() && factor != quotaFactor {
			row = append(row, space.Predicate{Factor: factor, Level: int(code)})
		}
	}

	// Drop random predicates until few enough remain.
	for len(row) > maxReplayFactors {
		random = sample.Mix64(random)
		at := int(random % uint64(len(row)))
		row = slices.Delete(row, at, at+1)
	}

	if quotaFactor < 0 {
		return row
	}
	level := int(f.evidence.Codes[quotaFactor][f.line])
	if !space.Code(level).IsLevel() {
		inBase := space.Quantise(space.NodeShares(d.space, d.round.Base, quotaFactor))
		level, _ = space.InverseCDF(inBase, uint32(sample.Mix64(random)>>32))
	}
	return row.With(space.Predicate{Factor: quotaFactor, Level: level})
}
