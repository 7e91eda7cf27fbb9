package analytics

import (
	"slices"
	"testing"

	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// A fleet is upgraded over two rounds. A later version reaches one worker, and is withdrawn.
func TestEachVersionOfAGeneratorIsOneChange(t *testing.T) {
	long.Medium(t)
	w := newWorld(t)
	s := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "light", Kind: space.Ordinal, Levels: []loop.Level{{Name: "low", Target: 1}}},
	}}
	w.addSpace(s)

	var rows []loop.SampleRow
	for i, versions := range []string{"1", "12", "12", "2", "23", "2"} {
		all := []space.Marginal{{1 << 32}}
		round := loop.Round{Campaign: "c", Number: i + 1, SpaceVersion: 1, PolicyVersion: 1, Base: all, Target: all}
		round.Components = []space.Component{{Domain: loopsample.Train, Over: space.OverBase, Share: 1 << 32, Quota: 2}}
		w.add(loop.Change{Round: &loop.DecidedRound{Space: s.Name, Policy: "p", Round: round}})
		for index, version := range versions {
			row := sample("c", loop.Name{Round: i + 1, Index: uint64(index)}, 0)
			row.Generator = "draw@" + string(version)
			rows = append(rows, row)
		}
	}
	w.addPart(loop.SampleParts, s.Name, w.samples(s, rows...))

	got := asked(t, w.run(t.TempDir()).latest(w), "SELECT round, kind, before, after FROM changes ORDER BY round")
	want := []string{"2|generator|draw@1|draw@2", "5|generator|draw@2|draw@3", "6|generator|draw@3|draw@2"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
