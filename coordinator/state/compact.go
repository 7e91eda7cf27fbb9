package state

import (
	"cmp"
	"slices"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// Compaction merges small parts (files of rows in the lake) into one, and leaves out their void rows. The leader writes
// the new part, and the command then replaces the inputs in the catalogue. catalogue.go defines the terms.

// compact replaces several parts by one (C21). The inputs, and the changes that voided rows in them, are removed from
// the catalogue: a view that has loaded them sees the replacement, and other views never see them.
func (s *State) compact(c *Compact) Event {
	inputs, event, r := s.checkCompact(c)
	if r != nil {
		return *r
	}
	if event.Duplicate {
		return event
	}

	replaced := make(map[uint64]bool, len(inputs))
	for i := range inputs {
		replaced[inputs[i].Reference] = true
		delete(s.void, inputs[i].Reference)
		s.releaseKey(inputs[i].Part.Object.Key)
	}

	s.removeChanges(func(c *loop.Change) bool {
		return replaced[c.Sequence] || (c.Void != nil && replaced[c.Void.Reference])
	})

	first := &inputs[0]
	last := &inputs[len(inputs)-1]
	event.Sequence = s.addChange(loop.Change{Replace: &loop.Replace{
		First: first.First,
		Last:  last.Last,
		Part:  loop.Part{Kind: first.Part.Kind, Space: first.Part.Space, Object: c.Part},
	}})
	return event
}

// checkCompact returns the inputs in their current state, or a duplicate event if they are already replaced. It rejects
// the command if an input has changed since it was read, so that rows voided in the meantime do not reappear.
func (s *State) checkCompact(c *Compact) (inputs []loop.Added, event Compacted, r *Refused) {
	if len(c.Inputs) == 0 {
		return nil, event, refused(Invalid, "inputs", "there is no part")
	}

	var siblings []*loop.Change // all parts of the first input's kind and space
	liveRows := int64(0)
	for i := range c.Inputs {
		input := &c.Inputs[i]
		field := element("inputs", i)
		change, ok := s.findChange(input.Reference)
		if !ok {
			// The input is gone: either this is a retry of a command that was applied, or another change removed it.
			if sequence, ok := s.findReplacement(c); ok {
				return nil, Compacted{Sequence: sequence, Duplicate: true}, nil
			}
			return nil, event, refused(Stale, field, "change %d is not in the catalogue", input.Reference)
		}

		if partOf(change) == nil {
			return nil, event, refused(Invalid, field, "change %d added no part", input.Reference)
		}
		if !s.voidRowsEqual(input.Reference, input.Void) && !fault.Planted("compact what has changed") {
			return nil, event, refused(Stale, field+".void", "other rows of change %d are void by now", input.Reference)
		}

		added := s.describePart(change)
		if i == 0 {
			siblings = s.partsOf(added.Part.Kind, added.Part.Space)
		}
		inputs = append(inputs, added)
		liveRows += added.Part.Object.Rows - int64(len(added.Part.Void))
	}

	// Rewriting a single part must achieve something: drop void rows, or name the packs that replaced purged ones.
	if len(inputs) == 1 && len(inputs[0].Part.Void) == 0 && !c.Forwards {
		return nil, event, refused(Invalid, "inputs", "one part alone, of which no row is void")
	}

	// The inputs must be adjacent among the parts of their kind and space, so that the rows keep their order.
	start := slices.IndexFunc(siblings, func(a *loop.Change) bool { return a.Sequence == inputs[0].Reference })
	samePart := func(a loop.Added, b *loop.Change) bool { return a.Reference == b.Sequence }
	if !slices.EqualFunc(inputs, lists.Head(siblings[start:], len(inputs)), samePart) {
		return nil, event, refused(Invalid, "inputs",
			"they are not parts of one kind and space that stand one after another")
	}
	if liveRows == 0 || (liveRows != c.Part.Rows && !fault.Planted("compact what has changed")) {
		return nil, event, refused(Invalid, "part", "%d rows, but %d count in what it replaces", c.Part.Rows, liveRows)
	}
	return inputs, event, s.admitObject("part", &c.Part)
}

// voidRowsEqual reports whether rows is exactly the set of void rows of a part.
func (s *State) voidRowsEqual(reference uint64, rows Indices) bool {
	void := s.void[reference]
	if void == nil {
		return rows.Count() == 0
	}
	if void.GetCardinality() != rows.Count() {
		return false
	}

	for row := range rows.All() {
		if !void.Contains(uint32(row)) {
			return false
		}
	}
	return true
}

// findReplacement returns the sequence of the change that has already applied c, if any. Such a change follows the
// inputs, and its part has the same digest.
func (s *State) findReplacement(c *Compact) (sequence uint64, ok bool) {
	for chunk := range s.changes.slicesFrom(s.positionAfter(c.Inputs[len(c.Inputs)-1].Reference)) {
		for i := range chunk {
			if r := chunk[i].Replace; r != nil && r.Part.Object.Digest == c.Part.Digest {
				return chunk[i].Sequence, true
			}
		}
	}
	return 0, false
}

// Parts returns the catalogue's parts of a kind and space, in the order in which their rows arrived.
func (s *State) Parts(kind loop.PartKind, space string) (all []loop.Added) {
	for _, c := range s.partsOf(kind, space) {
		all = append(all, s.describePart(c))
	}
	return all
}

// SpacesWithParts returns the sorted names of the spaces that have rows of any kind.
func (s *State) SpacesWithParts() []string {
	spaces := map[string]bool{}
	for chunk := range s.changes.slicesFrom(0) {
		for i := range chunk {
			if part := partOf(&chunk[i]); part != nil {
				spaces[part.Space] = true
			}
		}
	}
	return lists.SortedKeys(spaces)
}

// partsOf returns the changes that added the parts of a kind and space, in the order in which their rows arrived.
func (s *State) partsOf(kind loop.PartKind, space string) (all []*loop.Change) {
	for chunk := range s.changes.slicesFrom(0) {
		for i := range chunk {
			part := partOf(&chunk[i])
			if part != nil && part.Kind == kind && part.Space == space {
				all = append(all, &chunk[i])
			}
		}
	}
	slices.SortFunc(all, func(a, b *loop.Change) int { return cmp.Compare(firstSequence(a), firstSequence(b)) })
	return all
}

// firstSequence returns the sequence at which the earliest rows of a part arrived.
func firstSequence(c *loop.Change) uint64 {
	if c.Replace != nil {
		return c.Replace.First
	}
	return c.Sequence
}

// PartList lists the catalogue's parts of one kind and space.
type PartList struct {
	Kind  loop.PartKind
	Space string
	// Parts are in the order in which their rows arrived.
	Parts []PartSummary
}

// PartSummary summarises a part: the sequence of its change and its number of live rows.
type PartSummary struct {
	Reference uint64
	Rows      int64
	// Voids is the number of changes that voided rows of the part.
	Voids int
	// first is the sequence at which the part's earliest rows arrived.
	first uint64
}

// PartLists returns all parts of the catalogue, grouped by kind and space.
func (s *State) PartLists() (all []PartList) {
	type listKey struct {
		kind  loop.PartKind
		space string
	}
	positions := map[listKey]int{} // in all
	voids := map[uint64]int{}      // by part reference
	for chunk := range s.changes.slicesFrom(0) {
		for i := range chunk {
			change := &chunk[i]
			if change.Void != nil {
				voids[change.Void.Reference]++
			}
			part := partOf(change)
			if part == nil {
				continue
			}

			key := listKey{part.Kind, part.Space}
			position, ok := positions[key]
			if !ok {
				position = len(all)
				positions[key] = position
				all = append(all, PartList{Kind: part.Kind, Space: part.Space})
			}

			all[position].Parts = append(all[position].Parts, PartSummary{
				Reference: change.Sequence,
				Rows:      int64(s.liveRows(change)),
				first:     firstSequence(change),
			})
		}
	}

	// A part's Void changes follow it in the catalogue, so their number is known only now.
	for _, group := range all {
		for i := range group.Parts {
			group.Parts[i].Voids = voids[group.Parts[i].Reference]
		}
		slices.SortFunc(group.Parts, func(a, b PartSummary) int { return cmp.Compare(a.first, b.first) })
	}
	return all
}
