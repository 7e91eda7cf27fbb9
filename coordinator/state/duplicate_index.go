package state

import (
	"slices"
)

// DuplicateIndex lists the objects that hold the fingerprints of a campaign's kept samples (C28). Each is a run: a
// sorted file, which a new leader searches without loading it. The runs may also have samples that were withdrawn, and
// those that an unfinished pass has kept.
type DuplicateIndex struct {
	Runs []Run `cbor:"1,keyasint,omitempty"`
	// Through is the sequence up to which the runs have every kept sample. If it is below Deduplication.Checked, as after
	// an upgrade, the next pass rebuilds the index.
	Through uint64 `cbor:"2,keyasint,omitempty"`
	// Updates counts the changes.
	Updates uint64 `cbor:"3,keyasint"`
}

// Run is one object of a [DuplicateIndex].
type Run struct {
	Key     string `cbor:"1,keyasint"`
	Samples int    `cbor:"2,keyasint"`
}

// UpdateIndex changes a campaign's [DuplicateIndex]. Repeating it is stale. Result: Configured.
type UpdateIndex struct {
	Campaign string `cbor:"1,keyasint"`
	// Updates is the index's, as the proposer saw it.
	Updates uint64 `cbor:"2,keyasint,omitempty"`
	Removed []Run  `cbor:"3,keyasint,omitempty"`
	Added   *Run   `cbor:"4,keyasint,omitempty"`
	// Through replaces the index's.
	Through uint64 `cbor:"5,keyasint,omitempty"`
}

// Updated returns the index as it is after a command.
func (x DuplicateIndex) Updated(c *UpdateIndex) DuplicateIndex {
	var runs []Run
	for _, run := range x.Runs {
		if !slices.Contains(c.Removed, run) {
			runs = append(runs, run)
		}
	}
	if c.Added != nil {
		runs = append(runs, *c.Added)
	}
	return DuplicateIndex{Runs: runs, Through: c.Through, Updates: x.Updates + 1}
}

// DuplicateIndex returns a campaign's index. The caller must not modify its runs.
func (s *State) DuplicateIndex(campaign string) DuplicateIndex {
	if c := s.campaigns[campaign]; c != nil {
		return c.duplicateIndex
	}
	return DuplicateIndex{}
}

func (s *State) updateIndex(c *UpdateIndex) Event {
	campaign := s.campaigns[c.Campaign]
	switch {
	case campaign == nil || campaign.deleted:
		return *s.CampaignNotFound(c.Campaign)
	case c.Updates != campaign.duplicateIndex.Updates:
		return *refused(Stale, "updates", "the index has changed since")
	case c.Through > campaign.deduplication.Committed:
		return *refused(Invalid, "through", "no sample was committed at sequence %d", c.Through)
	}
	if c.Added != nil {
		if r := s.admitKey("added.key", c.Added.Key); r != nil {
			return *r
		}
	}

	campaign = s.mutableCampaign(c.Campaign)
	s.setDuplicateIndex(campaign, campaign.duplicateIndex.Updated(c))
	return Configured{}
}

// setDuplicateIndex replaces a campaign's index, and moves the references to the new runs (C18).
func (s *State) setDuplicateIndex(c *campaign, index DuplicateIndex) {
	for _, run := range index.Runs {
		s.retainKey(run.Key)
	}
	for _, run := range c.duplicateIndex.Runs {
		s.releaseKey(run.Key)
	}
	c.duplicateIndex = index
}
