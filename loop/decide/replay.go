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
	weight   float64
}

// replayFailures adds a part that samples near the real examples that the newest model version failed: each
// sample copies levels from one example and draws its other factors from the base. The part is funded by the
// portion of Shares.Boosted that boosts do not use. The trust region does not apply.
func (d *decision) replayFailures(mixture []mixturePart) ([]mixturePart, error) {
	if d.budget.Revision < space.RealExamples || d.policy.Strategy != StrategyHone || d.budget.Train == 0 {
		return mixture, nil
	}

	failures, count := d.replayable(mixture)
	if count < minReplayFailures {
		return mixture, nil
	}

	// free is what the boosts leave of Shares.Boosted. The replay takes a part of it that grows with the number of
	// failures, and never takes the base below its minimum.
	pinned, protectedDeficit := d.protected.reservedShares()
	free := d.policy.Shares.Boosted * (1 - pinned - protectedDeficit)
	for i := 1; i < len(mixture); i++ {
		if !d.protected.hasFixedShare(&mixture[i]) {
			free -= mixture[i].share
		}
	}

	share := min(free,
		mixture[0].share-d.policy.Shares.Base) * d.scheduleFraction() * count / (count + replayHalfSaturation)
	if share < d.policy.Shares.Smallest {
		return mixture, nil
	}

	rows, err := d.replayRows(failures, min(maxReplayRows, int(share*float64(d.budget.Train))))
	if err != nil || len(rows) == 0 {
		return mixture, err
	}

	part := mixturePart{
		over:   space.OverBase,
		rows:   rows,
		replay: true,
		share:  share,
		reason: &space.Reason{P: 1, Q: 1, Risk: 1, Damping: 1},
	}
	part.reason.Sentence = fmt.Sprintf(
		"%s of the round replays %.0f failures on real examples: each sample has levels of one of them, and its other factors from the base.",
		display.Percent(share), count)
	out := slices.Clone(mixture)
	out[0].share -= share

	// The coverage part must stay last: see allocateTraining. coverage is the last part if that has rows, and else
	// empty.
	coverage := out[len(out)-min(1, len(out[len(out)-1].rows)):]
	out = slices.Concat(d.protected.addMissingParts(d, slices.Clip(out[:len(out)-len(coverage)])),
		[]mixturePart{part}, coverage)
	return d.protected.enforceInPlace(out), nil
}

// replayable lists and counts the failures that have at least one known level. It excludes those in slices
// that the round already handles: boosted, pinned, banned, damped, or not reproduced by the generator.
func (d *decision) replayable(mixture []mixturePart) (failures []failure, count float64) {
	handled := slices.Clone(d.protected.bans)
	for i := range mixture {
		if slice := mixture[i].cell.Slice; len(slice) > 0 {
			handled = append(handled, slice)
		}
	}

	for _, m := range d.round.Memory.Slices {
		if m.Damping < 1 {
			handled = append(handled, m.Slice)
		}
	}

	for _, t := range d.round.Twins {
		if t.Verdict == space.TwinNotReproduced {
			handled = append(handled, t.Slice)
		}
	}

	for _, l := range d.objectives() {
		e := l.evidence
		for i := range e.Len() {
			// Keep the newest version's failures on real examples, if they have a known level and lie in no handled
			// slice.
			if e.Age[i] > 0 || e.Origin[i] != evidence.Real || evidence.SeveritySum(e, i) == 0 ||
				!slices.ContainsFunc(e.Codes, func(column []space.Code) bool { return column[i].IsLevel() }) ||
				slices.ContainsFunc(handled, func(slice space.Slice) bool {
					return evidence.MatchesLine(e, slice, i)
				}) {
				continue
			}
			_, weight, _ := evidence.LineSums(e, i)
			failures = append(failures, failure{e, i, weight * l.learned.Importance})
			count = count + evidence.SeveritySum(e, i)
		}
	}

	return failures, count
}

// replayRows draws n failures by systematic sampling, and returns the slices of those
// that the base can draw.
func (d *decision) replayRows(failures []failure, n int) (rows []space.Slice, err error) {
	total := lists.SumOf(failures, func(f failure) float64 { return f.weight })
	key := sample.HashInts("hone/replay/1", d.round.Seed, uint64(d.budget.Number))
	offset := float64(key>>32) / space.Whole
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
// a level, drawn from the base if the failure has none.
func (d *decision) sliceNear(f failure, random uint64) space.Slice {
	quotaFactor := d.space.Factor(d.budget.QuotaBy)
	var row space.Slice
	for factor, column := range f.evidence.Codes {
		if code := column[f.line]; code.IsLevel() && factor != quotaFactor {
			row = append(row, space.Predicate{Factor: factor, Level: int(code)})
		}
	}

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
		level, _ = space.InverseCDF(space.Quantise(space.NodeShares(d.space, d.round.Base, quotaFactor)),
			uint32(sample.Mix64(random)>>32))
	}
	return row.With(space.Predicate{Factor: quotaFactor, Level: level})
}
