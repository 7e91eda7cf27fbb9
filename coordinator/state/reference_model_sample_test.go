package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hone/loop"
	"hone/loop/sample"
)

// This file is the part of the reference model for commits, halts and the ways in which samples are withdrawn.

func (m *referenceModel) classify(campaign string, name loop.Name) Judgement {
	k := m.component(campaign, name)
	if k == nil || name.Index >= k.quota || name.Index >= k.reserved {
		return JudgedClosed
	}

	x := k.index(name.Index)
	switch {
	case x.abandoned:
		return JudgedClosed
	case name.Attempt != x.attempt:
		return JudgedStale
	case x.committed:
		return JudgedDuplicate
	}
	return JudgedFresh
}

func (m *referenceModel) isCommitted(campaign string, name loop.Name) bool {
	return m.classify(campaign, name) == JudgedDuplicate
}

func (m *referenceModel) commit(c *Commit) Event {
	for _, d := range c.Deliveries {
		if d.Gates != m.campaigns[d.Unit.Campaign].gateChanges {
			return modelRefusal
		}
	}
	if m.isOfClosedEpoch(c.Samples) || m.isOfClosedEpoch(c.Verdicts) {
		return modelRefusal
	}

	m.readings = append(m.readings, c.Meters...)

	var event Committed
	samples := &modelPart{kind: loop.SampleParts, void: map[uint32]bool{}, samples: map[uint32]sampleID{}}
	verdicts := &modelPart{kind: loop.VerdictParts, void: map[uint32]bool{}}
	for _, d := range c.Deliveries {
		var status loop.Standing
		m.commitAccepted(d, samples, &status)
		m.commitRejected(d, verdicts, &status)
		event.Deliveries = append(event.Deliveries, status)
	}

	event.Samples = m.addPart(samples)
	if event.Samples > 0 {
		m.referenced[c.Samples.Key] = true
	}
	event.Verdicts = m.addPart(verdicts)
	if event.Verdicts > 0 {
		m.referenced[c.Verdicts.Key] = true
	}

	for _, d := range c.Deliveries {
		halted := m.campaigns[d.Unit.Campaign].haltIfEmpty()
		if halted {
			event.Halted = append(event.Halted, Halted{Campaign: d.Unit.Campaign})
		}
	}

	for _, e := range c.Extensions {
		k := m.component(e.Campaign, loop.Name{Round: e.Round, Domain: e.Domain, Component: e.Component})
		if k != nil {
			k.reserved = min(k.quota, max(k.reserved, e.Reserved))
		}
	}
	return event
}

// isOfClosedEpoch reports whether a part is new, and of an epoch that a deletion has closed.
func (m *referenceModel) isOfClosedEpoch(part *loop.Object) bool {
	current := fmt.Sprintf("parts/%d/", 1+len(m.deletions))
	return part != nil && !m.referenced[part.Key] && !strings.HasPrefix(part.Key, current)
}

func (m *referenceModel) commitAccepted(d Delivered, part *modelPart, status *loop.Standing) {
	campaign := d.Unit.Campaign
	row := d.FirstRow
	for offset := range d.Unit.Count {
		if !d.Accepted.Has(offset) {
			continue
		}

		name := d.Unit.Name(offset)
		judgement := m.classify(campaign, name)
		countJudgement(status, judgement)
		if judgement == JudgedFresh {
			m.component(campaign, name).index(name.Index).committed = true
			if d.Fingerprinted {
				m.campaigns[campaign].deduplication.Committed = m.sequence + 1
			}
		}

		part.samples[row] = sampleID{campaign, name}
		part.void[row] = judgement != JudgedFresh
		part.rows++
		row++
	}
}

func (m *referenceModel) commitRejected(d Delivered, part *modelPart, status *loop.Standing) {
	campaign := d.Unit.Campaign
	for i, rejected := range d.Rejected {
		name := d.Unit.Name(int(rejected.Offset))
		judgement := m.classify(campaign, name)
		countJudgement(status, judgement)
		if judgement == JudgedFresh {
			status.Rejected++
			isAcceptedLater := func(offset int) bool { return offset > int(rejected.Offset) }
			if !slices.ContainsFunc(slices.Collect(d.Accepted.All()), isAcceptedLater) {
				status.RejectedAtEnd++
			}
			k := m.component(campaign, name)
			k.rejected++
			m.reject(m.campaigns[campaign], k.index(name.Index), d.Doubted)
		}

		part.void[d.FirstVerdict+uint32(i)] = judgement != JudgedFresh
		part.rows++
	}
}

// reject moves an index to its next attempt, or abandons it. In a halted campaign all its attempts are refunded, and
// for a suspect worker this one is.
func (m *referenceModel) reject(c *modelCampaign, x *modelIndex, suspectWorker bool) {
	switch {
	case c.halted:
		x.attempt++
		x.refunded = x.attempt
		return
	case suspectWorker:
		x.attempt++
		x.refunded++
		return
	case x.attempt+1 < c.maxAttempts+x.refunded:
		x.attempt++
	default:
		x.abandoned = true
		x.abandonedByGate = true
	}

	if m.nodes.version >= Halting {
		c.rejectionStreak++
	}
}

// haltIfEmpty halts the campaign if one of its dataset versions would be empty, and reopens that version's indices.
func (c *modelCampaign) haltIfEmpty() (halted bool) {
	if c.rejectionStreak == 0 || c.halted || c.steered == Closed {
		return false
	}

	anyCommitted := slices.ContainsFunc(c.allIndices(), func(x *modelIndex) bool { return x.committed })
	if anyCommitted || c.lastRevoke > 0 {
		c.rejectionStreak = 0
	}
	if c.lastRevoke > 0 {
		return false
	}

	training := indicesOf(c.opened, sample.Train)
	evaluation := indicesOf(c.opened[len(c.opened)-1:], sample.Evaluation)
	for _, version := range [][]*modelIndex{training, evaluation} {
		if slices.ContainsFunc(version, func(x *modelIndex) bool { return !x.abandoned }) {
			continue
		}
		for _, x := range version {
			if x.abandonedByGate {
				*x = modelIndex{attempt: x.attempt + 1, refunded: x.attempt + 1}
				halted = true
			}
		}
	}

	if halted {
		c.rejectionStreak = 0
		c.halt()
	}
	return halted
}

func (c *modelCampaign) halt() {
	c.halted = true
	c.steered = Paused
	c.steeredBy = SystemAuthor
	c.steeringVersion++
}

func (m *referenceModel) revoke(c *Revoke) Event {
	var event Revoked
	for _, sample := range c.Samples {
		if !m.isCommitted(sample.Campaign, sample.Name) {
			continue
		}
		part := m.parts[sample.Reference]
		rowExists := part != nil && part.kind == loop.SampleParts && int(sample.Row) < part.rows
		if !rowExists || part.void[sample.Row] {
			return modelRefusal
		}
		event.Reopened = append(event.Reopened, sample)
	}
	if len(event.Reopened) == 0 {
		return event
	}

	m.voidSamples(event.Reopened)
	event.Sequence = m.sequence

	for _, sample := range event.Reopened {
		owner := m.campaigns[sample.Campaign]
		owner.lastRevoke = m.sequence

		x := m.component(sample.Campaign, sample.Name).index(sample.Name.Index)
		x.committed = false
		x.attempt++
		if owner.steered == Closed {
			x.abandoned = true
		}
		m.addAdvisories(sampleID{sample.Campaign, sample.Name})
	}
	return event
}

// voidSamples voids the samples' rows, with one change of the catalogue for each part.
func (m *referenceModel) voidSamples(samples []RevokedSample) {
	references := map[uint64]bool{}
	for _, sample := range samples {
		m.parts[sample.Reference].void[sample.Row] = true
		references[sample.Reference] = true
	}
	m.sequence += uint64(len(references))
}

func (m *referenceModel) addAdvisories(id sampleID) {
	for _, versions := range m.published {
		for _, v := range versions {
			if v.samples[id] {
				v.advisory[id] = true
			}
		}
	}
}

// erase is a deletion of samples. It withdraws them once for each ID, and closes the epoch.
func (m *referenceModel) erase(c *Delete) Event {
	if earlier, exists := m.deletions[c.ID]; exists {
		return Deleted{Deletion: earlier, Duplicate: true}
	}
	if c.Published != 0 {
		return modelRefusal
	}

	withdrawal := m.revoke(&c.Withdraw)
	if isRefusal(withdrawal) {
		return modelRefusal
	}

	m.sequence++
	m.deletions[c.ID] = Deletion{Number: len(m.deletions) + 1, Sequence: m.sequence, ID: c.ID}
	return Deleted{Deletion: m.deletions[c.ID]}
}

// deduplicate rejects committed samples as a gate would have: all of them, or none.
func (m *referenceModel) deduplicate(cmd *Deduplicate) Event {
	c := m.campaigns[cmd.Campaign]
	progress := &c.deduplication

	isNextRange := cmd.After == progress.Checked && cmd.After < cmd.Through && cmd.Through <= progress.Committed
	interruptsPass := progress.Partial != 0 && progress.Partial != cmd.Through
	if !isNextRange || interruptsPass || cmd.LastRevoke != c.lastRevoke {
		return modelRefusal
	}
	for _, sample := range cmd.Samples {
		if !m.isCommitted(sample.Campaign, sample.Name) || m.parts[sample.Reference].void[sample.Row] {
			return modelRefusal
		}
	}

	halts := cmd.Halt != "" && !c.halted && c.steered != Closed
	if halts {
		c.halt()
	}

	for _, sample := range cmd.Samples {
		k := m.component(sample.Campaign, sample.Name)
		k.rejected++
		x := k.index(sample.Name.Index)
		x.committed = false
		if c.steered == Closed {
			x.abandoned = true
		} else {
			m.reject(c, x, false /* suspectWorker */)
		}
	}

	if len(cmd.Samples) > 0 {
		m.voidSamples(cmd.Samples)
		c.lastRevoke = m.sequence
		m.addPart(&modelPart{kind: loop.VerdictParts, rows: len(cmd.Samples), void: map[uint32]bool{0: false}})
	}

	if cmd.More {
		progress.Partial = cmd.Through
	} else {
		progress.Partial = 0
		progress.Checked = cmd.Through
	}
	return Deduplicated{Halted: halts, LastRevoke: c.lastRevoke}
}

// recordReviews gives the verdict to all samples, or to none.
func (m *referenceModel) recordReviews(cmd *RecordReviews) Event {
	c := m.campaigns[cmd.Campaign]
	event := ReviewsRecorded{Campaign: cmd.Campaign}
	verdicts := map[loop.Name]loop.ReviewVerdict{}
	maps.Copy(verdicts, c.verdicts)

	var withdraw Revoke
	for _, sample := range cmd.Samples {
		earlier := verdicts[sample.Name]
		if earlier == cmd.Verdict {
			continue
		}
		if m.component(cmd.Campaign, sample.Name) == nil {
			return modelRefusal
		}

		isFirst := earlier == ""
		overrules := earlier == loop.ReviewAccept && cmd.Overrule
		committed := m.isCommitted(cmd.Campaign, sample.Name)
		claimsCommitted := sample.RejectedBy == ""
		misdescribed := (isFirst || committed) && committed != claimsCommitted
		if !isFirst && !overrules || misdescribed {
			return modelRefusal
		}

		verdicts[sample.Name] = cmd.Verdict
		event.Recorded++
		if committed && cmd.Verdict != loop.ReviewAccept {
			revoked := RevokedSample{cmd.Campaign, sample.Name, sample.Reference, sample.Row, sample.Provenance}
			withdraw.Samples = append(withdraw.Samples, revoked)
		}
	}

	revoked, ok := m.revoke(&withdraw).(Revoked)
	if !ok {
		return modelRefusal
	}
	c.verdicts = verdicts
	event.Revoked = revoked
	return event
}
