package leader

import (
	"hone/coordinator/state"
	"hone/loop/space"
)

// WholeBins returns [loop.Budget.WholeBins] for a campaign's next round: whether one of its workers or gate machines
// runs a release that cannot draw shapes (C25). provisional means that the previous leader's workers may still
// reconnect and change the result.
func (l *Leader) WholeBins(s *state.State, campaign *state.Campaign) (wholeBins, provisional bool) {
	spec := campaign.Campaign
	if l.options.Gates.Capacity != nil {
		gates, _ := s.Gates(spec.Name)
		if l.options.Gates.Capacity(gates, spec.Generator).WholeBins {
			return true, false
		}
	}

	connected := false
	for _, sess := range l.sessions {
		if !hasGenerator(&sess.worker, spec.Generator) {
			continue
		}
		if !sess.worker.Shapes {
			return true, false
		}
		connected = true
	}
	if connected {
		return false, false
	}

	// The fleet has scaled to zero, or has not found this leader yet. Expect workers like the last ones.
	if shapes, known := l.lastDrewShapes[spec.Generator]; known {
		return !shapes, false
	}
	previous, ok := s.Round(spec.Name, campaign.Round)
	if !ok || space.Shaped(&previous.Decided.Round) {
		return false, false
	}
	return true, !l.inheritUntil.IsZero()
}
