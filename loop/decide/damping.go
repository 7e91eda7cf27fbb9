package decide

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file implements damping (see [Damping]). The round's memory has an entry for each slice that has been boosted,
// with its anchor: its failure rate when it was first boosted. A slice that does not improve on its anchor has its
// share halved at each check, and is finally quarantined: the slice search then ignores its rows.
//
// The life of an entry, in the order of the steps of a decision:
//
//	Event                                  Effect                                   Function
//	its quarantine expires                 it is searched again, still damped       checkProgress
//	it has had samples, and improved       its damping factor doubles, up to 1      damp
//	it has had samples, without progress   the factor halves; at last, quarantine   damp
//	it had improved, and fails again       it gets a new anchor                     resetIfForgotten
//	it gets its first samples              the entry is created                     recordSamples
//	it has long had no samples             the entry is evicted                     finishMemory
//
// An entry's Judged is its number of Samples at the last check. Until is the round in which its quarantine ends, and Of
// the name of the objective that its anchor was measured on.
//
// Real rows are outcomes on real examples, and synthetic rows outcomes on generated samples. An anchor stores the
// counts of all model versions, and a check compares those of the newest version with it.

// inTemporaryQuarantine reports whether a slice is in a quarantine that will end.
func inTemporaryQuarantine(entry *space.Remembered) bool { return entry.Quarantined && entry.Until > 0 }

// findMemoryEntry returns the memory's entry for a slice, or nil.
func findMemoryEntry(m *space.Memory, slice space.Slice) *space.Remembered {
	return lists.Find(m.Slices, func(r *space.Remembered) bool { return r.Slice.Equal(slice) })
}

// checkProgress examines every slice that has received samples since its last check. It compares the slice's
// failure rate on the newest model version with its anchor: the baseline evidence on which it was first
// boosted.
//
// The anchor is fixed, because a slow learner would never show progress against a moving baseline.
func (d *decision) checkProgress(objectives []*learningObjective) {
	settings := d.policy.Damping
	for i := range d.round.Memory.Slices {
		entry := &d.round.Memory.Slices[i]

		if inTemporaryQuarantine(entry) && d.budget.Number >= entry.Until {
			entry.Quarantined = false
			entry.Until = 0
			entry.Judged = entry.Samples // the next check waits for new samples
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
		if now.newest.rows < settings.Rows {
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

// compareWithAnchor compares a slice with its anchor. What it compares depends on where there are enough real rows:
//
//	Now       In the anchor   Compared
//	too few   (any)           all rows
//	enough    too few         all rows; the present real rows become the real anchor of later checks
//	enough    enough          real rows; without progress also synthetic rows, to see whether the samples transfer
func (d *decision) compareWithAnchor(
	entry *space.Remembered, objective *learningObjective, now *sliceEvidence,
) progressVerdict {
	minRows := d.policy.Damping.Rows
	overall := d.testProgress(effectiveCounts{entry.AnchorRows, entry.AnchorFailures}, now.newest)
	real := objective.count(entry.Slice, objective.isReal)
	if real.newest.rows < minRows {
		return overall
	}

	if entry.RealRows < minRows {
		entry.RealRows = real.allVersions.rows
		entry.RealFailures = real.allVersions.failures
		return overall
	}

	// The synthetic anchor is the total minus the real rows. That is only approximate if the real anchor was stored
	// later than the total, so the failures are clamped.
	onReal := d.testProgress(effectiveCounts{entry.RealRows, entry.RealFailures}, real.newest)
	anchorRows := entry.AnchorRows - entry.RealRows
	if !onReal.progress && anchorRows >= minRows {
		synthetic := objective.count(entry.Slice, objective.isSynthetic)
		if synthetic.newest.rows >= minRows {
			anchorFailures := min(anchorRows, max(0, entry.AnchorFailures-entry.RealFailures))
			onReal.transfers = !d.testProgress(effectiveCounts{anchorRows, anchorFailures}, synthetic.newest).progress
		}
	}
	return onReal
}

// testProgress tests whether the failure rate has fallen, both significantly and by enough in absolute terms.
func (d *decision) testProgress(anchor, current effectiveCounts) progressVerdict {
	before := anchor.failures / anchor.rows
	now := current.failures / current.rows
	standardError := math.Sqrt(before*(1-before)/anchor.rows + now*(1-now)/current.rows)
	minDrop := min(d.policy.Damping.Progress, before/2) // caps the requirement for slices that rarely fail
	drop := before - now
	return progressVerdict{
		before:    before,
		now:       now,
		progress:  drop > d.policy.Damping.Errors*standardError && drop > minDrop,
		transfers: true,
	}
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

	// For example: "weather=fog failed 30% when first boosted in round 2 and 29% in round 4, after 500 samples of its
	// own". Both formats take the same arguments.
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
	d.note(roundnote.FailsAgain, d.space.Describe(cell.Slice))
}

// recordSamples records that a slice got samples in this round. Samples of narrower slices do not count towards it;
// otherwise their failure to help would be blamed on the wider slice.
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
			d.note(roundnote.Damped, entry.Sentence)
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
	entry.RealRows = real.allVersions.rows
	entry.RealFailures = real.allVersions.failures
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
