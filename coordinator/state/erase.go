package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Erasure records which samples of a dataset version are gone, and why (C35).
type Erasure struct {
	// Deletion is the number of the deletion.
	Deletion int    `cbor:"1,keyasint"`
	Reason   string `cbor:"2,keyasint"`
	// Rows are rows of the manifest, counted from 0.
	Rows Indices `cbor:"3,keyasint"`
}

// ErasureOf returns the erasure that removed a row of the manifest, or nil.
func (v *DatasetVersion) ErasureOf(row uint64) *Erasure {
	for i := range v.Erasures {
		if v.Erasures[i].Rows.Contains(row) {
			return &v.Erasures[i]
		}
	}
	return nil
}

// Erased returns the number of the version's samples that are erased. They also count as revoked.
func (v *DatasetVersion) Erased() (n uint64) {
	for i := range v.Erasures {
		n += v.Erasures[i].Rows.Count()
	}
	return n
}

// noteErasure advances a version's LateSequence if its counts may not show an erasure of rows: corrections are not
// counted, and a post may restore the count of an unsealed version. The caller adds the next change.
func (s *State) noteErasure(m ModelName, kind loop.PartKind) {
	v, exists := s.Model(m.Line, m.Version)
	isUncounted := kind == loop.CorrectionParts || (kind == loop.OutcomeParts && !v.Sealed)
	if exists && isUncounted && s.version >= CorrectingResults {
		s.mutableVersion(m.Line, m.Version).LateSequence = s.Sequence() + 1
	}
}

// tarBlock is the alignment of samples in a pack.
const tarBlock = 512

// planErase validates the erasure of samples, and lists in d the dataset versions that lose some.
func (s *State) planErase(c *Delete, d *Deletion) *Refused {
	if c.Published != s.PublishedVersions() {
		return refused(Stale, "published", "a dataset version was published meanwhile")
	}

	for i, x := range c.Erased {
		v, ok := s.Dataset(x.Dataset.Name, x.Dataset.Version)
		overlaps := func(e Erasure) bool { return e.Rows.set.intersectionCount(&x.Rows.set) > 0 }
		if !ok || slices.ContainsFunc(v.Erasures, overlaps) {
			return refused(Stale, "erased", "%s was deleted or erased meanwhile", x.Dataset)
		}

		hasRows := x.Rows.Count() > 0 && x.Rows.set.end() <= v.Samples
		inOrder := i == 0 || compareDatasets(c.Erased[i-1].Dataset, x.Dataset) < 0
		isExplicit := v.Version == x.Dataset.Version // version 0 would have found the latest
		if !isExplicit || !hasRows || !inOrder {
			return refused(Invalid, "erased", "%s is out of order, or has no such rows", x.Dataset)
		}
		d.Datasets = append(d.Datasets, x.Dataset)
	}

	for _, x := range c.Unjudged {
		if err := x.Unit.Validate(); err != nil {
			return invalid(err)
		}
		if x.Open == 0 || s.ClassifyUnit(x.Unit).Fresh != x.Open {
			return refused(Stale, "unjudged", "samples of unit %s were judged meanwhile", x.Unit.ID())
		}
	}

	d.External = true
	return s.checkAddresses(c.Addresses, sample.MaxSampleBytes)
}

// checkAddresses rejects an address that is not that of whole tar entries of at most limit bytes.
func (s *State) checkAddresses(all []loop.Address, limit int64) *Refused {
	for _, a := range all {
		if _, r := s.finalKey("addresses", a.Key); r != nil {
			return r
		}
		// Garbage collection would fail on such an address for ever.
		aligned := a.Offset%tarBlock == 0 && a.Length%tarBlock == 0
		if a.Offset < 0 || a.Length <= 0 || a.Length > limit || !aligned {
			return refused(Invalid, "addresses", "bytes %d+%d of %s are not a sample", a.Offset, a.Length, a.Key)
		}
	}
	return nil
}

// erase records erased samples in their versions, and schedules their packs, or those of assets, for rewriting.
func (s *State) erase(c *Delete, d *Deletion) {
	for _, x := range c.Erased {
		v := s.mutableDataset(x.Dataset)
		v.Erasures = append(slices.Clip(v.Erasures), Erasure{d.Number, c.Reason, x.Rows})
	}

	s.skipAttempts(c.Unjudged)
	s.queueOverwrites(c.Addresses, d)

	// Release the packs of rejected samples that hold an erased one, and remove the reasons that may quote one.
	for _, name := range lists.SortedKeys(s.campaigns) {
		s.dropKept(name, func(key string) bool { return slices.Contains(c.Kept, key) })
		if slices.Contains(c.Quoting, name) {
			s.mutableCampaign(name).eraseReasons()
		}
	}
}

// skipAttempts moves units in flight to their next attempt, so that a late delivery cannot bring an erased sample back.
func (s *State) skipAttempts(inFlight []UnjudgedUnit) {
	for _, x := range inFlight {
		u := x.Unit
		comp := s.mutableComponent(u.Campaign, u.Round, u.Domain, u.Component)
		for i := range u.Count {
			comp.skip(u.Name(i).Index, u.Attempt)
		}
	}

}

// queueOverwrites lists bytes for the next purge to overwrite, under the current key of their pack.
func (s *State) queueOverwrites(addresses []loop.Address, d *Deletion) {
	for _, a := range addresses {
		a.Key = s.Forwarded(a.Key)
		if s.version >= UnfinishedDeletions && !slices.Contains(d.Packs, a.Key) {
			d.Packs = append(d.Packs, a.Key)
		}
		if pending := s.retention.erasing[a.Key]; !slices.Contains(pending, a) {
			s.retention.erasing[a.Key] = append(slices.Clip(pending), a)
		}
	}
}

// erasedReason replaces the reasons of gates in the state of a campaign that has lost verdicts.
const erasedReason = "the reason was erased; the table verdicts has those of the remaining samples"

// eraseReasons removes all reasons that gates gave, because the state does not know which samples they quote. c must
// come from mutableCampaign.
func (c *campaign) eraseReasons() {
	if c.streak.Rejected > 0 {
		c.streak.Reason = erasedReason
	}
	if c.steered.Halt {
		c.steered.Reason = "its gates rejected every sample: " + erasedReason
	}

	// Regroup the abandoned indices, since groups that differed only in their reason now coincide.
	for n := range c.rounds {
		for i := range c.rounds[n].components {
			comp := c.mutableRound(n + 1).mutableComponent(i)
			reasons := comp.reasons
			comp.reasons = nil
			for _, group := range reasons {
				if group.gate != "" {
					group.reason = erasedReason
				}
				comp.abandonedFor(group.gate, group.reason).merge(&group.indices)
			}
		}
	}
}
