package state

import (
	"cmp"
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// maxGates bounds the gates of a campaign: the quality checks that each of its samples must pass.
const maxGates = 64

// changeGates replaces a campaign's gates, their setups (parameters and reference datasets) and their budget: the share
// of good samples that they may reject, which 0 leaves unchanged. The proposer has checked that the gates exist.
func (s *State) changeGates(cmd *ChangeGates) Event {
	c, rejection := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if rejection != nil {
		return *rejection
	}
	if rejection := checkGates(cmd.Gates); rejection != nil {
		return *rejection
	}

	gating := loop.Gating{Setups: cmd.Setups, FalseRejections: cmd.FalseRejections}
	if err := gating.Validate(cmd.Gates); err != nil {
		return *refused(Invalid, "gates", "%v", err)
	}
	if !c.spec.CanTilt(cmd.Gates) { // the campaign samples by the scores of a gate that the list lacks
		return *refused(Invalid, "gates", "campaign %q is tilted by %s", cmd.Campaign, c.spec.TiltBy).
			remedy("keep that gate in the list")
	}

	sameGates := slices.Equal(cmd.Gates, c.spec.Gates) && cmd.Setups.Equal(c.spec.GateSetups)
	sameBudget := cmd.FalseRejections == 0 || cmd.FalseRejections == c.spec.FalseRejections
	if sameGates && sameBudget {
		return GatesChanged{Name: cmd.Campaign, Version: c.version(), Duplicate: true}
	}

	c, rejection = s.amend(c, cmd.Version, Amendment{
		Author:          cmd.Author,
		Reason:          cmd.Reason,
		Gates:           cmd.Gates,
		Gated:           true,
		Setups:          cmd.Setups,
		FalseRejections: cmd.FalseRejections,
	})
	if rejection != nil {
		return *rejection
	}
	return GatesChanged{Name: cmd.Campaign, Version: c.version()}
}

// Gates returns the gates that a campaign's samples must pass, and how often they were changed. The slice is shared and
// must not be modified.
func (s *State) Gates(campaign string) (gates []string, changes int) {
	c := s.campaigns[campaign]
	if c == nil {
		return nil, 0
	}
	return c.spec.Gates, c.gateChanges
}

// FirstGates returns the gates with which a campaign was created. The slice is shared and must not be modified.
func (s *State) FirstGates(campaign string) (gates []string, exists bool) {
	c := s.campaigns[campaign]
	if c == nil {
		return nil, false
	}
	return c.original.Gates, true
}

// Gating returns the current parameters, references, budget and reviewed scores of a campaign's gates, or nil if it has
// none. The caller owns the struct, but not its map and slice.
func (s *State) Gating(campaign string) *loop.Gating {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}

	gating := c.spec.Gating()
	// Reviewers' verdicts on scored samples calibrate the gates' thresholds, even if the gates have no setup.
	if len(c.review.calibration) > 0 {
		gating = cmp.Or(gating, &loop.Gating{})
		gating.Reviewed = c.review.calibration
		gating.Campaign = campaign
		gating.Digests = c.review.digests
	}
	if c.fastFingerprints && slices.Contains(c.spec.Gates, loop.DuplicatesGate) {
		gating = cmp.Or(gating, &loop.Gating{})
		gating.FastFingerprints = true
	}
	if c.rejectsOnlyCopies() {
		gating = cmp.Or(gating, &loop.Gating{})
		gating.RejectsCopies = true
	}
	return gating
}

// rejectsOnlyCopies reports whether the campaign rejects identical samples without the gate duplicates.
func (c *campaign) rejectsOnlyCopies() bool {
	return c.rejectsCopies && !slices.Contains(c.spec.Gates, loop.DuplicatesGate) && !c.spec.AllowsRepeats()
}

// GateSetups returns the setups that a campaign's gates have had, from the first to the current.
func (s *State) GateSetups(campaign string) []loop.GateSetups {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}

	all := []loop.GateSetups{c.original.GateSetups}
	for i := range c.amendments {
		if a := &c.amendments[i]; a.Gated {
			all = append(all, a.Setups)
		}
	}
	return all
}

// AnyAccepted reports whether a sample of a campaign has ever passed its gates.
func (s *State) AnyAccepted(campaign string) bool {
	c := s.campaigns[campaign]
	return c != nil && c.accepted()
}

// AnyJudged reports whether any sample of a campaign has a final result: it passed the gates, or was abandoned after
// its last attempt.
func (s *State) AnyJudged(campaign string) bool {
	c := s.campaigns[campaign]
	hasAbandoned := func(k *component) bool { return k.abandoned.count > 0 }
	return c != nil && (c.accepted() || c.anyComponent(hasAbandoned))
}

func checkGates(gates []string) *Refused {
	if len(gates) > maxGates {
		return refused(Invalid, "gates", "%d gates; at most %d are allowed", len(gates), maxGates)
	}
	for i, name := range gates {
		if !sample.ValidName(name) || slices.Contains(gates[:i], name) {
			return refused(Invalid, element("gates", i), "%q is no name, or is there twice", name)
		}
	}
	return nil
}
