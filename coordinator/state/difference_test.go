package state

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// drawNames draws sorted names whose indices cross the boundaries of a set's words and leaves.
func drawNames(t *rapid.T, label string) (names []loop.Name) {
	for round := 1; round <= 2; round++ {
		for component := range 2 {
			for _, start := range []uint64{0, 60, leafBits - 4, 3 * leafBits} {
				pattern := drawOne[byte](t, label, 0, 255, 0b11011101, 0b00110010)
				for offset := range Offsets([]byte{pattern}).All() {
					names = append(names, loop.Name{Round: round, Component: component, Index: start + uint64(offset)})
				}
			}
		}
	}
	return names
}

// drawSubset draws sorted names that are all among the given ones.
func drawSubset(t *rapid.T, label string, of []loop.Name) []loop.Name {
	return slices.DeleteFunc(drawNames(t, label), func(name loop.Name) bool { return !slices.Contains(of, name) })
}

func selectionOf(names []loop.Name) []Selected { return withSelected(nil, names) }

// C26: a row is copied from the base unless it is new or withdrawn, and only the other rows are read again.
func TestTheCopiedAndFreshRowsOfADifferenceMakeUpTheNewSelection(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		base := drawNames(t, "base")
		next := drawNames(t, "next")
		withdrawn := drawSubset(t, "withdrawn", base)
		v := DatasetVersion{Selection: selectionOf(base), Advisory: selectionOf(withdrawn)}

		copies, fresh := v.Difference(selectionOf(next))

		sourceRows := map[int]int{}
		for _, run := range copies {
			for i := range run.Count {
				sourceRows[int(run.Row+i)] = int(run.From + i)
			}
		}
		for row, name := range next {
			reusable := slices.Contains(base, name) && !slices.Contains(withdrawn, name)
			source, copied := sourceRows[row]
			wantEqual(t, "a row is copied", copied, reusable)
			wantEqual(t, "a row is fresh", selectionContains(fresh, name), !reusable)
			if copied {
				wantEqual(t, "source of a copy", base[source], name)
			}
		}
		wantEqual(t, "copied and fresh rows", len(sourceRows)+int(Count(fresh)), len(next))
	})
}

func TestRevokedRowsAreThePositionsOfTheWithdrawnSamples(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		samples := drawNames(t, "samples")
		firstSource := drawNames(t, "first source")
		withdrawn := drawSubset(t, "withdrawn", samples)
		v := DatasetVersion{Selection: selectionOf(samples), Advisory: selectionOf(withdrawn)}
		mix := DatasetVersion{Sources: []Mixed{
			{Source: Source{Selection: selectionOf(firstSource)}},
			{Source: Source{Selection: v.Selection}, Advisory: v.Advisory},
		}}

		want := map[uint64]loop.Name{}
		wantInMix := map[uint64]loop.Name{}
		for _, name := range withdrawn {
			row := uint64(slices.Index(samples, name))
			want[row] = name
			wantInMix[uint64(len(firstSource))+row] = loop.Name{Round: 2, Index: row}
		}

		wantMap(t, "revoked rows", maps.Collect(v.RevokedRows()), want)
		wantMap(t, "revoked rows of a mixed version", maps.Collect(mix.RevokedRows()), wantInMix)
	})
}

// publishRounds commits the rounds first to last, of two samples each. After each, it publishes the latest window
// rounds, and checks that the command lists only the new one.
func publishRounds(t *testing.T, s *State, first, last, window int) {
	t.Helper()
	s.version = SharedSelections
	accept := func(c Command) { wantNoRefusals(t, []Event{applyDirectly(s, c)}) }

	for round := first; round <= last; round++ {
		open := openRound(testRound("c", round, 2), []uint64{2}, []uint64{2})
		open.OpenRound.Sequence = s.Sequence()
		if round == 1 {
			open.OpenRound.Cuts = nil
		}
		accept(open)
		accept(delivered(unitOf(round, 0, 0, 0, 2)))

		c := publish(s, "c", round)
		c.Publish.Selection = s.Select("c", sample.Train, round-window+1, round)
		c.Publish.Manifest.Rows = int64(Count(c.Publish.Selection))
		s.Snapshot().ShareSelection(c.Publish)
		wantEqual(t, "components in the command", len(c.Publish.Selection), 1)
		accept(c)
	}
}

func TestLateRoundsAddNoMoreToASnapshotThanEarlyOnes(t *testing.T) {
	s := prepared(t, 600, 300, 3)

	var sizes []int
	for first := 1; first < 300; first += 100 {
		publishRounds(t, s, first, first+99, 300)
		sizes = append(sizes, len(snapshotOf(t, s)))
	}

	early := sizes[1] - sizes[0]
	late := sizes[2] - sizes[1]
	if late > early*11/10 {
		t.Errorf("rounds 201 to 300 add %d bytes, want at most 10%% more than the %d of rounds 101 to 200", late, early)
	}
}

func TestVersionsShareTheMemoryOfTheirSelectionsEvenAfterARestore(t *testing.T) {
	s := prepared(t, 200, 100, 3)

	publishRounds(t, s, 1, 100, 100)

	for _, s := range andRestored(t, s) {
		arrays := map[*Selected]bool{}
		for _, v := range s.DatasetVersions("c") {
			arrays[&v.Selection[0]] = true
		}
		if len(arrays) > 10 {
			t.Errorf("got %d arrays for 100 versions, want at most 10", len(arrays))
		}
	}
}

func TestVersionsOfASlidingWindowKeepTheirOwnRounds(t *testing.T) {
	const window = 3
	s := prepared(t, 40, 20, 3)
	roundNumber := func(selected Selected) int { return selected.Round }

	publishRounds(t, s, 1, 20, window)

	for _, v := range restored(t, s).DatasetVersions("c") {
		want := s.Select("c", sample.Train, v.Version-window+1, v.Version)
		wantSlice(t, "selected rounds", lists.Map(v.Selection, roundNumber), lists.Map(want, roundNumber))
	}
}

// A snapshot may still read a deleted version, whose array its successor would otherwise overwrite.
func TestAppendingToASelectionLeavesALongerOneUnchanged(t *testing.T) {
	first := append(make([]Selected, 0, 4), Selected{Round: 1})
	deleted := appendSelection(first, []Selected{{Round: 2}})

	appendSelection(first, []Selected{{Round: 3}})

	wantEqual(t, "last round of the deleted version", deleted[1].Round, 2)
}

func TestSharingASelectionThatDoesNotExistIsStale(t *testing.T) {
	s := prepared(t, 4, 2, 3)
	publishRounds(t, s, 1, 1, 2)
	sharing := func(shared Shared) Command {
		c := publish(s, "c", 2)
		c.Publish.Shared = &shared
		return c
	}

	wantAllRefused(t, s, []badCommand{
		{"an unknown version", Stale, sharing(Shared{Version: 7, Count: 1})},
		{"beyond its end", Stale, sharing(Shared{Version: 1, Count: 2})},
		{"before its start", Stale, sharing(Shared{Version: 1, From: -1, Count: 1})},
	})
}
