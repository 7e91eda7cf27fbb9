package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop"
)

// A campaign can reject samples that duplicate earlier ones (C28). The check runs after the commit: the leader compares
// the fingerprints of the samples that were committed since its last pass, and proposes the result. A duplicate is
// then rejected as if by a gate, and its index is generated again. Progress is measured in catalogue sequences.

// Deduplicate records the result of a pass over a campaign's unchecked samples (C28): it rejects the duplicates, and
// marks the others as checked. A long result is split over several commands. Repeating a command is stale. Result:
// Deduplicated.
type Deduplicate struct {
	Campaign string `cbor:"1,keyasint"`
	// The pass covers the samples committed at sequences in (After, Through].
	After   uint64 `cbor:"2,keyasint"`
	Through uint64 `cbor:"3,keyasint"`
	// LastRevoke is the campaign's, as the proposer saw it. A revoke since may have removed a kept sample.
	LastRevoke uint64 `cbor:"4,keyasint"`
	// Samples are the duplicates. Verdicts has one row for each, and is nil if there are none.
	Samples  []RevokedSample `cbor:"5,keyasint,omitempty"`
	Verdicts *loop.Object    `cbor:"6,keyasint,omitempty"`
	// More is set if the pass has further duplicates.
	More bool `cbor:"7,keyasint,omitempty"`
	// Halt, if set, is the reason to pause the campaign. Its duplicates then cost no attempt (C4).
	Halt string `cbor:"8,keyasint,omitempty"`
}

// Deduplicated is the result of Deduplicate.
type Deduplicated struct {
	// LastRevoke is the campaign's, after the command.
	LastRevoke uint64
	// Halted is set if the command paused the campaign.
	Halted bool
}

func (Deduplicated) event() {}

// Deduplication says which of a campaign's samples have been checked for duplicates. All values are sequences.
type Deduplication struct {
	// Committed is the last commit of a sample with a fingerprint. Samples committed up to Checked have passed.
	Committed uint64 `cbor:"1,keyasint"`
	Checked   uint64 `cbor:"2,keyasint"`
	// Partial is the end of a pass whose result is only partly recorded, or 0. A new leader finishes that pass first,
	// so that a failover does not change the result.
	Partial uint64 `cbor:"3,keyasint,omitempty"`
}

// Due reports whether some committed samples are unchecked.
func (d Deduplication) Due() bool { return d.Committed > d.Checked }

// Deduplication returns a campaign's progress in checking for duplicates.
func (s *State) Deduplication(campaign string) Deduplication {
	if c := s.campaigns[campaign]; c != nil {
		return c.deduplication
	}
	return Deduplication{}
}

// duplicateReason is recorded for abandoned indices. It names no sample, so that they are counted together; their
// verdicts do.
const duplicateReason = "a duplicate of another sample"

// deduplicate rejects the duplicates that a pass has found, and records how far the pass has come.
func (s *State) deduplicate(pass *Deduplicate) Event {
	rows, r := s.checkDeduplicate(pass)
	if r != nil {
		return *r
	}

	c := s.mutableCampaign(pass.Campaign)
	var event Deduplicated
	if pass.Halt != "" && c.steered.To != Closed && !c.steered.Halt {
		s.halt(c, pass.Halt)
		event.Halted = true
	}

	reason := duplicateReason
	if c.rejectsOnlyCopies() {
		reason += "; " + loop.MayRepeatRemedy
	}

	// Take back the commit of each duplicate, and reject it.
	for _, sample := range pass.Samples {
		name := sample.Name
		comp := s.mutableComponent(pass.Campaign, name.Round, name.Domain, name.Component)
		comp.uncommit(name.Index)

		switch {
		case c.steered.To == Closed: // nothing is generated again (C13)
			comp.rejectLast(name.Index, name.Attempt, loop.DuplicatesGate, reason)
		case c.steered.Halt: // no attempt so far counts towards the limit (C4)
			comp.rejectRefunding(name.Index, name.Attempt, name.Attempt+1) // attempts are numbered from 0
		default:
			comp.reject(name.Index, name.Attempt, c.spec.MaxAttempts, loop.DuplicatesGate, reason)
		}
	}

	// Void the duplicates' rows, with one change per part, and add their verdicts.
	for _, reference := range lists.SortedKeys(rows) {
		c.lastRevoke = s.addChange(loop.Change{Void: &loop.Void{
			Reference: reference,
			Rows:      lists.SortedKeys(rows[reference]),
		}})
	}

	if pass.Verdicts != nil {
		s.addChange(loop.Change{Part: newPart(loop.VerdictParts, c.spec.Space, *pass.Verdicts, nil)})
	}

	if pass.More {
		c.deduplication.Partial = pass.Through
	} else {
		c.deduplication.Checked = pass.Through
		c.deduplication.Partial = 0
	}
	event.LastRevoke = c.lastRevoke
	return event
}

// checkDeduplicate rejects a pass that does not continue from the recorded progress, or whose samples cannot all be
// revoked. It returns the set of the duplicates' row numbers in each part, by the part's reference.
func (s *State) checkDeduplicate(pass *Deduplicate) (map[uint64]map[uint32]bool, *Refused) {
	c := s.campaigns[pass.Campaign]
	if c == nil {
		return nil, notFound("campaign", pass.Campaign)
	}

	switch current := c.deduplication; {
	case pass.After != current.Checked || (current.Partial != 0 && pass.Through != current.Partial):
		return nil, refused(Stale, "after", "another pass has been recorded since")
	case pass.LastRevoke != c.lastRevoke:
		return nil, refused(Stale, "last_revoke", "samples of campaign %q have been revoked since", pass.Campaign)
	case pass.Through <= pass.After || pass.Through > current.Committed:
		return nil, refused(Invalid, "through", "%d is outside the unchecked sequences, %d to %d",
			pass.Through, current.Checked+1, current.Committed)
	}

	if r := checkAuthorAndReason("", pass.Halt); r != nil {
		return nil, r
	}
	i := slices.IndexFunc(pass.Samples, func(x RevokedSample) bool { return x.Campaign != pass.Campaign })
	if i >= 0 {
		return nil, refused(Invalid, element("samples", i), "it is of another campaign")
	}

	revocable, rows, r := s.checkRevoke(&Revoke{Samples: pass.Samples})
	if r != nil {
		return nil, r
	}
	if len(revocable) != len(pass.Samples) {
		return nil, refused(Stale, "samples", "a sample is not committed, or is listed twice")
	}
	return rows, s.checkPart("verdicts", pass.Verdicts, []rowRange{{0, uint32(len(pass.Samples))}})
}

// checkDeduplicated rejects a version of a campaign's own datasets while the campaign has unchecked samples (C28). A
// subset or mixture selects only from published versions.
func (s *State) checkDeduplicated(p *Publish) *Refused {
	own := p.Name == p.Campaign || p.Name == loop.EvaluationSet(p.Campaign) || p.Revises != 0
	if own && !p.Checked && s.Deduplication(p.Campaign).Due() {
		return refused(Stale, "selection", "campaign %q has samples that are not yet checked for duplicates",
			p.Campaign)
	}
	return nil
}
