package simulation

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// fingerprintOf returns the fingerprint of a sample, or nil. A third of the campaigns have fingerprints. Their first
// two attempts have only 50 distinct contents, so that duplicates occur, and in a third of those campaigns only 3.
// Later attempts are practically unique.
func (w *world) fingerprintOf(campaign string, n loop.Name) []byte {
	seed := w.ledger.campaign(campaign).Seed
	if seed%3 != 0 {
		return nil
	}

	content := loopsample.SampleSeed(97, n) // a hash of the name, under an arbitrary seed
	if n.Attempt < 2 && seed%9 == 0 {
		content %= 3
	} else if n.Attempt < 2 {
		content %= 50
	}
	var f fingerprint.Fingerprint
	binary.BigEndian.PutUint64(f.Digest[:], content)
	return f.Encode()
}

// fingerprints returns the rows of a view that a query selects, in its order.
func (w *world) fingerprints(v *view, q loop.FingerprintQuery) []visibleRow {
	all := v.sorted(func(x *sample) bool { return x.campaign == q.Campaign })
	all = slices.DeleteFunc(all, func(x visibleRow) bool {
		at := w.ledger.committedAt[x.row.sample]
		return x.row.fingerprint == "" || at <= q.After || at > q.Through
	})
	slices.SortStableFunc(all, func(x, y visibleRow) int {
		a := x.row.sample.name
		b := y.row.sample.name
		// The domains are in descending order, which puts evaluation before training (C28).
		return cmp.Or(a.Round-b.Round, int(b.Domain)-int(a.Domain), a.Attempt-b.Attempt)
	})
	return all
}

// deduplicate performs a pass (C28): it compares each unchecked sample with the kept ones, and rejects the duplicates.
func (c *campaignDriver) deduplicate(pass *leader.DedupPass) {
	t := c.t
	t.after(t.w.between(0, maxStepDelay), "reads fingerprints", func() {
		if t.n.view.sequence < pass.Unchecked.AtLeast || !t.n.view.isComplete() {
			c.done(false, errViewBehind)
			return
		}

		fingerprints := func(q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
			return func(yield func(loop.Fingerprinted, error) bool) {
				for _, x := range t.w.fingerprints(t.n.view, q) {
					if !yield(loop.Fingerprinted{Name: x.row.sample.name, Fingerprint: []byte(x.row.fingerprint)}, nil) {
						return
					}
				}
			}
		}

		// State classifies a committed sample as a duplicate delivery, so any other class means that it is gone.
		isGone := func(name loop.Name) bool { return t.n.state.Classify(c.name, name) != state.JudgedDuplicate }
		c.duplicates = leader.NewDeduplicator(pass, &leader.RunIndex{Campaign: c.name, Store: &c.runs, Withdrawn: isGone})
		c.duplicates.BatchSize = 8 // so that a pass has several
		if err := c.duplicates.Check(fingerprints); err != nil {
			violation("C28: %v", err)
		}

		t.w.cover("an index of fingerprints is rebuilt", c.duplicates.Stats().Rebuilt)
		t.w.cover("a partly recorded pass is continued", t.n.state.Deduplication(c.name).Partial != 0)
		c.rejectDuplicates()
	})
}

// rejectDuplicates proposes the pass's remaining commands, with few duplicates each, so that faults fall between them.
func (c *campaignDriver) rejectDuplicates() {
	t := c.t
	command, duplicates := c.duplicates.Next(2)

	// Each duplicate is revoked by its position in a part, and gets a row in a new part of verdicts.
	verdicts := content{text: fmt.Sprint("duplicates ", duplicates)}
	for _, d := range duplicates {
		x, ok := t.n.view.samples[anyAttempt(sample{c.name, d.Name})]
		if !ok || x.row.sample.name != d.Name {
			c.done(false, fmt.Errorf("%s is no longer committed", d.Name.Key()))
			return
		}

		command.Samples = append(command.Samples, state.RevokedSample{
			Campaign:  c.name,
			Name:      d.Name,
			Reference: x.reference,
			Row:       x.position,
		})
		verdicts.rows = append(verdicts.rows, row{sample: x.row.sample})
	}

	propose := func() {
		t.n.propose(state.Command{Deduplicate: &command}, func(event state.Event, err error) {
			applied, ok := event.(state.Deduplicated)
			stillLeads := t.n.term == t
			if ok && err == nil && stillLeads {
				c.duplicates.Recorded(applied)
				if command.More {
					t.after(t.w.between(0, maxStepDelay), "rejects more duplicates", c.rejectDuplicates)
					return
				}
			}
			c.afterProposal(event, err)
		})
	}

	if len(duplicates) == 0 {
		propose()
		return
	}

	t.put("parts", verdicts, int64(len(duplicates)), func(o loop.Object, err error) {
		if err != nil {
			c.done(false, err)
			return
		}
		command.Verdicts = &o
		propose()
	})
}

// checkDeduplication checks a command that is about to show in the ledger's view: each sample that it rejects follows
// an equal one in the fixed order, and was never published.
func (l *ledger) checkDeduplication(c *state.Deduplicate, event state.Deduplicated) {
	l.w.cover("a duplicate is rejected", len(c.Samples) > 0)
	l.w.cover("duplicates halt a campaign", event.Halted)

	kept := l.w.fingerprints(l.view, loop.FingerprintQuery{Campaign: c.Campaign, Through: c.After})
	unchecked := l.w.fingerprints(l.view, loop.FingerprintQuery{
		Campaign: c.Campaign,
		After:    c.After,
		Through:  c.Through,
	})
	ordered := slices.Concat(kept, unchecked)

	for _, x := range c.Samples {
		s := sample{x.Campaign, x.Name}
		index := slices.IndexFunc(ordered, func(y visibleRow) bool { return y.row.sample == s })
		isUnchecked := index >= 0 && l.committedAt[s] > c.After
		isEqual := func(y visibleRow) bool { return y.row.fingerprint == ordered[index].row.fingerprint }
		if !isUnchecked || !slices.ContainsFunc(ordered[:index], isEqual) {
			violation("C28: %s is rejected, but is not an unchecked duplicate of a kept sample", s)
		}
		l.revokeRequested[s] = true
		l.duplicates[s] = true
	}
}

// checkDistinct checks that no row of a new version equals another sample of the campaign that was committed by then.
func (l *ledger) checkDistinct(c *state.Publish, rows []row) {
	for _, x := range l.w.fingerprints(l.view, loop.FingerprintQuery{Campaign: c.Campaign, Through: c.Sequence}) {
		for _, r := range rows {
			if r.sample != x.row.sample && r.fingerprint == x.row.fingerprint && !l.revoked[r.sample] {
				violation("C28: %s@%d is published with %s, which equals %s", c.Name, c.Version, r.sample, x.row.sample)
			}
		}
	}
}
