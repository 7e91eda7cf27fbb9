package evidence

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// Counts from cubes equal counts made row by row, for plain rows, weighted rows and lines of many rows, and for any
// number of levels.
func TestCubesEqualTheirTwin(t *testing.T) {
	long.Medium(t)
	columns, tuples := make(map[int]int), 0
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s := &space.Space{Name: "s"}
		for range 1 + rng.IntN(7) {
			f := space.Factor{Kind: space.Categorical, Levels: make([]space.Level, 1+rng.IntN(5))}
			s.Factors = append(s.Factors, f)
		}

		n := 1 + rng.IntN(6000)
		l := &WeightedLines{codes: make([][]space.Code, len(s.Factors)), errors: make([]float64, n)}
		if rng.IntN(2) == 0 {
			l.rows, l.weight = make([]int64, n), make([]float64, n)
		}

		for i := range n {
			rows := 1
			if l.rows != nil {
				rows = rng.IntN(3)
				l.rows[i], l.weight[i] = int64(rows), []float64{.5, 1}[rng.IntN(2)]
			}

			l.errors[i] = float64(rng.IntN(rows + 1))
			for f := range s.Factors {
				code := space.Code(min(rng.IntN(len(s.Factors[f].Levels)), rng.IntN(6)))
				if seed%2 == 0 && rng.IntN(20) == 0 {
					code = space.Unknown
				}
				l.codes[f] = append(l.codes[f], code)
			}
		}

		settings := DefaultSearch()
		settings.Order = 1 + rng.IntN(4)
		tally := CountSlices(s, settings, l, backwards)
		for order := 1; order <= settings.Order; order++ {
			for _, table := range tally.tablesOfOrder(order) {
				for i := range table.keys {
					c := tally.cell(table, i)
					slice := tally.Slice(&c)
					var sums Stratum
					rows := 0.0
					for line := range n {
						if many, w := l.rowsAndWeight(line); lineInSlice(l.codes, slice, line) {
							rows += many
							sums.Add(many*w, l.errors[line]*w, many*w*w)
						}
					}

					if worth, fails := sums.effectiveCounts(1); c.rawRows != rows || !looptest.Near(c.N, worth) || !looptest.Near(c.K, fails) {
						t.Fatalf("%v has %v rows worth %v, of which %v fail, want %v, %v and %v", slice, c.rawRows, c.N, c.K, rows, worth, fails)
					}
				}
			}
		}

		again := CountSlices(s, settings, l, nil)
		again.indexLevels()
		prefixes := []*cellTable{again.root}
		again.markWanted(prefixes)

		wanted := 0
		for _, yes := range again.root.wanted {
			if yes {
				wanted++
			}
		}

		for _, c := range again.planCubes(prefixes, again.batch) {
			read, _ := again.columns(again.batch, &c)
			columns[min(5, len(read))]++
			tuples += len(c.factors) - len(read)
			if wanted -= len(c.tables); len(c.tables) < 2 || c.cells > n/cubeLines || !slices.IsSorted(c.factors) {
				t.Fatalf("a cube of %v has %d cells, of %d lines", c.factors, c.cells, n)
			}
		}

		if wanted < 0 {
			t.Fatalf("%d tables are in several cubes", -wanted)
		}
	}

	for _, n := range []int{1, 2, 3, 4, 5} {
		if columns[n] == 0 || tuples == 0 {
			t.Errorf("cubes by how many columns they read, up to 5 and more: %v; %d factors beyond that", columns, tuples)
		}
	}
}

// Factors of thousands of levels have no room in a cube together, however many cells that would be.
func TestManyLevelsGetNoCube(t *testing.T) {
	lines := &lineBatch{lanes: [][]uint64{make([]uint64, cubeLines*maxCube)}}
	for _, test := range []struct{ factors, levels int }{{1, 6000}, {7, 1460}} {
		c := &SliceCounts{lanesPerCell: 1, levels: make([][]int, test.factors), hasOther: make([]bool, test.factors), root: &cellTable{factor: -1}}
		for f := range c.levels {
			c.levels[f] = make([]int, test.levels)
		}

		prefix := c.root
		for f := 0; f < test.factors-2; f++ {
			prefix.next = make([]*cellTable, test.factors)
			prefix.next[f] = &cellTable{prefix: prefix, factor: f, order: f + 1}
			prefix = prefix.next[f]
		}

		prefix.wanted = make([]bool, test.factors)
		for f := max(0, test.factors-2); f < test.factors; f++ {
			prefix.wanted[f] = true
		}
		if got := c.planCubes([]*cellTable{prefix}, lines); len(got) > 0 {
			t.Errorf("%d factors of %d levels: %+v", test.factors, test.levels, got)
		}
	}
}
