package leader

import (
	"slices"

	"hone/coordinator/state"
	"hone/loop"
)

// The bytes of some rejected samples are kept for reviewers to see (C32). This file limits how many, per campaign.

// keptPack returns the pack of a delivery's rejected samples, or nil.
func keptPack(j *loop.Judged) *loop.Object {
	for i := range j.Rejected {
		at := slices.IndexFunc(j.Packs, func(p loop.Object) bool { return p.Key == j.Rejected[i].Address.Key })
		if at >= 0 {
			return &j.Packs[at]
		}
	}
	return nil
}

// LimitKept enforces each campaign's limit on kept rejected samples. A sample loses its address if its pack does not
// fit the limit, or was dropped in repacking. Packs whose commit is still in flight count too, so that no committed row
// has the address of a pack that the state machine does not keep (C32).
func (l *Leader) LimitKept(s *state.State, deliveries []*Delivery) {
	for _, d := range deliveries {
		pack := keptPack(&d.Judged)
		// Count a pack that is not counted yet, if it fits the limit. countedRejectsPack then names it.
		if pack != nil && d.countedRejectsPack != pack.Key {
			name := d.Unit.Campaign
			kept, limit := l.keptOf(s, name)
			kept = kept.Add(pack)
			if kept.Within(limit) {
				l.keptRejections[name] = kept
				d.countedRejectsPack = pack.Key
			}
		}

		// A rejected sample outside the counted pack keeps its verdict, but no reference to its bytes.
		for i := range d.Judged.Rejected {
			if r := &d.Judged.Rejected[i]; pack == nil || r.Address.Key != d.countedRejectsPack {
				r.Digest = loop.Digest{}
				r.Address = loop.Address{}
				r.Gates = ""
			}
		}
	}
}

// keptOf returns how much of a campaign's rejected samples is kept, including commits in flight, and the limit.
func (l *Leader) keptOf(s *state.State, campaign string) (kept, limit state.Kept) {
	kept, limit = s.KeptRejections(campaign)
	if counted, ok := l.keptRejections[campaign]; ok {
		kept = counted
	}
	return kept, limit
}

// KeepAllowance returns how many bytes of rejected samples the gates may keep of one of the campaign's deliveries.
func (l *Leader) KeepAllowance(s *state.State, campaign string) int64 {
	kept, limit := l.keptOf(s, campaign)

	// A delivery keeps at most one rejected sample per gate.
	if gates, _ := s.Gates(campaign); kept.Samples+int64(len(gates)) > limit.Samples {
		return 0
	}
	return max(0, limit.Bytes-kept.Bytes)
}

// RecountKept forgets the count of a campaign's kept rejected samples, some of which were deleted.
func (l *Leader) RecountKept(campaign string) { delete(l.keptRejections, campaign) }
