package evidence

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/space"
	"hone/tests/long"
)

// How rows fall into groups is the same whether cubes count it or each line is looked at: where all rows of a group
// show the same, as when several versions of a model answer the same questions, and where they do not. Cubes
// also take slices away exactly.
func TestGroupsInCubesEqualTheirTwin(t *testing.T) {
	long.Medium(t)
	same, several, unsure, removed := 0, 0, 0, 0
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s := &space.Space{Name: "s"}
		for range 3 + rng.IntN(4) {
			s.Factors = append(s.Factors, space.Factor{Kind: space.Categorical, Levels: make([]space.Level, 2+rng.IntN(3))})
		}

		n, size, scenes := 2000+rng.IntN(2000), 2+rng.IntN(40), 1+int(seed%4)
		l := &WeightedLines{codes: make([][]space.Code, len(s.Factors)), errors: make([]float64, n), rows: make([]int64, n),
			group: make([]uint32, n), stratum: make([]uint16, n), discount: []float64{1, .5, 0}}
		shown := make(map[[3]int]space.Code)
		for i := range n {
			l.rows[i], l.stratum[i] = int64(1+rng.IntN(8)/7), uint16(i*3/n)
			l.errors[i] = float64(rng.IntN(int(l.rows[i]) + 1))
			if rng.IntN(9) > 0 {
				l.group[i] = uint32(1 + rng.IntN(n/size))
			}

			scene := rng.IntN(scenes)
			for f := range s.Factors {
				of := [3]int{int(l.group[i]), scene, f}
				code, ok := shown[of]
				if !ok || l.group[i] == 0 {
					if code = space.Code(rng.IntN(len(s.Factors[f].Levels))); rng.IntN(30) == 0 {
						code = space.Unknown
					}
					shown[of] = code
				}
				l.codes[f] = append(l.codes[f], code)
			}
		}

		settings := DefaultSearch()
		settings.Order = 3
		tally, twin := CountSlices(s, settings, l, nil), CountSlices(s, settings, l, nil)
		twin.tables = [][]*cellTable{} // so that it makes no group terms, and looks at each line

		for order := 1; order <= settings.Order; order++ {
			got, want := tally.tablesOfOrder(order), twin.tablesOfOrder(order)
			if len(got) != len(want) {
				t.Fatalf("%d: %d tables of %d factors, want %d", seed, len(got), order, len(want))
			}

			for i, o := range got {
				if w := want[i]; !slices.Equal(o.keys, w.keys) || !slices.Equal(o.sums, w.sums) || !slices.Equal(o.groupSize, w.groupSize) {
					t.Fatalf("%d: table %d of %d factors has\n%v %v %v, want\n%v %v %v", seed, i, order, o.keys, o.sums, o.groupSize, w.keys, w.sums, w.groupSize)
				}
				for at, mates := range o.groupSize {
					if c := tally.cell(o, at); tally.mixedGroups && float64(mates)*minSliceGroups > c.rawRows {
						unsure++
					}
				}
			}
		}

		slice := space.Slice{{Factor: 0}}
		if n := len(tally.batch.linesInSlice(slice, nil)); n >= minCubeRemovalLines*len(s.Factors) {
			removed++
		}

		tally.Remove(slice)
		for _, o := range slices.Concat(tally.tables...) {
			for i := range o.keys {
				c := tally.cell(o, i)
				if want := tally.CountSlice(tally.Slice(&c)); c.rawRows != want.rawRows || c.N != want.N || c.K != want.K {
					t.Fatalf("%d: %v has %v rows, worth %v, of which %v fail once another slice was taken away, want %v, %v and %v",
						seed, tally.Slice(&c), c.rawRows, c.N, c.K, want.rawRows, want.N, want.K)
				}
			}
		}

		if tally.groupTerms == nil {
			t.Fatalf("%d: the cubes have no scenes", seed)
		}

		if tally.mixedGroups {
			several++
		} else {
			same++
		}
	}

	if same == 0 || several == 0 || unsure == 0 || removed == 0 {
		t.Errorf("%d times groups showed one scenario and %d times several; of %d cells it was not sure how many groups they have; cubes took %d slices away", same, several, unsure, removed)
	}
}
