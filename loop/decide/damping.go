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
// share halved at each check, and is finally quarantined.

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
		r := &d.round.Memory.Slices[i]

		// End a quarantine that has expired. Judged is the slice's number of samples at its last check.
		if r.Quarantined && r.Until > 0 && d.budget.Number >= r.Until {
			r.Quarantined = false
			r.Until = 0
			r.Judged = r.Samples
			r.Sentence = fmt.Sprintf(
				"%s is out of quarantine, damped to %s: what is made of it now shows whether it has become learnable.",
				d.space.Describe(r.Slice), display.Percent(r.Damping))
			continue
		}

		// A check needs an anchor, enough samples in total, and some samples since the last check.
		if r.Quarantined || r.AnchorRows == 0 || r.Samples < settings.Samples || r.Samples == r.Judged {
			continue
		}
		l := objectiveOf(r, objectives)
		if l == nil {
			continue
		}

		now := l.count(r.Slice, nil)
		if now.effective < settings.Rows {
			continue
		}
		d.damp(r, l, d.compareWithAnchor(r, l, &now))
	}
}

// objectiveOf returns the learning objective that the slice's anchor was measured on, or nil if it is not in
// the list; other objectives are not comparable. Memories from older releases omit the evaluation set from
// the name, and then match the first objective with the rest of the name.
func objectiveOf(r *space.Remembered, objectives []*learningObjective) *learningObjective {
	for _, nameOf := range []func(*learningObjective) string{
		(*learningObjective).name,
		(*learningObjective).plainName,
	} {
		for _, l := range objectives {
			if r.Of == "" || nameOf(l) == r.Of {
				return l
			}
		}
	}
	return nil
}

// progressVerdict compares a slice with its anchor.
type progressVerdict struct {
	before, now float64
	progress    bool
	// transfers is false if synthetic rows show progress and real ones do not.
	transfers bool
}

// compareWithAnchor compares a slice with its anchor, using only real rows if there are enough both now and in the
// anchor. When real rows first become sufficient, it stores them in the anchor for later comparisons.
func (d *decision) compareWithAnchor(r *space.Remembered, l *learningObjective, now *sliceEvidence) progressVerdict {
	settings := d.policy.Damping

	// compare tests whether the rate fell from k/n, the anchor's, to failed/effectiveRows: by enough standard errors,
	// and by enough in absolute terms.
	compare := func(n, k, effectiveRows, failed float64) progressVerdict {
		before := k / n
		now := failed / effectiveRows
		standardError := math.Sqrt(before*(1-before)/n + now*(1-now)/effectiveRows)
		minDrop := min(settings.Progress, before/2) // caps the requirement for slices that rarely fail
		return progressVerdict{before, now, before-now > settings.Errors*standardError && before-now > minDrop, true}
	}

	hasOrigin := func(o evidence.Origin) func(int) bool {
		return func(line int) bool { return l.evidence.Origin[line] == o }
	}
	overall := compare(r.AnchorRows, r.AnchorFailures, now.effective, now.failed)
	real := l.count(r.Slice, hasOrigin(evidence.Real))
	if real.effective < settings.Rows {
		return overall
	}

	if r.RealRows < settings.Rows {
		r.RealRows = real.n
		r.RealFailures = real.k
		return overall
	}

	// If the real rows show no progress, look at the synthetic ones, whose anchor is the total minus the real rows.
	// Progress on those alone means that the samples do not transfer.
	onReal := compare(r.RealRows, r.RealFailures, real.effective, real.failed)
	if n := r.AnchorRows - r.RealRows; !onReal.progress && n >= settings.Rows {
		if synthetic := l.count(r.Slice, hasOrigin(evidence.Synthetic)); synthetic.effective >= settings.Rows {
			onReal.transfers = !compare(n, min(n, max(0, r.AnchorFailures-r.RealFailures)),
				synthetic.effective, synthetic.failed).progress
		}
	}
	return onReal
}

// damp halves the share of a slice without progress, and doubles that of one with
// progress.
func (d *decision) damp(r *space.Remembered, l *learningObjective, v progressVerdict) {
	settings := d.policy.Damping
	r.Judged = r.Samples
	r.Improved = v.progress
	r.Sentence = ""
	if v.progress {
		r.Damping = min(1, 2*r.Damping)
		return
	}

	r.Damping = max(settings.Least, r.Damping/2)
	format := "%s %s when first boosted in round %d and %s in round %d, after %d samples of its own"
	if !v.transfers {
		format = "%s is fixed in synthetic and unchanged in real rows, which %s in round %d and %s in round %d, after %d samples of its own: what is made does not transfer"
	}

	finding := fmt.Sprintf(format,
		d.space.Describe(r.Slice), l.failedText(v.before), r.Round, display.Percent(v.now), d.budget.Number, r.Samples)
	r.Sentence = fmt.Sprintf("%s: its share is damped to %s.", finding, display.Percent(r.Damping))
	if r.Damping <= settings.Quarantine {
		r.Quarantined = true
		if settings.Reopen > 0 {
			r.Until = d.budget.Number + settings.Reopen
		}
		r.Sentence = finding + ": it is quarantined. Check its labels and how it is made; more of it does not help."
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
func (d *decision) resetIfForgotten(m *space.Remembered, c *evidence.Cell, l *learningObjective) {
	if !m.Improved || m.Quarantined || d.previous == nil {
		return
	}

	if slices.ContainsFunc(d.previous.Components, func(p space.Component) bool {
		return p.Domain == sample.Train && p.Slice.Equal(c.Slice)
	}) {
		return
	}
	*m = newMemoryEntry(c, l, d.budget.Number)
	m.Of = l.memoryName(d.objectives())
	d.note("%s had been fixed and fails again: it is boosted as if it were new.", d.space.Describe(c.Slice))
}

// recordSamples records that a slice got samples in this round.
func (d *decision) recordSamples(b *mixturePart, samples uint64) {
	m := &d.round.Memory
	if r := findMemoryEntry(m, b.cell.Slice); r != nil {
		r.Samples += samples
		return
	}
	if b.cell.N == 0 || b.objective == nil {
		return // a protected slice that was never found failing
	}

	r := newMemoryEntry(&b.cell, b.objective, d.budget.Number)
	r.Samples = samples
	r.Of = b.objective.memoryName(d.objectives())
	m.Slices = append(m.Slices, r)
	slices.SortFunc(m.Slices, func(a, b space.Remembered) int { return space.CompareSlices(a.Slice, b.Slice) })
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
	for _, r := range d.round.Memory.Slices {
		before := d.previousEntry(r.Slice)
		if r.Sentence != "" && (r.Quarantined || before == nil || before.Sentence != r.Sentence) {
			d.note("%s", r.Sentence)
		}

		switch {
		case hasSamples(r.Slice):
			r.Idle = 0
		case d.budget.Train > 0:
			r.Idle++
		}
		if r.Quarantined || r.Idle <= maxIdle {
			kept = append(kept, r)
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
func newMemoryEntry(c *evidence.Cell, l *learningObjective, round int) space.Remembered {
	r := space.Remembered{
		Slice:          c.Slice,
		Round:          round,
		AnchorRows:     c.N,
		AnchorFailures: c.K,
		Damping:        1,
	}

	real := l.count(c.Slice, func(line int) bool { return l.evidence.Origin[line] == evidence.Real })
	r.RealRows = real.n
	r.RealFailures = real.k
	return r
}

// memoryName returns the objective's name as stored in the memory: empty if it is the only objective.
func (l *learningObjective) memoryName(objectives []*learningObjective) string {
	if len(objectives) < 2 {
		return ""
	}
	return l.name()
}

// cloneMemory copies the memory, so that a decision never modifies the previous round. It omits the scores, because
// a strategy reads the previous round's scores and writes new ones.
func cloneMemory(m *space.Memory) space.Memory {
	return space.Memory{Slices: slices.Clone(m.Slices), Tilted: m.Tilted}
}

// dropInvalidSlices drops the slices that the space no longer has.
func dropInvalidSlices(m *space.Memory, s *space.Space) {
	m.Slices = slices.DeleteFunc(m.Slices, func(r space.Remembered) bool { return s.ValidateSlice("", r.Slice) != nil })
}
