package state

import (
	"slices"
	"testing"

	"hone/loop"
)

// compact replaces parts, as they are now, by one with the given content.
func compact(s *State, content string, references ...uint64) Command {
	c := &Compact{}
	liveRows := 0
	for _, reference := range references {
		part, _ := s.Part(reference)
		var void []uint64
		for _, row := range part.Void {
			void = append(void, uint64(row))
		}
		c.Inputs = append(c.Inputs, Compacting{Reference: reference, Void: IndicesOf(void...)})
		liveRows += int(part.Object.Rows) - len(part.Void)
	}

	c.Part = object("parts", int(s.Epoch()), content, liveRows)
	return Command{Compact: c}
}

// withTwoParts returns a state with parts of the samples 0 to 1 and 2 to 3, and a part of outcomes between them.
func withTwoParts(t *testing.T) (s *State, first, second uint64) {
	t.Helper()
	s = withOpenRound(t, 6, 3)
	first = mustApply[Committed](t, s, delivered(unit(0, 2))).Samples
	mustPost(t, s, post("k", "b", 3))
	second = mustApply[Committed](t, s, delivered(unit(2, 2))).Samples
	return s, first, second
}

// compaction is the state of withTwoParts after sample 1 was revoked and both parts were compacted.
type compaction struct {
	state                 *State
	command               Command
	first, second, merged uint64 // references
	firstKey              string
}

func afterCompaction(t *testing.T) compaction {
	t.Helper()
	s, first, second := withTwoParts(t)
	firstKey := partAt(t, s, first).Object.Key
	mustApply[Revoked](t, s, revoke(first, 1, sampleName(1, 0)))

	command := compact(s, "merged", first, second)
	wantEqual(t, "event", mustApply[Compacted](t, s, command), Compacted{Sequence: second + 2})
	return compaction{
		state:    s,
		command:  command,
		first:    first,
		second:   second,
		merged:   s.Sequence(),
		firstKey: firstKey,
	}
}

// C21.
func TestACompactionReplacesPartsByOneWithTheirLiveRows(t *testing.T) {
	c := afterCompaction(t)

	for _, s := range andRestored(t, c.state) {
		for _, reference := range []uint64{c.first, c.first + 1, c.second, c.second + 1} {
			part, ok := s.Part(reference)
			wantEqual(t, "an earlier part of samples remains", ok && part.Kind == loop.SampleParts, false)
		}

		merged := partAt(t, s, c.merged)
		wantEqual(t, "rows", merged.Object.Rows, 3)
		wantSlice(t, "void rows", merged.Void, nil)
		wantEqual(t, "space", merged.Space, "lab")
		wantEqual(t, "kind", merged.Kind, loop.SampleParts)

		changes := s.Changes(0, 100)
		last := changes[len(changes)-1]
		wantEqual(t, "sequence of the last change", last.Sequence, c.merged)
		wantEqual(t, "it replaces parts", last.Replace != nil, true)
		wantEqual(t, "first replaced", last.Replace.First, c.first)
		wantEqual(t, "last replaced", last.Replace.Last, c.second)
	}
}

// C21.
func TestCompactedPartsBecomeGarbage(t *testing.T) {
	c := afterCompaction(t)

	for _, s := range andRestored(t, c.state) {
		wantEqual(t, "an input is referenced", s.References(c.firstKey), false)
		wantReferenced(t, s, c.command.Compact.Part.Key)
	}
}

// C21.
func TestAChangeAfterAGapSaysWhenAViewIsCompleteAgain(t *testing.T) {
	c := afterCompaction(t)

	for _, s := range andRestored(t, c.state) {
		changes := s.Changes(0, 100)
		for i, change := range changes {
			want := uint64(0)
			if i > 0 && change.Sequence != changes[i-1].Sequence+1 {
				want = c.merged
			}
			wantEqual(t, "complete from", change.Whole, want)
		}
	}
}

func TestAViewThatReadThePartsBeforeTheirCompactionSeesNoGap(t *testing.T) {
	c := afterCompaction(t)

	for _, s := range andRestored(t, c.state) {
		onlyLast := s.Changes(c.merged-1, 9)
		wantEqual(t, "changes from the compaction on", len(onlyLast), 1)
		wantEqual(t, "complete from", onlyLast[0].Whole, 0)

		afterFirst := s.Changes(c.first, 1)
		wantEqual(t, "changes", len(afterFirst), 1)
		wantEqual(t, "change after the first part", afterFirst[0].Sequence, c.first+1)
		wantEqual(t, "complete from", afterFirst[0].Whole, 0)
	}
}

// C21.
func TestARetriedCompactionIsADuplicateAndAddsNoRows(t *testing.T) {
	c := afterCompaction(t)

	for _, s := range andRestored(t, c.state) {
		got := mustApply[Compacted](t, s, c.command)

		wantEqual(t, "event", got, Compacted{Sequence: c.merged, Duplicate: true})
		wantEqual(t, "visible samples", visibleRows(s, loop.SampleParts), 3)
	}
}

func TestAStaleOrInvalidCompactionIsRejected(t *testing.T) {
	s, first, second := withTwoParts(t)
	third := mustApply[Committed](t, s, delivered(unit(4, 2))).Samples
	outcomes := s.Parts(loop.OutcomeParts, "lab")[0].Reference

	for _, test := range []badEdit[Compact]{
		{"one part without void rows", Invalid, func(c *Compact) {
			c.Inputs = c.Inputs[:1]
			c.Part.Rows = 2
		}},
		{"no inputs", Invalid, func(c *Compact) { c.Inputs = nil }},
		{"a change without a part", Invalid, func(c *Compact) { c.Inputs[0].Reference = 1 }},
		{"an unknown change", Stale, func(c *Compact) { c.Inputs[1].Reference = 99 }},
		{"two kinds of part", Invalid, func(c *Compact) { c.Inputs[1].Reference = outcomes }},
		{"a skipped part", Invalid, func(c *Compact) { c.Inputs[1].Reference = third }},
		{"inputs out of order", Invalid, func(c *Compact) { slices.Reverse(c.Inputs) }},
		{"a part twice", Invalid, func(c *Compact) { c.Inputs[1] = c.Inputs[0] }},
		{"a wrong number of rows", Invalid, func(c *Compact) { c.Part.Rows++ }},
		{"other void rows", Stale, func(c *Compact) {
			c.Inputs[0].Void = IndicesOf(1)
			c.Part.Rows--
		}},
		{"a future epoch", Invalid, func(c *Compact) { c.Part = object("parts", 2, "m", 4) }},
		{"a malformed key", Invalid, func(c *Compact) { c.Part.Key = "parts/1" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := compact(s, "merged", first, second)
			test.edit(c.Compact)

			wantRefused(t, s, test.want, c)
		})
	}
}

// C18.
func TestACompactionOfAClosedEpochIsRejected(t *testing.T) {
	s, first, second := withTwoParts(t)
	c := compact(s, "merged", first, second)

	mustApply[EpochRaised](t, s, closeEpoch(1))

	wantRefused(t, s, EpochClosed, c)
}

// C13, C21: it would bring the revoked row back.
func TestACompactionComputedBeforeARevokeIsStale(t *testing.T) {
	s, first, second := withTwoParts(t)
	early := compact(s, "merged", first, second)
	s = restored(t, s)

	mustApply[Revoked](t, s, revoke(first, 1, sampleName(1, 0)))

	wantRefused(t, s, Stale, early)
	mustApply[Compacted](t, s, compact(s, "without the row", first, second))
}

// C13, C21.
func TestAfterACompactionARevokeMustNameTheNewPart(t *testing.T) {
	s, first, second := withTwoParts(t)

	merged := mustApply[Compacted](t, s, compact(s, "merged", first, second)).Sequence

	for _, s := range andRestored(t, s) {
		wantEqual(t, "visible samples before the revoke", visibleRows(s, loop.SampleParts), 4)
		wantRefused(t, s, Stale, revoke(first, 1, sampleName(1, 0)))
		mustApply[Revoked](t, s, revoke(merged, 1, sampleName(1, 0)))
		wantEqual(t, "visible samples", visibleRows(s, loop.SampleParts), 3)
	}
}
