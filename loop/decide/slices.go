package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// proposeSlices boosts the slices that fail more than the rest, in proportion to their value.
//
// For each learning objective with enough evidence, it checks the progress of earlier boosts (damping.go), searches for
// failing slices, drops those whose failures the generator does not reproduce (twins.go), and values the others
// (boost.go). The values become shares, which the policy's schedule may scale down (schedule.go).
func (d *decision) proposeSlices(desired proposal) (proposal, error) {
	objectives := d.objectives()
	d.setFailureRate(objectives)
	searched := d.searchable(objectives)
	if len(searched) == 0 {
		return desired, nil
	}

	// Warn of each factor for which the rows with a missing value fail at a different rate from the others.
	for _, known := range d.evidence.Known(d.space) {
		if known.Differs {
			d.record(evidence.KnownNote(d.evidence, d.space, &known))
		}
	}

	d.checkProgress(searched)
	boosts, err := d.boosts(searched)
	if err != nil {
		return proposal{}, err
	}
	desired.boosts = append(desired.boosts, d.applySchedule(boosts)...)
	return desired, nil
}

// setFailureRate sets the round's failure rate to the mean over the objectives with evidence, weighted by importance.
func (d *decision) setFailureRate(objectives []*learningObjective) {
	totalImportance := 0.0
	for _, objective := range objectives {
		if objective.evidence.Len() > 0 {
			totalImportance += objective.definition.Importance
			d.round.FailureRate += objective.definition.Importance * objective.overallRate
		}
	}
	if totalImportance > 0 {
		d.round.FailureRate /= totalImportance
	}
}

func (d *decision) hasMinimumRows(objective *learningObjective) bool {
	return objective.newestRows >= int64(d.policy.MinimumRows)
}

// searchable lists the objectives that have the policy's minimum number of rows, and adds notes about the others.
func (d *decision) searchable(objectives []*learningObjective) []*learningObjective {
	var out []*learningObjective
	for _, objective := range objectives {
		if d.hasMinimumRows(objective) {
			out = append(out, objective)
			continue
		}

		switch {
		case len(objectives) > 1:
			d.note(roundnote.TooFewRowsOfObjective, objective.name(), objective.newestRows, d.policy.MinimumRows)
		case objective.newestRows == 0: // a campaign without outcomes needs no note
		case d.round.Tilt != nil:
			d.note(roundnote.TooFewRowsButTilted, objective.newestRows, d.policy.MinimumRows)
		default:
			d.note(roundnote.TooFewRows, objective.newestRows, d.policy.MinimumRows)
		}
	}

	if len(out) > 1 {
		d.note(roundnote.ObjectivesCombined, describeObjectives(out))
	}
	return out
}

// boosts finds the failing slices and gives each its share of the mixture.
func (d *decision) boosts(objectives []*learningObjective) ([]mixturePart, error) {
	// targetRate is the failure rate in deployment, averaged over the objectives.
	targetRate := 0.0
	totalImportance := 0.0
	for _, objective := range objectives {
		targetRate += objective.definition.Importance * objective.targetRate
		totalImportance += objective.definition.Importance
	}
	targetRate /= totalImportance

	boosts, err := d.searchObjectives(objectives, totalImportance)
	if err != nil {
		return nil, err
	}

	// Cap each share, and drop those that are too small.
	totalValue := lists.SumOf(boosts, func(b mixturePart) float64 { return b.reason.Value })
	kept := boosts[:0]
	for _, b := range boosts {
		b.share = d.boostShare(b.reason.Value, totalValue, targetRate)
		if maxShare := d.policy.Shares.Cap * b.reason.Damping; b.share > maxShare {
			b.share = maxShare
			b.reason.Capped = true
		}

		if b.share >= d.policy.Shares.Smallest {
			kept = append(kept, b)
		} else {
			d.note(roundnote.ShareTooSmall,
				d.space.Describe(b.cell.Slice), display.Percent(b.share), display.Percent(d.policy.Shares.Smallest))
		}
	}

	// Add the small parts that keep exploring quarantined slices, and scale all shares down if they now exceed the
	// policy's total.
	shareIfAlsoBoosted := func(value float64) float64 { return d.boostShare(value, totalValue+value, targetRate) }
	trickles, err := d.trickleParts(objectives, shareIfAlsoBoosted)
	if err != nil {
		return nil, err
	}
	kept = append(kept, trickles...)
	totalShare := lists.Sum(shares(kept))
	for i := range kept {
		kept[i].share *= min(1, d.policy.Shares.Boosted/max(totalShare, space.MinShare))
	}
	return kept, nil
}

// boostShare returns the share of a slice before capping. The slices divide their total share in proportion to their
// values. That total is at most totalValue/(totalValue + targetRate), so a small excess of failures takes little from
// the base: values of 0.015 and 0.005 at a target rate of 0.08 get at most 0.15 and 0.05.
//
// With a Prevalence of 1, only the worst slices count and not the mean rate, so they always get all of Shares.Boosted.
func (d *decision) boostShare(value, totalValue, targetRate float64) float64 {
	boosted := d.policy.Shares.Boosted
	if d.policy.Shares.Prevalence < 1 {
		boosted = min(boosted, totalValue/(totalValue+targetRate))
	}
	return boosted * value / totalValue
}

// searchObjectives searches each objective separately and merges equal slices. A slice's value is the mean of its
// values, weighted by the objectives' importance, and its reason comes from the objective that contributes
// most. Slices with zero value are omitted. It also chooses the next probes among the suspects: slices that may fail,
// but lack the evidence for a boost.
func (d *decision) searchObjectives(objectives []*learningObjective, totalImportance float64) ([]mixturePart, error) {
	var boosts []mixturePart
	var topContribution []float64 // per boost, the largest contribution of a single objective
	var suspected []suspect
	for _, objective := range objectives {
		found, suspects := d.searchObjective(objective)
		suspected = append(suspected, suspects...)
		found, err := d.dropUnreproduced(objective, found)
		if err != nil {
			return nil, err
		}

		// Value each slice. If an earlier objective has found it too, add up the values.
		for _, cell := range found {
			boost, err := d.valueSlice(cell, objective)
			if err != nil {
				return nil, err
			}
			if boost.reason.Value == 0 {
				d.noteUnboosted(&boost, objective)
				continue
			}

			contribution := boost.reason.Value * objective.definition.Importance / totalImportance
			boost.reason.Value = contribution
			if len(objectives) > 1 {
				boost.reason.LearnedFrom = []string{objective.name()}
			}

			at := findPart(boosts, cell.Slice)
			if at < 0 {
				boosts = append(boosts, boost)
				topContribution = append(topContribution, contribution)
				continue
			}

			existing := boosts[at].reason
			value := existing.Value + contribution
			learnedFrom := append(slices.Clone(existing.LearnedFrom), objective.name())
			if contribution > topContribution[at] {
				boosts[at] = boost
				topContribution[at] = contribution
			}

			boosts[at].reason.Value = value
			boosts[at].reason.LearnedFrom = learnedFrom
		}
	}

	return boosts, d.chooseProbes(suspected)
}

// searchObjective returns an objective's failing slices, including those that the last round's probes confirm, and the
// suspects among the rows outside them.
func (d *decision) searchObjective(objective *learningObjective) ([]evidence.Cell, []suspect) {
	counts := d.countSlices(objective.evidence)
	if counts.Settings.Order < d.policy.Search.Order {
		d.note(roundnote.OrderReduced, counts.Settings.Order, d.policy.Search.Order)
	}

	found := d.findFailing(counts)
	for _, cell := range d.confirmProbed(objective) {
		if !slices.ContainsFunc(found, func(f evidence.Cell) bool { return cell.Within(f.Slice) }) {
			found = append(found, cell)
			counts.Remove(cell.Slice)
		}
	}
	return found, findSuspects(counts, objective, found)
}

// countSlices counts the rows and failures of every slice that the policy's search may test.
func (d *decision) countSlices(e *evidence.Evidence) *evidence.SliceCounts {
	lines := evidence.NewWeightedLines(e, d.policy.Memory, d.policy.Window)
	return evidence.CountSlices(d.space, d.policy.Search, lines, d.executor)
}

// findFailing finds the failing slices outside of quarantined ones, and removes the rows of both from counts. Among
// nearly identical slices it prefers those of earlier rounds.
func (d *decision) findFailing(counts *evidence.SliceCounts) []evidence.Cell {
	for _, entry := range d.round.Memory.Slices {
		if entry.Quarantined {
			exceptions := d.improvingInside(entry.Slice)
			counts.Remove(entry.Slice, exceptions...)
		} else {
			counts.Remembered = append(counts.Remembered, entry.Slice)
		}
	}

	found := counts.Cover(nil, nil) // the slice search
	for i := range found {          // convert to effective counts, which allow for groups
		c := &found[i]
		c.K = c.K * c.Effective / c.N
		c.N = c.Effective
	}
	return found
}

// noteUnboosted adds a note that explains why a failing slice has the value 0, and so is not boosted.
func (d *decision) noteUnboosted(part *mixturePart, objective *learningObjective) {
	slice := d.space.Describe(part.cell.Slice)
	switch reason := part.reason; {
	case reason.Prevalence == 0:
		d.note(roundnote.AbsentFromDeployment, slice, objective.failsText(reason.Measured))
	case banned(d.protected.bans, part.cell.Slice): // the ban has a note of its own
	case part.undampedValue == 0 && reason.Rate > objective.targetRate:
		d.note(roundnote.SliceForbidden, slice, objective.failsText(reason.Measured))
	case part.undampedValue == 0:
		d.note(roundnote.NoWorseThanDeployment, slice)
	}
}

// trickleParts allots a few exploration samples to each slice in a temporary quarantine, so that evidence of
// whether it has become learnable is available when the quarantine ends. share returns the share that a slice of
// the given value would get as a boost.
func (d *decision) trickleParts(
	objectives []*learningObjective, share func(value float64) float64,
) ([]mixturePart, error) {
	var out []mixturePart
	for i := range d.round.Memory.Slices {
		entry := &d.round.Memory.Slices[i]
		if !inTemporaryQuarantine(entry) {
			continue
		}

		objective := objectiveOf(entry, objectives)
		if objective == nil {
			continue
		}

		// The search skips the slice, so build its cell by hand. A p-value and q-value of 1 claim no significance.
		now := objective.count(entry.Slice, nil)
		cell := evidence.Cell{
			Slice: entry.Slice,
			N:     now.allVersions.rows,
			K:     now.allVersions.failures,
			P:     1,
			Q:     1,
		}
		part, err := d.valueSlice(cell, objective)
		if err != nil {
			return nil, err
		}

		part.reason.Until = entry.Until
		if part.undampedValue > 0 {
			part.share = d.policy.Damping.Trickle * min(d.policy.Shares.Cap, share(part.undampedValue))
		}
		if part.share >= d.policy.Shares.Smallest {
			out = append(out, part)
		}
	}

	return out, nil
}
