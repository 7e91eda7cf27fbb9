package fingerprint

import (
	"bytes"
	"cmp"
	"slices"

	"hone/loop/sample"
)

// Batch decides which of some new entries are duplicates: of an entry in a run, or of an earlier entry of the batch
// that is kept. Call Search for every run, and then Decide. It is not safe for concurrent use.
//
// The batch sorts its entries like a run, so a search reads each table of the run once, in order. A small batch reads
// only the pages that it needs.
type Batch struct {
	entries []Entry
	// withdrawn reports whether a sample in a run no longer counts. It is called only for matches.
	withdrawn func(sample.Name) bool

	slots [tableKinds][]slot
	// maxDistance is the largest Distance of the entries, or 0 for the tables of digests.
	maxDistance [tableKinds]int
	table       table
	reach       reach

	// best has the best match so far, by position. isStored marks the entries that a run already has, and isTruncated
	// those for which a search left out part of a bucket.
	best                  map[int]Duplicate
	isStored, isTruncated []bool
}

// Duplicate names a sample, and the kept one that it matches.
type Duplicate struct {
	Name, Kept sample.Name
	// Exact is set if the digests are equal. Otherwise Distance is the number of bits in which the hashes differ.
	Exact    bool
	Distance int

	keptDigest Digest
}

// compare orders the matches of one sample from the best to the worst. It does not depend on which run has them.
func (d *Duplicate) compare(o *Duplicate) int {
	rank := func(d *Duplicate) int {
		if d.Exact {
			return -1
		}
		return d.Distance
	}
	return cmp.Or(rank(d)-rank(o), bytes.Compare(d.keptDigest[:], o.keptDigest[:]))
}

// NewBatch returns a batch of up to MaxRun entries, in the order in which they are checked. It owns the slice. stored
// is the number of entries in all runs.
func NewBatch(entries []Entry, stored int, withdrawn func(sample.Name) bool) *Batch {
	b := &Batch{
		entries:     entries,
		withdrawn:   withdrawn,
		reach:       reachAmong(stored),
		best:        map[int]Duplicate{},
		isStored:    make([]bool, len(entries)),
		isTruncated: make([]bool, len(entries)),
	}
	for i := range entries {
		for block := range blocks {
			b.maxDistance[block] = max(b.maxDistance[block], int(entries[i].Distance))
		}
	}

	for kind := range tableKinds {
		b.slots[kind] = kind.sortedSlots(entries)
	}
	b.slots[contentTable] = slices.DeleteFunc(b.slots[contentTable], func(s slot) bool {
		return entries[s.position()].Content == 0
	})
	return b
}

// Search compares the batch with a run.
func (b *Batch) Search(run *Run) error {
	for kind := range tableKinds {
		queries := b.slots[kind]
		if err := b.table.open(kind, &run.tables[kind], len(queries)); err != nil {
			return err
		}

		for p := range b.table.probes(queries, b.maxDistance[kind]) {
			found, isWhole := b.table.candidates(p, b.maxDistance[kind], b.reach)
			if !isWhole && kind.isNear() {
				b.isTruncated[p.query.position()] = true
			}

			for _, position := range found {
				kept, err := run.entry(position)
				if err != nil {
					return err
				}
				b.compare(p.query.position(), &kept)
			}
		}

		if b.table.err != nil {
			return b.table.err
		}
	}
	return nil
}

// compare notes whether the entry at a position matches a kept one, or is that one.
func (b *Batch) compare(position int, kept *Entry) {
	e := &b.entries[position]
	exact := e.Digest == kept.Digest || (e.Content != 0 && e.Content == kept.Content)
	if !exact && !e.Matches(&kept.Fingerprint) {
		return
	}
	if e.Name == kept.Name {
		b.isStored[position] = b.isStored[position] || exact
		return
	}

	match := Duplicate{Name: e.Name, Kept: kept.Name, Exact: exact, keptDigest: kept.Digest}
	if !exact {
		match.Distance = e.Hash.Distance(&kept.Hash)
	}
	best, hasMatch := b.best[position]
	isBetter := !hasMatch || match.compare(&best) < 0
	if isBetter && !b.withdrawn(kept.Name) {
		b.best[position] = match
	}
}

// Decide reports the duplicates in order, and returns the kept entries that no run has yet. An entry that a run has is
// always kept: an interrupted check has stored it. truncated counts the kept entries for which a match may be missed.
func (b *Batch) Decide(report func(Duplicate)) (fresh []Entry, truncated int) {
	// Whether an entry is kept depends on the verdicts before it, so the few that may match each other go through an
	// index in order. Their IDs there are positions in fresh.
	mayMatch := b.mayMatchEachOther()
	var index Index
	byContent := map[uint64]uint64{}

	fresh = b.entries[:0]
	for position := range b.entries {
		e := b.entries[position]
		if b.isStored[position] {
			continue
		}
		if match, ok := b.best[position]; ok {
			report(match)
			continue
		}

		var match Match
		if mayMatch[position] {
			match = index.Search(&e.Fingerprint)
			if id, ok := byContent[e.Content]; ok && e.Content != 0 {
				match = Match{Found: true, ID: id, Exact: true}
			}
		}
		if match.Found {
			report(Duplicate{Name: e.Name, Kept: fresh[match.ID].Name, Exact: match.Exact, Distance: match.Distance})
			continue
		}

		if match.Truncated || b.isTruncated[position] {
			truncated++
		}
		if mayMatch[position] {
			index.Add(&e.Fingerprint, uint64(len(fresh)))
			byContent[e.Content] = uint64(len(fresh))
		}
		fresh = append(fresh, e)
	}
	return fresh, truncated
}

// mayMatchEachOther searches the batch in itself, and marks the entries that have a candidate, or may have one in a
// large bucket. Being a candidate is symmetric, so both entries of every match are marked.
func (b *Batch) mayMatchEachOther() []bool {
	marked := make([]bool, len(b.entries))
	for kind := range tableKinds {
		b.table.use(kind, b.slots[kind])
		for p := range b.table.probes(b.slots[kind], b.maxDistance[kind]) {
			position := p.query.position()
			if marked[position] {
				continue
			}

			found, isWhole := b.table.candidates(p, b.maxDistance[kind], reachAmong(0))
			marked[position] = !isWhole || slices.ContainsFunc(found, func(other int) bool { return other != position })
		}
	}
	return marked
}
