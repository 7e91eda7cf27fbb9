package leader

import (
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// This file adapts rounds to workers and gate machines of earlier releases (C25).

// WholeBins returns [space.Budget.WholeBins] for a campaign's next round: whether one of its workers or gate machines
// runs a release that cannot draw shapes. provisional means that the previous leader's workers may still reconnect and
// change the result.
func (l *Leader) WholeBins(s *state.State, campaign *state.Campaign) (wholeBins, provisional bool) {
	spec := campaign.Campaign
	if l.gateMachines(s, spec.Name, spec.Generator).WholeBins {
		return true, false
	}

	lacking, known := l.someWorkerLacks(spec.Generator, func(w *loop.Worker) bool { return w.Shapes })
	if known {
		return lacking, false
	}
	previous, ok := s.Round(spec.Name, campaign.Round)
	if !ok || space.Shaped(&previous.Decided.Round) {
		return false, false
	}
	return true, !l.inheritUntil.IsZero()
}

// FirstKroneckerStart returns [space.Budget.KroneckerStart] for a campaign's first round: 1, or 0 if the campaign asks
// for separate draws, or if a node, worker or gate machine lacks that sequence.
func (l *Leader) FirstKroneckerStart(s *state.State, campaign *loop.Campaign) uint64 {
	if campaign.Draws == loop.DrawsSeparate {
		return 0
	}

	lacking, known := l.someWorkerLacks(campaign.Generator, func(w *loop.Worker) bool { return w.Kronecker })
	if !known {
		lacking = !s.ExpectsKronecker(campaign.Generator)
	}
	machines := l.gateMachines(s, campaign.Name, campaign.Generator)
	if lacking || machines.LacksKronecker || s.Version() < state.KroneckerDraws {
		return 0
	}
	return 1
}

// SupportsEvenAssets reports whether a campaign's workers and gate machines allow [space.Budget.EvenAssets].
func (l *Leader) SupportsEvenAssets(s *state.State, campaign *loop.Campaign) bool {
	lacking, known := l.someWorkerLacks(campaign.Generator, func(w *loop.Worker) bool { return w.ExactValues })
	if !known {
		lacking = !s.ExpectsEvenAssets(campaign.Generator)
	}
	return !lacking && !l.gateMachines(s, campaign.Name, campaign.Generator).LacksEvenAssets
}

// someWorkerLacks reports whether a worker of a generator lacks a feature, and whether this leader has seen any.
func (l *Leader) someWorkerLacks(generator string, supportedBy func(*loop.Worker) bool) (lacking, known bool) {
	for _, sess := range l.sessions {
		if hasGenerator(&sess.worker, generator) {
			known = true
			lacking = lacking || !supportedBy(&sess.worker)
		}
	}

	// If the fleet has scaled to zero, expect workers like the last one.
	if last := l.lastWorkers[generator]; !known && last != nil {
		return !supportedBy(last), true
	}
	return lacking, known
}
