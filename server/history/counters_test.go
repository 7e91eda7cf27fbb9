package history

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// outcome is a row of the version "old" or "new".
type outcome struct {
	version                  string
	example, group, scenario int
	loss                     float64
}

// randomOutcomes returns two versions that share some examples. An example has up to three objects, and every other
// example is in a named group.
func randomOutcomes(random *rand.Rand, examples int) (all []outcome) {
	for _, version := range []string{"old", "new"} {
		for example := range examples {
			group := example
			if example%2 == 0 {
				group = -1 - example/10
			}
			for range random.IntN(4) {
				all = append(all, outcome{version, example, group, example % 7, float64(random.IntN(2))})
			}
		}
	}
	return all
}

// countInShards counts the outcomes as readPairs does.
func countInShards(all []outcome, shards int) (monitoring.Evaluation, monitoring.Comparison) {
	t := &table{measures: []monitoring.Measure{{}}, streamIDs: map[stream]int32{}}
	t.scenarios = newScenarios([]factor{{name: "light"}}, nil)
	for scenario := range 7 {
		t.scenarios.valuesOf = append(t.scenarios.valuesOf, t.scenarios.valueID(0, fmt.Sprint(scenario)))
		t.scenarios.hashes = append(t.scenarios.hashes, uint64(scenario))
	}

	var p versionPair
	p.older.Name = "old"
	p.newer.Name = "new"
	evaluations := newEvaluationCounter(t)
	comparisons := newComparisonCounter(t)
	for shard := range shards {
		t.reset(0)
		for _, o := range lists.Filter(all, func(o outcome) bool { return o.example%shards == shard }) {
			r := row{stream: t.streamID(stream{version: o.version}), scenario: int32(o.scenario)}
			t.identify(&r, uint64(o.example), group{uint64(o.group), o.group != o.example})
			t.rows = append(t.rows, r)
			t.losses = append(t.losses, o.loss)
		}
		rows := t.rowsByVersion()
		evaluations.addUndated(p, rows["old"], rows["new"])
		comparisons.add(p, rows["old"], rows["new"])
	}
	return slices.Collect(evaluations.finish())[0], comparisons.finish()[0]
}

// sumBy counts outcomes by a key.
func sumBy(all []outcome, key func(outcome) int) map[int]monitoring.Count {
	sums := map[int]monitoring.Count{}
	for _, o := range all {
		sums[key(o)] = sums[key(o)].Plus(monitoring.Count{Rows: 1, Loss: o.loss, Squares: o.loss})
	}
	return sums
}

func naiveDesignEffect(all []outcome) float64 {
	total := sumBy(all, func(outcome) int { return 0 })[0]
	var between, sizes float64
	for _, g := range sumBy(all, func(o outcome) int { return o.group }) {
		between += math.Pow(g.Loss-g.Rows*total.Mean(), 2)
		sizes += g.Rows * g.Rows
	}
	return min(between/(total.Loss*(1-total.Mean())), sizes/total.Rows)
}

func naivePair(older, newer []outcome) (p monitoring.Pair) {
	ofExample := func(o outcome) int { return o.example }
	before := sumBy(older, ofExample)
	differences := map[int]float64{}
	for example, after := range sumBy(newer, ofExample) {
		if earlier, isShared := before[example]; isShared {
			p = p.Plus(monitoring.Pair{
				Examples:      1,
				Rows:          max(earlier.Rows, after.Rows),
				Before:        earlier.Loss,
				After:         after.Loss,
				SquaredBefore: earlier.Loss * earlier.Loss,
			})
			first, _ := lists.First(newer, func(o outcome) bool { return o.example == example })
			differences[first.group] += after.Loss - earlier.Loss
		}
	}
	for _, difference := range differences {
		p.Squares += difference * difference
	}
	return p
}

func TestCountsAreThoseOfTheNaiveMethodInAnyNumberOfShards(t *testing.T) {
	all := randomOutcomes(rand.New(rand.NewPCG(1, 2)), 500)
	older := lists.Filter(all, func(o outcome) bool { return o.version == "old" })
	newer := lists.Filter(all, func(o outcome) bool { return o.version == "new" })
	isOld := lists.Set(lists.Map(older, func(o outcome) int { return o.example }))

	for _, shards := range []int{1, 3, 10} {
		evaluation, comparison := countInShards(all, shards)
		if want := naivePair(older, newer); comparison.Pair != want {
			t.Errorf("%d shards: the comparison is %+v, want %+v", shards, comparison.Pair, want)
		}

		for isKnown, got := range map[bool]monitoring.Results{true: evaluation.Known, false: evaluation.Fresh} {
			rows := lists.Filter(newer, func(o outcome) bool { return isOld[o.example] == isKnown })
			if want := naiveDesignEffect(rows); math.Abs(got.DesignEffect-want) > 1e-9 {
				t.Errorf("%d shards: the design effect is %v, want %v", shards, got.DesignEffect, want)
			}

			want := lists.SortedValues(sumBy(rows, func(o outcome) int { return o.scenario }))
			levels := lists.Map(got.Levels, func(l monitoring.LevelCount) monitoring.Count { return l.Count })
			isRight := func(c monitoring.Cell) bool { return c.Count == want[c.Levels[0]] }
			if !slices.Equal(levels, want) || lists.Count(got.Cells, isRight) != len(want) {
				t.Errorf("%d shards: the results are %+v, want %+v", shards, got, want)
			}
		}
	}
}
