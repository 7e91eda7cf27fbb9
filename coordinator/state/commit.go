package state

import (
	"cmp"
	"strconv"

	"hone/internal/fault"
	"hone/loop"
)

// A delivery is a worker's result for one unit, a run of consecutive indices of one component. The gates (quality
// checks) have accepted or rejected each of its samples, and the leader has written one row per sample into two parts
// in the lake: samples for the accepted ones, and verdicts for the rejected ones.
//
// A delivery can be repeated or late, so each sample is judged against its index (see [Judgement]). Only a fresh sample
// counts. The row of any other stays in its part, and is marked void.

// commit applies deliveries in order, deduplicating each sample by its name alone (I5, C10), and then extends the
// reservations (C2). Rows that are not fresh become void, and a part without a fresh row is not referenced (C11).
func (s *State) commit(c *Commit) Event {
	space, r := s.checkCommit(c)
	if r != nil {
		return *r
	}

	statuses := make([]loop.Standing, len(c.Deliveries))
	var samples, verdicts rowTally
	for i := range c.Deliveries {
		statuses[i] = s.judgeDelivery(&c.Deliveries[i], &samples, &verdicts)
	}

	// Add the parts to the catalogue.
	event := Committed{Deliveries: statuses, Halted: s.haltFailingCampaigns(c)}
	if samples.anyFresh {
		event.Samples = s.addChange(loop.Change{Part: newPart(loop.SampleParts, space, *c.Samples, samples.void)})

		// Newly accepted samples with fingerprints are due for the check for duplicates (C28). Fresh includes the
		// rejected samples, so a delivery has accepted ones if it exceeds Rejected.
		for i := range c.Deliveries {
			if d := &c.Deliveries[i]; d.Fingerprinted && statuses[i].Fresh > statuses[i].Rejected {
				s.mutableCampaign(d.Unit.Campaign).deduplication.Committed = event.Samples
			}
		}
	}

	if verdicts.anyFresh {
		event.Verdicts = s.addChange(loop.Change{Part: newPart(loop.VerdictParts, space, *c.Verdicts, verdicts.void)})
	}

	for _, extension := range c.Extensions {
		comp := s.mutableComponent(extension.Campaign, extension.Round, extension.Domain, extension.Component)
		if comp != nil {
			comp.reserve(extension.Reserved)
		}
	}
	s.recordReadings(c.Meters)
	return event
}

// rowTally collects the void rows of a part, and whether the part has any fresh row.
type rowTally struct {
	anyFresh bool
	void     []uint32
}

// record counts a fresh row, and marks any other as void.
func (tally *rowTally) record(row uint32, j Judgement) {
	if j == JudgedFresh || (j == JudgedDuplicate && fault.Planted("count duplicates")) {
		tally.anyFresh = true
	} else {
		tally.void = append(tally.void, row)
	}
}

// judgeDelivery classifies each sample of a delivery, and commits or rejects the fresh ones. It records each sample's
// row in the tally of its part: samples for the accepted ones, and verdicts for the rejected ones.
func (s *State) judgeDelivery(d *Delivered, samples, verdicts *rowTally) loop.Standing {
	var status loop.Standing
	unit := &d.Unit
	comp := s.mutableComponent(unit.Campaign, unit.Round, unit.Domain, unit.Component)

	// judge classifies the sample at an offset in the unit, and counts it in status.
	judge := func(offset int) Judgement {
		judgement := JudgedClosed
		if comp != nil {
			judgement = comp.judge(unit.First+uint64(offset), unit.Attempt)
		}
		if comp != nil && unit.Round < len(s.campaigns[unit.Campaign].rounds) &&
			fault.Planted("judge by the round that is open") {
			judgement = JudgedClosed
		}
		countJudgement(&status, judgement)
		return judgement
	}

	row := d.FirstRow
	lastAccepted := -1
	for offset := range d.Accepted.All() {
		lastAccepted = offset
		judgement := judge(offset)
		if judgement == JudgedFresh { // otherwise the row just becomes void
			comp.commit(unit.First + uint64(offset))
		}
		samples.record(row, judgement)
		row++
	}

	row = d.FirstVerdict
	for i := range d.Rejected {
		rejected := &d.Rejected[i]
		judgement := judge(int(rejected.Offset))
		if judgement == JudgedFresh {
			status.Rejected++
			if int(rejected.Offset) > lastAccepted {
				status.RejectedAtEnd++
			}
			s.reject(comp, d, rejected)
		}
		verdicts.record(row, judgement)
		row++
	}

	// Keep the bytes of rejected samples for review (C32).
	if d.Kept != nil && status.Rejected > 0 {
		s.keepPack(s.mutableCampaign(unit.Campaign), *d.Kept)
	}
	return status
}

// checkCommit rejects an inconsistent commit, and returns the space of its parts. An unknown campaign, round or
// component is not an error: its samples are classified as closed.
func (s *State) checkCommit(c *Commit) (space string, r *Refused) {
	// Collect each delivery's rows in the two parts, which the deliveries must cover exactly.
	accepted := make([]rowRange, len(c.Deliveries))
	rejected := make([]rowRange, len(c.Deliveries))
	for i := range c.Deliveries {
		d := &c.Deliveries[i]
		field := element("deliveries", i)
		if err := d.Unit.Validate(); err != nil {
			return "", invalid(err)
		}
		if !d.Accepted.within(d.Unit.Count) {
			return "", refused(Invalid, field+".accepted", "an offset is beyond the unit's %d samples", d.Unit.Count)
		}

		if d.Kept != nil {
			if r := s.admitObject(field+".kept", d.Kept); r != nil {
				return "", r
			}
		}

		// The rejected offsets must ascend, and must not be accepted too.
		last := -1
		for _, v := range d.Rejected {
			if int(v.Offset) <= last || int(v.Offset) >= d.Unit.Count || d.Accepted.Has(int(v.Offset)) {
				return "", refused(Invalid, field+".rejected",
					"offset %d is out of order, accepted too, or beyond the unit's %d samples", v.Offset, d.Unit.Count)
			}
			last = int(v.Offset)
		}

		accepted[i] = rowRange{d.FirstRow, uint32(d.Accepted.Count())}
		rejected[i] = rowRange{d.FirstVerdict, uint32(len(d.Rejected))}

		// All known campaigns must be of one space, and must still have the gates that checked the delivery (I7).
		campaign := s.campaigns[d.Unit.Campaign]
		if campaign == nil {
			continue
		}
		space = cmp.Or(space, campaign.spec.Space)
		if d.Gates != campaign.gateChanges {
			return "", refused(Stale, field+".gates", "the gates of campaign %q have changed since", d.Unit.Campaign)
		}
		if space != campaign.spec.Space {
			return "", refused(Invalid, field, "campaign %q is of space %q, but the parts are of space %q",
				d.Unit.Campaign, campaign.spec.Space, space)
		}
	}

	if r := s.checkPart("samples", c.Samples, accepted); r != nil {
		return "", r
	}
	if r := s.checkPart("verdicts", c.Verdicts, rejected); r != nil {
		return "", r
	}

	for i := range c.Packs {
		if r := s.admitObject(element("packs", i), &c.Packs[i]); r != nil {
			return "", r
		}
	}
	return space, checkMeters(c.Meters)
}

// checkPart rejects a part unless the deliveries' rows cover it exactly. The part must be present if and only if there
// are rows.
func (s *State) checkPart(field string, part *loop.Object, rows []rowRange) *Refused {
	if part == nil {
		return checkCoverage(field, rows, 0)
	}
	if part.Rows == 0 {
		return refused(Invalid, field, "a part without rows")
	}
	if r := s.admitObject(field, part); r != nil {
		return r
	}
	return checkCoverage(field, rows, part.Rows)
}

// Classify returns how the named sample would be classified if it were committed now (I5).
func (s *State) Classify(campaign string, name loop.Name) Judgement {
	comp := s.componentOf(campaign, name)
	if comp == nil {
		return JudgedClosed
	}
	return comp.judge(name.Index, name.Attempt)
}

// ClassifyUnit counts how the samples of a unit would be classified if they were committed now. A unit without a fresh
// sample need not be generated or gated.
func (s *State) ClassifyUnit(u loop.Unit) loop.Standing {
	var status loop.Standing
	for i := range u.Count {
		countJudgement(&status, s.Classify(u.Campaign, u.Name(i)))
	}
	return status
}

// countJudgement increments the counter of s that corresponds to j.
func countJudgement(s *loop.Standing, j Judgement) {
	switch j {
	case JudgedFresh:
		s.Fresh++
	case JudgedDuplicate:
		s.Duplicate++
	case JudgedStale:
		s.Stale++
	case JudgedClosed:
		s.Closed++
	}
}

// element returns the path of element i of a list field, for a rejection: "deliveries[2]".
func element(field string, i int) string { return field + "[" + strconv.Itoa(i) + "]" }
