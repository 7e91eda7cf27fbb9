package state

import (
	"strconv"

	"hone/internal/fault"
	"hone/loop"
)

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

	event := Committed{Deliveries: statuses, Halted: s.haltFailingCampaigns(c)}
	if samples.anyFresh {
		event.Samples = s.addChange(loop.Change{Part: newPart(loop.SampleParts, space, *c.Samples, samples.void)})
		for i := range c.Deliveries {
			if d := &c.Deliveries[i]; d.Fingerprinted && statuses[i].Fresh > statuses[i].Rejected {
				s.mutableCampaign(d.Unit.Campaign).deduplication.Committed = event.Samples
			}
		}
	}

	if verdicts.anyFresh {
		event.Verdicts = s.addChange(loop.Change{Part: newPart(loop.VerdictParts, space, *c.Verdicts, verdicts.void)})
	}

	for _, e := range c.Extensions {
		if k := s.mutableComponent(e.Campaign, e.Round, e.Domain, e.Component); k != nil {
			k.reserve(e.Reserved)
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

func (f *rowTally) record(row uint32, j Judgement) {
	if j == JudgedFresh || (j == JudgedDuplicate && fault.Planted("count duplicates")) {
		f.anyFresh = true
	} else {
		f.void = append(f.void, row)
	}
}

// judgeDelivery classifies each sample of a delivery, and commits or rejects the fresh ones. It records each sample's
// row in the tally of its part: samples for the accepted ones, and verdicts for the rejected ones.
func (s *State) judgeDelivery(d *Delivered, samples, verdicts *rowTally) loop.Standing {
	var status loop.Standing
	u := &d.Unit
	k := s.mutableComponent(u.Campaign, u.Round, u.Domain, u.Component)
	judge := func(offset int) Judgement {
		j := JudgedClosed
		if k != nil {
			j = k.judge(u.First+uint64(offset), u.Attempt)
		}
		if k != nil && u.Round < len(s.campaigns[u.Campaign].rounds) &&
			fault.Planted("judge by the round that is open") {
			j = JudgedClosed
		}
		countJudgement(&status, j)
		return j
	}

	row := d.FirstRow
	for offset := range d.Accepted.All() {
		j := judge(offset)
		if j == JudgedFresh { // otherwise the row just becomes void
			k.commit(u.First + uint64(offset))
		}
		samples.record(row, j)
		row++
	}

	row = d.FirstVerdict
	for i := range d.Rejected {
		rejected := &d.Rejected[i]
		j := judge(int(rejected.Offset))
		if j == JudgedFresh {
			status.Rejected++
			s.reject(k, d, rejected)
		}
		verdicts.record(row, j)
		row++
	}

	if d.Kept != nil && status.Rejected > 0 {
		s.keepPack(s.mutableCampaign(u.Campaign), *d.Kept)
	}
	return status
}

// checkCommit rejects an inconsistent commit, and returns the space of its parts. An unknown campaign, round or
// component is not an error: its samples are classified as closed.
func (s *State) checkCommit(c *Commit) (space string, r *Refused) {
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
		campaign := s.campaigns[d.Unit.Campaign]
		if campaign == nil {
			continue
		}
		if space == "" {
			space = campaign.spec.Space
		}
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
	k := s.component(campaign, name.Round, name.Domain, name.Component)
	if k == nil {
		return JudgedClosed
	}
	return k.judge(name.Index, name.Attempt)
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
