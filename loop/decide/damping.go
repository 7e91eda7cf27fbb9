package decide

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file implements damping (see [Damping]). The round's memory has an entry for each slice that has been boosted,
// with its anchor: its failure rate when it was first boosted. A slice that does not improve on its anchor has its
// share halved at each check, and is finally quarantined: the slice search then ignores its rows.
//
// Real rows are outcomes on real examples, and synthetic rows outcomes on generated samples. objective.count returns a
// slice's effective rows and failures twice: effective and failed are those of the newest model version, and n and k
// those of all versions, with older ones discounted. Anchors store n and k, and checks compare the newest with them.

// findMemoryEntry returns the memory's entry for a slice, or nil.
func findMemoryEntry(m *space.Memory, slice space.Slice) *space.Remembered {
	return lists.Find(m.Slices, func(r *space.Remembered) bool { return r.Slice.Equal(slice) })
}

// checkProgress examines every slice that has received samples since its last check. It compares the slice's
// failure rate on the newest model version with its anchor: the baseline evidence on which it was first
// boosted.
//
// The anchor is fixed, because a slow learner would never show progress against a moving baseline. Samples of
// narrower slices do not count towards a slice; otherwise their failure to help would be blamed on the wider
// slice. If there are enough real rows, only those are compared.
func (d *decision) checkProgress(objectives []*learningObjective) {
	settings := d.policy.Damping
	for i := range d.round.Memory.Slices {
		entry := &d.round.Memory.Slices[i]

		// End a quarantine that has expired; Until is 0 if it never does. Judged is the slice's number of samples at
		// its last check, so setting it postpones the next check until there are new samples.
		if entry.Quarantined && entry.Until > 0 && d.budget.Number >= entry.Until {
			entry.Quarantined = false
			entry.Until = 0
			entry.Judged = entry.Samples
			entry.Sentence = fmt.Sprintf(
				"%s is out of quarantine, damped to %s: what is made of it now shows whether it has become learnable.",
				d.space.Describe(entry.Slice), display.Percent(entry.Damping))
			continue
		}

		// A check needs an anchor, enough samples in total, and some samples since the last check.
		tooFewSamples := entry.Samples < settings.Samples || entry.Samples == entry.Judged
		if entry.Quarantined || entry.AnchorRows == 0 || tooFewSamples {
			continue
		}
		objective := objectiveOf(entry, objectives)
		if objective == nil {
			continue
		}

		now := objective.count(entry.Slice, nil)
		if now.effective < settings.Rows {
			continue
		}
		d.damp(entry, objective, d.compareWithAnchor(entry, objective, &now))
	}
}

// objectiveOf returns the learning objective that the slice's anchor was measured on, or nil if it is not in
// the list; other objectives are not comparable. Memories from older releases omit the evaluation set from
// the name, and then match the first objective with the rest of the name. entry.Of is empty if there was only one
// objective, and then matches the first.
func objectiveOf(entry *space.Remembered, objectives []*learningObjective) *learningObjective {
	for _, nameOf := range []func(*learningObjective) string{
		(*learningObjective).name,
		(*learningObjective).plainName,
	} {
		for _, objective := range objectives {
			if entry.Of == "" || nameOf(objective) == entry.Of {
				return objective
			}
		}
	}
	return nil
}

// progressVerdict compares a slice with its anchor.
type progressVerdict struct {
	// before is the anchor's failure rate, and now the newest model version's.
	before, now float64
	progress    bool
	// transfers is false if synthetic rows show progress and real ones do not.
	transfers bool
}

// compareWithAnchor compares a slice with its anchor, using only real rows if there are enough both now and in the
// anchor. When real rows first become sufficient, it stores them in the anchor for later comparisons.
func (d *decision) compareWithAnchor(
	entry *space.Remembered, objective *learningObjective, now *sliceEvidence,
) progressVerdict {
	settings := d.policy.Damping

	// compare tests whether the rate fell from k/n, the anchor's, to failed/effectiveRows: by settings.Errors standard
	// errors, and by settings.Progress in absolute terms.
	compare := func(n, k, effectiveRows, failed float64) progressVerdict {
		before := k / n
		now := failed / effectiveRows
		standardError := math.Sqrt(before*(1-before)/n + now*(1-now)/effectiveRows)
		minDrop := min(settings.Progress, before/2) // caps the requirement for slices that rarely fail
		drop := before - now
		return progressVerdict{
			before:    before,
			now:       now,
			progress:  drop > settings.Errors*standardError && drop > minDrop,
			transfers: true,
		}
	}

	overall := compare(entry.AnchorRows, entry.AnchorFailures, now.effective, now.failed)
	real := objective.count(entry.Slice, objective.isReal)
	if real.effective < settings.Rows {
		return overall
	}

	if entry.RealRows < settings.Rows {
		entry.RealRows = real.n
		entry.RealFailures = real.k
		return overall
	}

	// If the real rows show no progress, look at the synthetic ones, whose anchor is the total minus the real rows.
	// Progress on those alone means that the samples do not transfer.
	onReal := compare(entry.RealRows, entry.RealFailures, real.effective, real.failed)
	anchorRows := entry.AnchorRows - entry.RealRows
	if !onReal.progress && anchorRows >= settings.Rows {
		synthetic := objective.count(entry.Slice, objective.isSynthetic)
		if synthetic.effective >= settings.Rows {
			anchorFailures := min(anchorRows, max(0, entry.AnchorFailures-entry.RealFailures))
			onReal.transfers = !compare(anchorRows, anchorFailures, synthetic.effective, synthetic.failed).progress
		}
	}
	return onReal
}

// damp doubles the damping factor of a slice with progress, up to 1. It halves the factor of a slice without progress,
// and quarantines the slice once the factor has fallen to the policy's threshold.
func (d *decision) damp(entry *space.Remembered, objective *learningObjective, verdict progressVerdict) {
	settings := d.policy.Damping
	entry.Judged = entry.Samples
	entry.Improved = verdict.progress
	entry.Sentence = ""
	if verdict.progress {
		entry.Damping = min(1, 2*entry.Damping)
		return
	}

	entry.Damping = max(settings.Least, entry.Damping/2)
	format := "%s %s when first boosted in round %d and %s in round %d, after %d samples of its own"
	if !verdict.transfers {
		format = "%s is fixed in synthetic and unchanged in real rows, which %s in round %d and %s in round %d, after %d samples of its own: what is made does not transfer"
	}

	finding := fmt.Sprintf(format, d.space.Describe(entry.Slice), objective.failedText(verdict.before), entry.Round,
		display.Percent(verdict.now), d.budget.Number, entry.Samples)
	entry.Sentence = fmt.Sprintf("%s: its share is damped to %s.", finding, display.Percent(entry.Damping))
	if entry.Damping <= settings.Quarantine {
		entry.Quarantined = true
		if settings.Reopen > 0 {
			entry.Until = d.budget.Number + settings.Reopen
		}
		entry.Sentence = finding + ": it is quarantined. Check its labels and how it is made; more of it does not help."
	}
}

// improvingInside lists the narrower slices that are making progress. Their rows stay in the search when the
// enclosing quarantined slice is removed; otherwise they would no longer be boosted.
func (d *decision) improvingInside(slice space.Slice) (out []space.Slice) {
	for _, r := range d.round.Memory.Slices {
		if r.Improved && !r.Quarantined && r.Slice.Within(slice) && !r.Slice.Equal(slice) {
			out = append(out, r.Slice)
		}
	}
	return out
}

// resetIfForgotten resets a slice's memory if it had improved, got no samples of its own in the previous round, and
// fails again, which means that the model has forgotten it.
func (d *decision) resetIfForgotten(entry *space.Remembered, cell *evidence.Cell, objective *learningObjective) {
	if !entry.Improved || entry.Quarantined || d.previous == nil {
		return
	}

	wasBoosted := slices.ContainsFunc(d.previous.Components, func(c space.Component) bool {
		return c.Domain == sample.Train && c.Slice.Equal(cell.Slice)
	})
	if wasBoosted {
		return
	}

	*entry = newMemoryEntry(cell, objective, d.budget.Number)
	entry.Of = objective.memoryName(d.objectives())
	d.note("%s had been fixed and fails again: it is boosted as if it were new.", d.space.Describe(cell.Slice))
}

// recordSamples records that a slice got samples in this round.
func (d *decision) recordSamples(part *mixturePart, samples uint64) {
	memory := &d.round.Memory
	if entry := findMemoryEntry(memory, part.cell.Slice); entry != nil {
		entry.Samples += samples
		return
	}
	if part.cell.N == 0 || part.objective == nil {
		return // a protected slice that was never found failing
	}

	entry := newMemoryEntry(&part.cell, part.objective, d.budget.Number)
	entry.Samples = samples
	entry.Of = part.objective.memoryName(d.objectives())
	memory.Slices = append(memory.Slices, entry)
	slices.SortFunc(memory.Slices, func(a, b space.Remembered) int { return space.CompareSlices(a.Slice, b.Slice) })
}

// maxIdleRounds is how long a slice without samples is remembered, unless the policy looks back further.
const maxIdleRounds = 20

// finishMemory finalises the round's memory. It adds notes for quarantined slices and for changes to the
// others. It evicts slices that have been idle for longer than the evidence window and the quarantine period;
// if such a slice fails again, it is treated as new.
func (d *decision) finishMemory() {
	hasSamples := func(slice space.Slice) bool {
		return slices.ContainsFunc(d.round.Components, func(c space.Component) bool {
			return c.Quota > 0 && c.Slice.Equal(slice)
		})
	}

	maxIdle := max(maxIdleRounds, d.policy.Window, d.policy.Damping.Reopen)
	var kept []space.Remembered
	for _, entry := range d.round.Memory.Slices {
		before := d.previousEntry(entry.Slice)
		changed := before == nil || before.Sentence != entry.Sentence
		if entry.Sentence != "" && (entry.Quarantined || changed) {
			d.note("%s", entry.Sentence)
		}

		switch {
		case hasSamples(entry.Slice):
			entry.Idle = 0
		case d.budget.Train > 0:
			// Only a round with training samples counts: in any other, no slice could have had samples.
			entry.Idle++
		}
		if entry.Quarantined || entry.Idle <= maxIdle {
			kept = append(kept, entry)
		}
	}
	d.round.Memory.Slices = kept
}

// previousEntry returns the previous round's entry for a slice, or nil.
func (d *decision) previousEntry(slice space.Slice) *space.Remembered {
	if d.previous == nil {
		return nil
	}
	return findMemoryEntry(&d.previous.Memory, slice)
}

// newMemoryEntry returns a new memory entry whose anchor is the objective's current evidence.
func newMemoryEntry(cell *evidence.Cell, objective *learningObjective, round int) space.Remembered {
	entry := space.Remembered{
		Slice:          cell.Slice,
		Round:          round,
		AnchorRows:     cell.N,
		AnchorFailures: cell.K,
		Damping:        1,
	}

	real := objective.count(cell.Slice, objective.isReal)
	entry.RealRows = real.n
	entry.RealFailures = real.k
	return entry
}

// memoryName returns the objective's name as stored in the memory: empty if it is the only objective.
func (objective *learningObjective) memoryName(objectives []*learningObjective) string {
	if len(objectives) < 2 {
		return ""
	}
	return objective.name()
}

// cloneMemory copies what a round inherits from the memory, so that a decision never modifies the previous round. It
// omits the rest, such as the scores: a strategy reads the previous round's scores and writes new ones.
func cloneMemory(m *space.Memory) space.Memory {
	return space.Memory{Slices: slices.Clone(m.Slices), Tilted: m.Tilted}
}

// dropInvalidSlices drops the slices that the space no longer has.
func dropInvalidSlices(m *space.Memory, s *space.Space) {
	m.Slices = slices.DeleteFunc(m.Slices, func(r space.Remembered) bool { return s.ValidateSlice("", r.Slice) != nil })
}
