package state

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// drawNames draws sorted names whose indices cross the words and leaves of a set.
func drawNames(t *rapid.T, label string) (names []loop.Name) {
	for round := range 2 {
		for component := range 2 {
			for _, start := range []uint64{0, 60, leafBits - 4, 3 * leafBits} {
				for i := range Offsets([]byte{rapid.SampledFrom([]byte{0, 255, 0b11011101, 0b00110010}).Draw(t, label)}).All() {
					names = append(names, loop.Name{Round: round + 1, Component: component, Index: start + uint64(i)})
				}
			}
		}
	}
	return names
}

// C26: the copies and the fresh samples of a difference make up the new selection, no withdrawn row is copied, and no
// other row of the base is read again.
func TestDifferenceRebuildsTheSelection(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		old, next := drawNames(t, "base"), drawNames(t, "next")
		withdrawn := slices.DeleteFunc(drawNames(t, "withdrawn"), func(n loop.Name) bool { return !slices.Contains(old, n) })
		v := DatasetVersion{Selection: withSelected(nil, old), Advisory: withSelected(nil, withdrawn)}
		copies, fresh := v.Difference(withSelected(nil, next))
		copied := map[int]int{}
		for _, run := range copies {
			for i := range run.Count {
				copied[int(run.Row+i)] = int(run.From + i)
			}
		}
		for row, name := range next {
			from, isCopy := copied[row]
			if reusable := slices.Contains(old, name) && !slices.Contains(withdrawn, name); isCopy != reusable || isCopy == selectionContains(fresh, name) || isCopy && old[from] != name {
				t.Fatalf("%s in row %d: copies %v", name.Key(), row, copies)
			}
		}
		if len(copied)+int(Count(fresh)) != len(next) {
			t.Fatalf("%d copied and %d fresh rows for %d", len(copied), Count(fresh), len(next))
		}

		own, inMixture := map[uint64]loop.Name{}, map[uint64]loop.Name{}
		for _, name := range withdrawn {
			row := uint64(slices.Index(old, name))
			own[row], inMixture[uint64(len(next))+row] = name, loop.Name{Round: 2, Index: row}
		}
		mixture := DatasetVersion{Sources: []Mixed{{Source: Source{Selection: withSelected(nil, next)}}, {Source{Selection: v.Selection}, v.Advisory}}}
		if got, mixed := maps.Collect(v.RevokedRows()), maps.Collect(mixture.RevokedRows()); !maps.Equal(got, own) || !maps.Equal(mixed, inMixture) {
			t.Fatalf("the withdrawn rows are %v, and %v in a mixture; want %v and %v", got, mixed, own, inMixture)
		}
	})
}
