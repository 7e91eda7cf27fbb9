package state

import (
	"hone/internal/lists"
	"hone/loop"
)

// Withdrawal records that a user has withdrawn a generated sample. The sample's row is void (C13), so nothing else
// says which bytes had its name.
type Withdrawal struct {
	Name       loop.Name   `cbor:"1,keyasint"`
	Digest     loop.Digest `cbor:"2,keyasint"`
	Provenance Provenance  `cbor:"3,keyasint,omitzero"`
	Author     string      `cbor:"4,keyasint,omitempty"`
	Reason     string      `cbor:"5,keyasint,omitempty"`
	At         int64       `cbor:"6,keyasint"`
}

// MaxWithdrawals is how many of its latest withdrawals a campaign keeps, besides those by verdicts.
const MaxWithdrawals = 1 << 12

// Withdrawals returns the recorded withdrawals of a campaign's samples: first those by verdicts, and then the others.
func (s *State) Withdrawals(campaign string) (all []Withdrawal) {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}

	// A verdict that overrules an acceptance has withdrawn nothing if a user had withdrawn the sample before.
	direct := lists.Set(lists.Map(c.review.withdrawals, func(w Withdrawal) loop.Name { return w.Name }))
	for i := range c.review.verdicts {
		r := &c.review.verdicts[i]
		if r.Withdrew() && !direct[r.Sample.Name] {
			all = append(all, Withdrawal{
				Name:       r.Sample.Name,
				Digest:     r.Sample.Digest,
				Provenance: r.Sample.Provenance,
				Author:     r.Author,
				Reason:     r.Reason,
				At:         r.At,
			})
		}
	}
	return append(all, c.review.withdrawals...)
}

// recordWithdrawals records the samples that a command has revoked, if it has their digests.
func (s *State) recordWithdrawals(c *Revoke, revoked []RevokedSample) {
	digests := map[RevokedSample]loop.Digest{}
	for i, digest := range c.Digests {
		digests[c.Samples[i]] = digest
	}

	listed := map[string][]loop.WithdrawnSample{}
	for _, sample := range revoked {
		digest, known := digests[sample]
		if !known {
			continue
		}
		listed[sample.Campaign] = append(listed[sample.Campaign],
			loop.WithdrawnSample{Name: sample.Name, Digest: digest, Generator: sample.Provenance.Generator})

		review := &s.mutableCampaign(sample.Campaign).review
		if len(review.withdrawals) >= MaxWithdrawals {
			review.withdrawals = review.withdrawals[1:]
		}
		review.withdrawals = append(review.withdrawals, Withdrawal{
			Name:       sample.Name,
			Digest:     digest,
			Provenance: sample.Provenance,
			Author:     c.Author,
			Reason:     c.Reason,
			At:         s.logTime,
		})
	}

	for _, campaign := range lists.SortedKeys(listed) {
		s.listWithdrawn(&loop.Withdrawn{Campaign: campaign, Author: c.Author, Reason: c.Reason, Samples: listed[campaign]})
	}
}

// listWithdrawn tells the views of withdrawn samples, whose outcomes are then no evidence.
func (s *State) listWithdrawn(w *loop.Withdrawn) {
	if s.version >= ListingWithdrawals {
		w.Space = s.campaigns[w.Campaign].spec.Space
		s.mutableCampaign(w.Campaign).lastRevoke = s.addChange(loop.Change{Withdrawn: w})
	}
}

// LastRevoke returns the sequence at which a committed sample of a campaign was last taken back, or 0.
func (s *State) LastRevoke(campaign string) uint64 {
	if c := s.campaigns[campaign]; c != nil {
		return c.lastRevoke
	}
	return 0
}
