package state

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/RoaringBitmap/roaring/v2"

	"hone/loop"
)

// The catalogue is the ordered feed of changes from which each node builds its view, an analytics database (C20). Every
// change has a sequence number. Most changes add a part, a file of rows in the lake, which is known from then on by its
// reference: the sequence of that change. A part is immutable, so a later change voids the rows that no longer count.
// Compaction and deletion remove changes, which leaves gaps in the sequence.

// addChange assigns the next sequence and the current time to a change, appends it to the catalogue and returns the
// sequence (C20).
func (s *State) addChange(c loop.Change) uint64 {
	s.beginWrite()
	c.Sequence = s.sequence + 1
	c.At = s.logTime
	s.appendChange(&c)
	return c.Sequence
}

// appendChange appends a change that already has its sequence, and updates the derived state.
func (s *State) appendChange(c *loop.Change) {
	s.changes.append(*c)
	s.sequence = c.Sequence
	s.updateDerived(c)
}

// updateDerived updates the referenced keys and void rows for a change.
func (s *State) updateDerived(c *loop.Change) {
	switch {
	case c.Assets != nil:
		s.deriveAssets(c.Assets)
	case c.Space != nil && c.Space.Assets != nil:
		s.retainKey(c.Space.Assets.Key)
	case c.Part != nil:
		s.retainKey(c.Part.Object.Key)
		if len(c.Part.Void) > 0 {
			s.void[c.Sequence] = roaring.BitmapOf(c.Part.Void...)
		}
	case c.Void != nil:
		void := s.void[c.Void.Reference]
		if void == nil {
			void = roaring.New()
			s.void[c.Void.Reference] = void
		}
		void.AddMany(c.Void.Rows)
	case c.Round != nil:
		if c.Round.EvidenceKey != "" {
			s.retainKey(c.Round.EvidenceKey)
		}
	case c.Replace != nil:
		s.retainKey(c.Replace.Part.Object.Key)
		s.lastRemoval = c.Sequence
	case c.Deleted != nil:
		s.lastRemoval = c.Sequence
	}
}

// removeChanges removes changes from the catalogue. The same command must add a Replace or a Deleted change: a view
// that has missed the removed changes is complete again once it has applied that change.
func (s *State) removeChanges(remove func(*loop.Change) bool) {
	kept := list[loop.Change]{} // a snapshot may share the old list
	for chunk := range s.changes.slicesFrom(0) {
		for i := range chunk {
			if !remove(&chunk[i]) {
				kept.append(chunk[i])
			}
		}
	}
	s.changes = kept
}

// Sequence returns the sequence of the last change, or 0 if there is none.
func (s *State) Sequence() uint64 { return s.sequence }

// positionAfter returns the list position of the first change after sequence.
func (s *State) positionAfter(sequence uint64) int {
	if s.sequence == uint64(s.changes.len()) { // without gaps, the change with sequence n is at position n-1
		return int(min(sequence, s.sequence))
	}
	return sort.Search(s.changes.len(), func(i int) bool { return s.changes.at(i).Sequence > sequence })
}

// findChange returns the change with the given sequence, if it is still in the catalogue.
func (s *State) findChange(sequence uint64) (*loop.Change, bool) {
	if sequence == 0 {
		return nil, false
	}
	i := s.positionAfter(sequence - 1)
	if i == s.changes.len() || s.changes.at(i).Sequence != sequence {
		return nil, false
	}
	return s.changes.at(i), true
}

// Changes returns up to limit changes after a sequence, in order. The values that they point to are shared and must not
// be modified.
//
// A change that follows a gap has Whole set, to the sequence at which the reader is complete again. Suppose that change
// 6 has compacted the parts 3 and 4, which leaves 1, 2, 5, 6. A reader at 2 gets change 5 with Whole 6: it lacks the
// rows of 3 and 4 until it has applied 6.
func (s *State) Changes(after uint64, limit int) []loop.Change {
	from := s.positionAfter(after)
	limit = min(limit, s.changes.len()-from)
	if limit <= 0 {
		return nil
	}

	changes := make([]loop.Change, 0, limit)
	for chunk := range s.changes.slicesFrom(from) {
		changes = append(changes, chunk[:min(limit-len(changes), len(chunk))]...)
		if len(changes) == limit {
			break
		}
	}

	// Fill in the fields that depend on the current state. A view is rebuilt when Purged changes (C35).
	for i := range changes {
		if changes[i].Sequence != after+1 {
			changes[i].Whole = s.lastRemoval
		}
		after = changes[i].Sequence
		changes[i].Purged = s.retention.lastExternalPurge
	}
	return changes
}

// partOf returns the part that a change adds or that replaces other parts, or nil.
func partOf(c *loop.Change) *loop.Part {
	if c.Replace != nil {
		return &c.Replace.Part
	}
	return c.Part
}

// Part returns the part added by the change with sequence reference, with its current void rows.
func (s *State) Part(reference uint64) (loop.Part, bool) {
	added, ok := s.Added(reference)
	return added.Part, ok
}

// Added is like Part, and also says when the rows arrived.
func (s *State) Added(reference uint64) (loop.Added, bool) {
	change, ok := s.findChange(reference)
	if !ok || partOf(change) == nil {
		return loop.Added{}, false
	}
	return s.describePart(change), true
}

// describePart describes the part that c adds, with its current void rows. First and Last bound the sequences at which
// its rows arrived, which for a compacted part are those of its inputs.
func (s *State) describePart(c *loop.Change) loop.Added {
	a := loop.Added{
		Reference: c.Sequence,
		First:     c.Sequence,
		Last:      c.Sequence,
		At:        c.At,
		Part:      *partOf(c),
	}
	if c.Replace != nil {
		a.First = c.Replace.First
		a.Last = c.Replace.Last
	}

	a.Part.Void = nil
	if void := s.void[c.Sequence]; void != nil {
		a.Part.Void = void.ToArray()
	}
	return a
}

// rowRange is a range of consecutive rows of a part.
type rowRange struct{ first, count uint32 }

// checkCoverage rejects ranges that do not cover every row of a part exactly once. An uncovered row would be visible
// but not counted.
func checkCoverage(field string, ranges []rowRange, rows int64) *Refused {
	slices.SortFunc(ranges, func(a, b rowRange) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.count, b.count))
	})

	// Each range must begin at the row after the previous range.
	next := int64(0)
	for _, r := range ranges {
		if r.count == 0 {
			continue
		}
		if int64(r.first) != next {
			return refused(Invalid, field, "the rows from %d on are not accounted for exactly once",
				min(next, int64(r.first)))
		}
		next += int64(r.count)
	}

	if next != rows {
		return refused(Invalid, field, "%d rows are accounted for, but the part has %d", next, rows)
	}
	return nil
}

// appendRows appends count consecutive row numbers, starting at first.
func appendRows(rows []uint32, first, count uint32) []uint32 {
	for i := range count {
		rows = append(rows, first+i)
	}
	return rows
}

// newPart describes a part for a change. void lists the rows that do not count, in any order.
func newPart(kind loop.PartKind, space string, o loop.Object, void []uint32) *loop.Part {
	slices.Sort(void)
	return &loop.Part{Kind: kind, Space: space, Object: o, Void: void}
}

// list is an append-only chunked list whose elements never move. Copying the struct takes a snapshot, and append never
// copies existing elements (C23).
type list[T any] struct {
	chunks []*[chunkLength]T
	n      int
}

const chunkLength = 1024

func (l *list[T]) len() int { return l.n }

// at returns a read-only pointer to element i.
func (l *list[T]) at(i int) *T { return &l.chunks[i/chunkLength][i%chunkLength] }

func (l *list[T]) append(x T) {
	if l.n%chunkLength == 0 {
		l.chunks = append(l.chunks, new([chunkLength]T))
	}
	l.chunks[l.n/chunkLength][l.n%chunkLength] = x
	l.n++
}

// slicesFrom iterates over the elements from position from on, in slices of at most one chunk.
func (l *list[T]) slicesFrom(from int) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for from < l.n {
			first := from % chunkLength
			end := min(chunkLength, first+l.n-from) // the last chunk may be partly filled
			chunk := l.chunks[from/chunkLength][first:end]
			if !yield(chunk) {
				return
			}
			from += len(chunk)
		}
	}
}
