package losses

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/statistics"
	"hone/tests/long"
)

// world describes an evaluation set. The two models fail independently, which is the hardest case for a paired test.
type world struct {
	kind Kind
	// Each class has that many groups, of 1 to maxFrames examples with equal results.
	classes, groups, maxFrames int
	// The old model fails on 10 %. The new one fails on rate in the first changed classes, and otherwise on 10 %.
	changed int
	rate    float64
}

func (w world) cells(random *rand.Rand) []Cell {
	cells := []Cell{{Kind: w.kind, IsOverall: true}}
	for class := range w.classes {
		rates := [2]float64{.1, .1}
		if class < w.changed {
			rates[1] = w.rate
		}

		var tallies []Tally
		for range w.groups {
			frames := float64(1 + random.IntN(w.maxFrames))
			group := Tally{Groups: 1, Rows: [2]float64{frames, frames}}
			for side, rate := range rates {
				if w.kind == Values {
					group.Cost[side] = frames * rate * random.ExpFloat64()
				} else if random.Float64() < rate {
					group.Cost[side] = frames
				}
			}

			equal := lists.Find(tallies, func(t *Tally) bool { return t.Rows == group.Rows && t.Cost == group.Cost })
			if equal == nil {
				tallies = append(tallies, group)
			} else {
				equal.Groups++
			}
		}
		cells[0].Tallies = append(cells[0].Tallies, tallies...)
		cells = append(cells, Cell{Kind: w.kind, Tallies: tallies})
	}
	return cells
}

// pairedSet returns a set of 400 examples, of which the new model loses and gains some.
func pairedSet(lost, gained int) Cell {
	one := [2]float64{1, 1}
	return Cell{IsOverall: true, Tallies: []Tally{
		{Groups: lost, Rows: one, Cost: [2]float64{0, 1}},
		{Groups: gained, Rows: one, Cost: [2]float64{1, 0}},
		{Groups: 400 - lost - gained, Rows: one},
	}}
}

func TestALossIsBlockedIfItsIntervalExcludesZero(t *testing.T) {
	for lost := range 60 {
		for gained := range 60 {
			set := pairedSet(lost, gained)
			isShown := set.Loss(.05).Lower > 0
			alone := Find([]Cell{set})[0]
			asSecond := Find([]Cell{pairedSet(20, 20), set, pairedSet(1, 1)})[1]
			asFirst := Find([]Cell{set, pairedSet(20, 20), pairedSet(20, 20)})[0]
			if alone != isShown || asSecond != isShown || asFirst != isShown {
				t.Errorf("%d lost and %d gained: blocked %t, %t and %t", lost, gained, alone, asSecond, asFirst)
			}
		}
	}
}

// The figures are in bench/SIMULATIONS.md.
func TestTheGateBlocksAboutOneInTwentyEqualModelsOnAnyNumberOfSets(t *testing.T) {
	long.Large(t)
	const comparisons = 10_000
	ofClasses := world{Failures, 10, 50, 1, 0, 0}
	for i, c := range []struct {
		name string
		sets []world
	}{
		{"one set of 400 without classes", []world{{Failures, 1, 400, 1, 0, 0}}},
		{"one set of 10 classes of 50", []world{ofClasses}},
		{"one set of 10 classes of 500", []world{{Failures, 10, 500, 1, 0, 0}}},
		{"two sets of 10 classes of 50", []world{ofClasses, ofClasses}},
		{"five sets of 10 classes of 50", slices.Repeat([]world{ofClasses}, 5)},
		{"two sets of 10 classes of 500", slices.Repeat([]world{{Failures, 10, 500, 1, 0, 0}}, 2)},
		{"a night: 2 classes of 100, and of 10 random labels", []world{{Failures, 2, 100, 1, 0, 0}, {Failures, 2, 10, 1, 0, 0}}},
		{"a night: 10 classes of 50, and of 20 random labels", []world{ofClasses, {Failures, 10, 20, 1, 0, 0}}},
	} {
		random := rand.New(rand.NewPCG(2, uint64(i)))
		blocked := 0
		for range comparisons {
			var cells []Cell
			for _, set := range c.sets {
				all := set.cells(random)
				cells = append(cells, lists.Head(all, 1+set.classes*min(1, set.classes-1))...) // one class is no slice
			}
			if slices.Contains(Find(cells), true) {
				blocked++
			}
		}
		t.Logf("%s: %.1f %% blocked", c.name, 100*float64(blocked)/comparisons)
		if blocked > 0.06*comparisons {
			t.Errorf("%s: want at most 6 %%", c.name)
		}
	}
}

// The figures are in bench/SIMULATIONS.md.
func TestTheGateBlocksOnlyWorseModels(t *testing.T) {
	long.Medium(t)
	const comparisons = 1000
	for i, c := range []struct {
		name            string
		world           world
		atLeast, atMost int
	}{
		{"equal, 10 classes", world{Failures, 10, 50, 1, 0, 0}, 0, 50},
		{"equal, 100 classes", world{Failures, 100, 50, 1, 0, 0}, 0, 50},
		{"better in 50 of 100 classes", world{Failures, 100, 50, 1, 50, .01}, 0, 50},
		{"equal, 10 classes of 300 groups", world{Failures, 10, 300, 10, 0, 0}, 0, 50},
		{"equal, 100 classes of groups", world{Failures, 100, 50, 10, 0, 0}, 0, 50},
		{"equal counts", world{Counts, 10, 50, 1, 0, 0}, 0, 50},
		{"an equal metric", world{Values, 10, 50, 1, 0, 0}, 0, 50},
		{"one of 10 classes falls to 50 %", world{Failures, 10, 50, 1, 1, .5}, 900, comparisons},
		{"the same in counts", world{Counts, 10, 50, 1, 1, .5}, 900, comparisons},
		{"one of 100 classes falls to 50 %", world{Failures, 100, 50, 1, 1, .5}, 750, comparisons},
		{"100 classes fall to 88 %", world{Failures, 100, 50, 1, 100, .12}, 750, comparisons},
		{"an error triples in one class", world{Values, 10, 50, 1, 1, .3}, 900, comparisons},
	} {
		random := rand.New(rand.NewPCG(1, uint64(i)))
		blocked := 0
		for range comparisons {
			if slices.Contains(Find(c.world.cells(random)), true) {
				blocked++
			}
		}
		t.Logf("%s: %d blocked", c.name, blocked)
		if blocked < c.atLeast || blocked > c.atMost {
			t.Errorf("%s: want %d to %d", c.name, c.atLeast, c.atMost)
		}
	}
}

func TestSmallCountsHaveExactPValues(t *testing.T) {
	for name, c := range map[string]struct{ got, want statistics.Significance }{
		"nine losses and a gain": {statistics.SignFlipTest([]statistics.Change{{Loss: 1, Groups: 9}, {Loss: -1, Groups: 1}}), statistics.Significance{P: 11. / 1024, LowestP: 1. / 1024}},
		// The gains may be none, either 1, both, or the 2.
		"groups": {statistics.SignFlipTest([]statistics.Change{{Loss: 1, Groups: 2}, {Loss: -2, Groups: 1}, {Loss: 5, Groups: 2}}), statistics.Significance{P: 5. / 32, LowestP: 1. / 32}},
		"counts": {fisherTest([2]float64{4, 4}, [2]float64{1, 3}), statistics.Significance{P: 17. / 70, LowestP: 1. / 70}},
	} {
		if math.Abs(c.got.P-c.want.P)+math.Abs(c.got.LowestP-c.want.LowestP) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, c.got, c.want)
		}
	}
}

func TestSlicesThatCannotBeSignificantCostNoPower(t *testing.T) {
	broken := func(examples int) Cell {
		return Cell{Tallies: []Tally{{Groups: examples, Rows: [2]float64{1, 1}, Cost: [2]float64{0, 1}}}}
	}
	cells := append(slices.Repeat([]Cell{broken(2)}, 100), broken(6))
	if first := slices.Index(Find(cells), true); first != 100 {
		t.Errorf("the first worse cell is %d, want the last", first)
	}
}

func TestADetectorThatFindsNothingIsWorseDespiteFewerFailures(t *testing.T) {
	// Each image has one object. The old model finds it, and has two false detections.
	cell := Cell{IsOverall: true, Tallies: []Tally{{Groups: 30, Rows: [2]float64{3, 1}, Cost: [2]float64{2, 1}}}}
	if !Find([]Cell{cell})[0] {
		t.Error("it passes")
	}
}

func TestFramesAreToldFromALostClass(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	scenes := lists.Tabulate(1000, func(int) float64 { return float64(random.IntN(3) - 1) })
	examples := func(loss func(i int) float64) []Example {
		return lists.Map(random.Perm(1000), func(i int) Example { return Example{i, i / 100, loss(i)} })
	}

	if !LookLikeFrames(examples(func(i int) float64 { return scenes[i/10] })) {
		t.Error("ten frames of each scene are not found")
	}
	if LookLikeFrames(examples(func(i int) float64 { return max(scenes[i], float64(2*(i/500)-1)) })) {
		t.Error("independent examples in the order of their classes are taken for frames")
	}
}

func TestALargeLossInAFewGroupsIsUntestable(t *testing.T) {
	lost := func(groups int, rows float64) Tally {
		return Tally{Groups: groups, Rows: [2]float64{rows, rows}, Cost: [2]float64{0, rows}}
	}
	for _, c := range []struct {
		loss  Tally
		equal int
		want  bool
	}{
		{lost(3, 80), 700, true},
		{lost(3, 80), 7000, false}, // a small part of the set
		{lost(5, 1), 25, false},    // a few examples of a small set
		{lost(20, 12), 700, false}, // the test decides
	} {
		slice := Cell{Tallies: []Tally{c.loss}}
		whole := Cell{Tallies: []Tally{c.loss, {Groups: c.equal, Rows: [2]float64{1, 1}}}}
		if got := IsUntestable(&slice, &whole); got != c.want {
			t.Errorf("%+v beside %d equal examples: %t", c.loss, c.equal, got)
		}
	}
}
