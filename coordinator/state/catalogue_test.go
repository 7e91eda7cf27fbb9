package state

import (
	"fmt"
	"math"
	"testing"
)

// withElevenChanges returns a state whose catalogue has a space, a round and nine parts.
func withElevenChanges(t *testing.T) *State {
	t.Helper()
	s := withOpenRound(t, 9, 3)
	for i := range 9 {
		mustApply[Committed](t, s, delivered(unit(i, 1)))
	}
	wantEqual(t, "sequence", s.Sequence(), 11)
	return s
}

// C20.
func TestTheCatalogueCanBeReadInPagesOfAnySize(t *testing.T) {
	s := withElevenChanges(t)

	for _, limit := range []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 100} {
		var got []uint64
		for page := s.Changes(0, limit); len(page) > 0; page = s.Changes(got[len(got)-1], limit) {
			for _, c := range page {
				got = append(got, c.Sequence)
			}
		}

		wantSlice(t, fmt.Sprint("in pages of ", limit), got, []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11})
	}
	wantEqual(t, "changes in one large page", len(s.Changes(0, 100)), 11)
}

func TestThereAreNoChangesAfterTheCurrentSequence(t *testing.T) {
	s := withElevenChanges(t)

	for _, after := range []uint64{11, 12, math.MaxUint64} {
		if got := s.Changes(after, 9); got != nil {
			t.Errorf("after %d: got %v, want nil", after, got)
		}
	}
}

func TestAppendingToAListLeavesItsCopiesUnchanged(t *testing.T) {
	var l list[int]
	var copies []list[int]

	for n := range 3*chunkLength + 5 {
		if n%500 == 0 || n%chunkLength < 2 {
			copies = append(copies, l)
		}
		l.append(n)
	}

	for _, l := range append(copies, l) {
		for _, from := range []int{0, 1, chunkLength - 1, chunkLength, l.len() - 1, l.len()} {
			position := max(from, 0)
			for chunk := range l.slicesFrom(position) {
				for _, value := range chunk {
					wantEqual(t, "value from slicesFrom", value, position)
					wantEqual(t, "value from at", *l.at(position), position)
					position++
				}
			}
			wantEqual(t, "end of the list", position, max(l.len(), from))
		}
	}
}
