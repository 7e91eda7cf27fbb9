package evidence

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/loop/statistics"
)

// drawRows draws rows with unknown values, rare levels, factors that repeat each
// other, and groups or none.
func drawRows(t *rapid.T) *Rows {
	factors := rapid.IntRange(1, 5).Draw(t, "factors")
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	r := clips(rng, rapid.IntRange(1, 40).Draw(t, "groups"), rapid.IntRange(1, 12).Draw(t, "size"), factors, rapid.IntRange(2, 6).Draw(t, "levels"),
		func([]space.Code, float64) float64 { return bernoulli(rng, .2) })
	if rapid.Bool().Draw(t, "loss") {
		for i := range r.Error {
			r.Error[i] = rng.ExpFloat64()
		}
	}

	if factors > 2 && rapid.Bool().Draw(t, "repeat") {
		copy(r.Codes[1], r.Codes[0])
	}

	for _, column := range r.Codes {
		for i := range column {
			if rng.IntN(20) == 0 {
				column[i] = []space.Code{space.Unknown, space.Absent}[rng.IntN(2)]
			}
		}
	}

	// In no order of groups.
	rng.Shuffle(len(r.Error), func(i, j int) {
		for _, column := range r.Codes {
			column[i], column[j] = column[j], column[i]
		}
		r.Error[i], r.Error[j] = r.Error[j], r.Error[i]
		r.Group[i], r.Group[j] = r.Group[j], r.Group[i]
	})

	if rapid.Bool().Draw(t, "alone") {
		r.Group = nil
	}
	return r
}

// outcome is one row, for the slow twin.
type outcome struct {
	codes []space.Code
	// weight and err are multiples of 1/64, so that sums are exact in any order.
	weight, err float64
	group       uint32
	stratum     int
	discount    float64
}

// outcomes are those of the evidence, with weights as decisions have them.
func (e *Evidence) outcomes(memory float64, window int) []outcome {
	var out []outcome
	strata, discount := Strata(e, memory, window)
	for i, s := range strata {
		l := LineAt(e, i)
		for row := range l.Rows {
			o := outcome{codes: l.Codes, weight: float64(l.Weight) / MicroUnits, group: l.Group, stratum: int(s), discount: discount[s]}
			if row < l.Failures {
				o.err = 1
			}
			if o.discount > 0 {
				out = append(out, o)
			}
		}
	}

	return out
}

// drawOutcomes draws rows of one weight or several, failures or graded errors, in
// groups or none, or both.
func drawOutcomes(t *rapid.T) (*space.Space, []outcome) {
	r := drawRows(t)
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "weights"), 0))
	weights := rapid.SampledFrom([][]float64{{1}, {1, .5, .25}, {19. / 64, 1, 3.5}, {2}}).Draw(t, "weight")

	graded := slices.ContainsFunc(r.Error, func(e float64) bool { return e != 0 && e != 1 })
	alone := rapid.Bool().Draw(t, "some alone")
	discounts := rapid.SampledFrom([][]float64{{1}, {1, .5}, {.25, 1, 1}}).Draw(t, "discounts")
	out := make([]outcome, len(r.Error))
	for i := range out {
		s := rng.IntN(len(discounts))
		o := outcome{weight: weights[rng.IntN(len(weights))], err: r.Error[i], stratum: s, discount: discounts[s]}
		if s == 1 {
			o.weight = 2
		}
		if graded {
			o.err = math.Round(64*min(1, o.err/3)) / 64
		}

		for f := range r.Codes {
			o.codes = append(o.codes, r.Codes[f][i])
		}
		if r.Group != nil && !(alone && rng.IntN(3) == 0) {
			o.group = r.Group[i] + 1
		}
		out[i] = o
	}

	return r.Space, out
}

// linesOf merges rows that differ in nothing but their error, if asked to.
func linesOf(s *space.Space, rows []outcome, merge bool) *WeightedLines {
	l := &WeightedLines{codes: make([][]space.Code, len(s.Factors)), rows: []int64{}, weight: []float64{}, group: []uint32{}, stratum: []uint16{}, discount: make([]float64, 16)}
	at := make(map[string]int)
	grouped, graded := false, false
	for i, o := range rows {
		grouped, graded = grouped || o.group != 0, graded || o.err != 0 && o.err != 1
		key := fmt.Sprint(i)
		if merge {
			key = fmt.Sprint(o.codes, o.weight, o.group, o.stratum)
		}

		if _, ok := at[key]; !ok {
			at[key] = len(l.errors)
			for f := range l.codes {
				l.codes[f] = append(l.codes[f], o.codes[f])
			}
			l.rows, l.weight, l.group = append(l.rows, 0), append(l.weight, o.weight), append(l.group, o.group)
			l.errors, l.squares = append(l.errors, 0), append(l.squares, 0)
			l.stratum, l.discount[o.stratum] = append(l.stratum, uint16(o.stratum)), o.discount
		}

		line := at[key]
		l.rows[line]++
		l.errors[line] += o.err
		l.squares[line] += o.err * o.err
	}

	if !grouped {
		l.group = nil
	}
	if !graded {
		l.squares = nil
	}
	return l
}

// naive is the slow twin of SliceCounts. It looks at every row by itself, keeps every
// slice in a map, and follows every rule in the order in which it is written.
type naive struct {
	space    *space.Space
	settings Search
	rows     []outcome
	gone     []bool
	groups   bool // some rows have a group
	// kept are the slices that are counted, by order less 1, with what their rows of
	// a group are to each other; withRuns those that have a run of levels.
	kept, withRuns [][]Cell
	// shrinks: it picks by what to expect of other rows.
	shrinks bool
}

func newNaive(s *space.Space, settings Search, rows []outcome, without []space.Slice) *naive {
	n := &naive{space: s, settings: settings, gone: make([]bool, len(rows))}
	for _, o := range rows {
		if !slices.ContainsFunc(without, func(s space.Slice) bool { return s.Matches(o.codes) }) {
			n.rows = append(n.rows, o)
		}
	}

	n.gone = n.gone[:len(n.rows)]
	n.groups = slices.ContainsFunc(n.rows, func(o outcome) bool { return o.group != 0 })

	all := make(map[string][]int)
	named := make(map[string]space.Slice)
	for i, o := range n.rows {
		var walk func(from int, slice space.Slice)
		walk = func(from int, slice space.Slice) {
			name := keyOf(slice)
			all[name], named[name] = append(all[name], i), slice
			for f := from; f < len(s.Factors) && len(slice) < settings.Order; f++ {
				if o.codes[f].IsLevel() && s.Factors[f].Pin == nil {
					walk(f+1, append(slices.Clone(slice), space.Predicate{Factor: f, Level: int(o.codes[f])}))
				}
			}
		}
		walk(0, nil)
	}

	var repeats func(slice space.Slice) bool
	repeats = func(slice space.Slice) bool {
		for i := range slice {
			wider := slices.Delete(slices.Clone(slice), i, i+1)
			if len(wider) > 0 && (float64(len(all[keyOf(slice)])) >= redundantShare*float64(len(all[keyOf(wider)])) || repeats(wider)) {
				return true
			}
		}
		return false
	}

	n.kept = make([][]Cell, settings.Order)
	for name, slice := range named {
		together := make(map[string]float64)
		for _, i := range all[name] {
			together[n.groupOf(i)]++
		}

		if len(slice) == 0 || float64(len(all[name])) < settings.MinimumSupport || repeats(slice) || n.grouped() && len(together) < minSliceGroups {
			continue
		}

		c := Cell{Slice: slice, groupSize: 1}
		if n.grouped() {
			c.groupSize = 0
			for _, m := range together {
				c.groupSize += m * m
			}
			c.groupSize = float64(float32(c.groupSize / float64(len(all[name]))))
		}
		n.kept[len(slice)-1] = append(n.kept[len(slice)-1], c)
	}

	for _, cells := range n.kept {
		slices.SortFunc(cells, func(a, b Cell) int { return space.CompareSlices(a.Slice, b.Slice) })
	}
	n.keepRuns()
	return n
}

func (n *naive) grouped() bool { return n.groups }

// keyOf tells slices apart, and takes less time than formatting them.
func keyOf(slice space.Slice) string {
	var key [3 * space.MaxOrder]byte
	for i, p := range slice {
		key[3*i], key[3*i+1], key[3*i+2] = byte(p.Factor+1), byte(p.Level), byte(p.Run)
	}
	return string(key[:3*len(slice)])
}

func (n *naive) groupOf(i int) string {
	if n.rows[i].group == 0 {
		return fmt.Sprint("row ", i)
	}
	return fmt.Sprint("group ", n.rows[i].group)
}

func (n *naive) remove(slice space.Slice) {
	for i, o := range n.rows {
		n.gone[i] = n.gone[i] || slice.Matches(o.codes)
	}
}

// count is what the rows of a slice that are left are worth, stratum by stratum:
// the cell's rows, n, k and skew, and what a weight of 1 is worth in each.
func (n *naive) count(slice space.Slice) (c Cell, scale map[int]float64) {
	scale = make(map[int]float64)
	even := 0.0

	var strata [16]struct{ rows, weight, fails, squares, discount float64 }
	for i, o := range n.rows {
		if !n.gone[i] && slice.Matches(o.codes) {
			s := &strata[o.stratum]
			s.rows++
			s.weight += o.weight
			s.fails += o.weight * o.err
			s.squares += o.weight * o.weight
			s.discount = o.discount
		}
	}

	for i, s := range strata {
		if s.rows > 0 {
			scale[i] = s.discount * (s.weight / s.squares)
			c.rawRows, c.N, c.K, even = c.rawRows+s.rows, c.N+scale[i]*s.weight, c.K+scale[i]*s.fails, even+s.discount*s.rows
		}
	}
	c.weightInequality = even / c.N
	return c, scale
}

// anova is the one-way analysis of variance of weighted rows.
func (n *naive) anova() groupVariance {
	all, scale := n.count(nil)
	mean, weights, squares := all.K/all.N, 0.0, 0.0
	a := make([]float64, len(n.rows))
	for i, o := range n.rows {
		if !n.gone[i] {
			a[i] = o.weight * scale[o.stratum]
			weights, squares = weights+a[i], squares+a[i]*a[i]
		}
	}

	c := groupVariance{scale: weights / squares}
	type group struct{ rows, weight, square, errors float64 }
	groups := make(map[string]*group)
	var names []string
	for i, o := range n.rows {
		if n.gone[i] {
			continue
		}

		name := n.groupOf(i)
		if groups[name] == nil {
			groups[name] = &group{}
			names = append(names, name)
		}
		g, w := groups[name], a[i]*c.scale
		g.rows, g.weight, g.square, g.errors = g.rows+1, g.weight+w, g.square+w*w, g.errors+w*o.err
		c.rows += w
	}

	mates := 0.0
	for _, name := range names {
		g := groups[name]
		c.groups += g.square / g.weight
		c.rowWeightedGroupSize += g.rows * g.rows / all.rawRows
		mates += g.weight * g.weight / c.rows
		c.between += g.weight * (g.errors/g.weight - mean) * (g.errors/g.weight - mean)
	}

	for i, o := range n.rows {
		if !n.gone[i] {
			g := groups[n.groupOf(i)]
			c.within += a[i] * c.scale * (o.err - g.errors/g.weight) * (o.err - g.errors/g.weight)
		}
	}
	c.anovaGroupSize = (c.rows - mates) / (c.groups - 1)
	return c
}

// cover is the twin of SliceCounts.cover. It measures and tests by the same formulas,
// but from sums of its own.
func (n *naive) cover() (found []Cell) {
	var prior *statistics.Prior
	for len(found) < n.settings.Slices {
		all, scale := n.count(nil)
		rate := all.K / all.N
		if all.rawRows == 0 || rate <= 0 || rate >= 1 {
			break
		}

		squares := 0.0
		for i, o := range n.rows {
			if !n.gone[i] {
				squares += scale[o.stratum] * o.weight * (o.err - rate) * (o.err - rate)
			}
		}

		binary := !slices.ContainsFunc(n.rows, func(o outcome) bool { return o.err != 0 && o.err != 1 })
		tester := &SliceCounts{Settings: n.settings, grouped: n.grouped(), graded: !binary, dispersion: 1, rows: all.rawRows}
		if !binary {
			tester.dispersion = squares / all.N / (rate * (1 - rate))
		}
		if n.grouped() {
			tester.clusters = n.anova()
		}

		var significant []Cell
		var candidates []*Cell
		tests, runTests, families := 0, 0, [][][]Cell{n.kept, n.withRuns}
		for at, kept := range slices.Concat(families...) {
			var supported []*Cell
			part := 1.0
			if at >= len(n.kept) {
				part = runFDRShare
			}

			for _, c := range kept {
				s, _ := n.count(c.Slice)
				c.rawRows, c.N, c.K, c.weightInequality, c.P = s.rawRows, s.N, s.K, s.weightInequality, 1
				design := 1.0
				if n.grouped() {
					design += tester.clusters.correlation(0, 0) * max(0, c.groupSize-1)
				}

				c.Effective, c.designBeforeTest = c.N/design, design*tester.dispersion
				c.designAfterTest = c.designBeforeTest
				if s.rawRows > 0 && c.Effective >= n.settings.MinimumSupport {
					supported = append(supported, &c)
				}
			}

			for _, c := range supported {
				if c.N/c.designBeforeTest < math.Log(part*n.settings.FalseDiscovery/float64(len(supported)))/math.Log(rate) {
					continue
				}
				if tester.setZAndP(c, rate); c.Z >= n.settings.MinimumZ {
					candidates = append(candidates, c)
				}

				if at < len(n.kept) {
					tests++
				} else {
					runTests++
				}
			}
		}

		// counts is how many tests a p-value stands against: those of its family, over
		// the family's part of the false discoveries.
		counts := func(c *Cell) float64 {
			hasRun := slices.ContainsFunc(c.Slice, func(p space.Predicate) bool { return p.Run > 0 })
			switch {
			case hasRun:
				return c.P * float64(runTests) / runFDRShare
			case runTests > 0:
				return c.P * float64(tests) / (1 - runFDRShare)
			}
			return c.P * float64(tests)
		}

		for _, c := range candidates {
			c.Q = 1
			for _, other := range candidates {
				if counts(other) < counts(c) {
					continue
				}
				rank := 0
				for _, third := range candidates {
					if counts(third) <= counts(other) {
						rank++
					}
				}
				c.Q = min(c.Q, counts(other)/float64(rank+len(found)))
			}

			if c.Q <= n.settings.FalseDiscovery {
				significant = append(significant, *c)
			}
		}

		if len(significant) == 0 {
			break
		}

		slices.SortFunc(significant, func(a, b Cell) int {
			return cmp.Or(-cmp.Compare(a.Z, b.Z), space.CompareSlices(a.Slice, b.Slice))
		})

		best := significant[0]
		if n.shrinks {
			prior = n.expect(tester, rate, len(found), prior)
			score := func(c *Cell) float64 {
				mean, variance := prior.Expect(c.K/c.designAfterTest, c.N/c.designAfterTest)
				return (mean - rate) / math.Sqrt(variance)
			}
			best = slices.MinFunc(significant, func(a, b Cell) int {
				return cmp.Or(-cmp.Compare(score(&a), score(&b)), space.CompareSlices(a.Slice, b.Slice))
			})
		}

		runs := func(slice space.Slice) bool {
			return slices.ContainsFunc(slice, func(p space.Predicate) bool { return p.Run > 0 })
		}
		withRuns := func(c Cell) int {
			if runs(c.Slice) {
				return 1
			}
			return 0
		}

		for _, c := range significant { // the greatest score first; with a prior the best need not have it
			inside := len(c.Slice) == len(best.Slice) && !runs(c.Slice) && runs(best.Slice) && best.Z*best.Z-c.Z*c.Z < 5.99 && c.Z > 0
			for _, p := range c.Slice {
				q := best.Slice.Of(p.Factor)
				inside = inside && q != nil && q.Holds(space.Code(p.Level))
			}
			if inside {
				best = c
			}
		}

		for {
			var children []Cell
			for _, c := range significant {
				inside := len(c.Slice) > len(best.Slice)
				for _, p := range best.Slice {
					q := c.Slice.Of(p.Factor)
					inside = inside && q != nil && (*q == p || q.Run == 0 && p.Holds(space.Code(q.Level)))
				}

				for _, q := range c.Slice {
					inside = inside && (q.Run == 0 || slices.Contains(best.Slice, q))
				}
				if inside && c.K-c.N*rate >= n.settings.Descent*(best.K-best.N*rate) {
					children = append(children, c)
				}
			}

			if len(children) == 0 {
				break
			}
			slices.SortFunc(children, func(a, b Cell) int { // of equals, one without runs
				return cmp.Or(-cmp.Compare(a.K-a.N*rate, b.K-b.N*rate), withRuns(a)-withRuns(b), space.CompareSlices(a.Slice, b.Slice))
			})
			best = children[0]
		}

		found = append(found, best)
		n.remove(best.Slice)
	}

	return found
}

// expect fits a prior to the twin's own cells.
func (n *naive) expect(tester *SliceCounts, rate float64, found int, last *statistics.Prior) *statistics.Prior {
	alike := make(map[[2]int]statistics.Cells)
	for _, c := range slices.Concat(n.kept...) {
		s, _ := n.count(c.Slice)
		design := 1.0
		if n.grouped() {
			design += tester.clusters.correlation(0, 0) * max(0, c.groupSize-1)
		}
		if s.rawRows == 0 || s.N/design < n.settings.MinimumSupport {
			continue
		}

		design *= tester.dispersion
		at := [2]int{logBucket(s.N / design), logBucket(s.K / design)}
		a := alike[at]
		alike[at] = statistics.Cells{Count: a.Count + 1, N: a.N + s.N/design, K: a.K + s.K/design}
	}

	var all []statistics.Cells
	for _, at := range slices.SortedFunc(maps.Keys(alike), func(a, b [2]int) int { return cmp.Or(a[0]-b[0], a[1]-b[1]) }) {
		a := alike[at]
		all = append(all, statistics.Cells{Count: a.Count, N: a.N / a.Count, K: a.K / a.Count})
	}
	return statistics.FitPrior(all, rate, found, last)
}

// searched is what a search finds in the rows.
func searched(s *space.Space, settings Search, rows []outcome) []Cell {
	return CountSlices(s, settings, linesOf(s, rows, true), nil).Cover(nil, nil)
}

// backwards runs the parts of a count from the last to the first.
func backwards(n int, do func(i int)) {
	for i := range n {
		do(n - 1 - i)
	}
}

// compareCovers fails the test if a search and its slow twin find different slices, and
// returns what they found.
func compareCovers(t rapid.TB, s *space.Space, settings Search, rows []outcome, without ...space.Slice) []Cell {
	var got []Cell
	naive := make(map[bool][]Cell) // which is what takes long
	for _, how := range []struct{ shrinks, merge bool }{{true, true}, {false, true}, {false, false}} {
		want, known := naive[how.shrinks]
		if !known {
			twin := newNaive(s, settings, rows, without)
			twin.shrinks = how.shrinks
			want = twin.cover()
			naive[how.shrinks] = want
		}

		tally := CountSlices(s, settings, linesOf(s, rows, how.merge), backwards)
		tally.shrinks = how.shrinks
		for _, slice := range without {
			tally.Remove(slice)
		}

		got = tally.Cover(nil, nil)
		if len(got) != len(want) {
			t.Fatalf("found %+v, want %+v", got, want)
		}

		for i := range got {
			a, b := got[i], want[i]
			if !a.Slice.Equal(b.Slice) || a.rawRows != b.rawRows || !looptest.Near(a.N, b.N) || !looptest.Near(a.K, b.K) || !looptest.Near(a.Effective, b.Effective) || !looptest.Near(a.Z, b.Z) || !looptest.Near(a.P, b.P) || !looptest.Near(a.Q, b.Q) {
				t.Fatalf("found %d is %+v, want %+v", i, a, b)
			}
		}
	}

	return got
}

// The search matches its reference model on weighted and grouped rows, with failures or graded errors, after any
// slices have been removed.
func TestCoverEqualsItsTwin(t *testing.T) {
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		var s *space.Space
		var rows []outcome
		if rapid.Bool().Draw(t, "evidence") {
			s = looptest.DrawSpace(t, 5, 5)
			e := drawEvidence(t, s, 200)
			rows = e.outcomes(rapid.SampledFrom([]float64{0, .5, 1}).Draw(t, "memory"), rapid.IntRange(1, 4).Draw(t, "window"))
		} else {
			s, rows = drawOutcomes(t)
		}

		settings := DefaultPolicySearch()
		settings.Order = rapid.IntRange(1, 4).Draw(t, "order")
		settings.MinimumSupport = rapid.SampledFrom([]float64{1, 4, 12}).Draw(t, "support")
		settings.MinimumZ = rapid.SampledFrom([]float64{0, 1, 2.5}).Draw(t, "z")
		settings.FalseDiscovery = rapid.SampledFrom([]float64{.05, .5}).Draw(t, "false discovery")
		settings.Slices = rapid.IntRange(0, 5).Draw(t, "slices")
		var without []space.Slice
		if rapid.IntRange(0, 3).Draw(t, "quarantine") == 0 {
			without = append(without, space.Slice{{Factor: 0, Level: rapid.IntRange(0, 1).Draw(t, "level")}})
		}
		found += len(compareCovers(t, s, settings, rows, without...))
	})

	if found == 0 && !testing.Short() {
		t.Error("no drawn evidence had anything to find")
	}
}

// SliceCounts matches its slow reference model, initially and after any slices are removed.
func TestTallyEqualsItsTwin(t *testing.T) {
	compared, removals := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		s, rows := drawOutcomes(t)
		settings := DefaultSearch()
		settings.Order = rapid.IntRange(1, 4).Draw(t, "order")
		settings.MinimumSupport = rapid.SampledFrom([]float64{1, 4, 12}).Draw(t, "support")
		tally, twin := CountSlices(s, settings, linesOf(s, rows, rapid.Bool().Draw(t, "merge")), backwards), newNaive(s, settings, rows, nil)
		check := func() {
			for order := 1; order <= settings.Order; order++ {
				want := twin.kept[order-1]
				for _, table := range tally.tablesOfOrder(order) {
					for i := range table.keys {
						c := tally.cell(table, i)
						if c.Slice = tally.Slice(&c); len(want) == 0 || !c.Slice.Equal(want[0].Slice) {
							t.Fatalf("%v is counted, want %+v", c.Slice, want[:min(1, len(want))])
						}
						w, _ := twin.count(c.Slice)
						if c.rawRows != w.rawRows || c.rawRows > 0 && (!looptest.Near(c.N, w.N) || !looptest.Near(c.K, w.K) || !looptest.Near(c.weightInequality, w.weightInequality) || !looptest.Near(c.groupSize, want[0].groupSize)) {
							t.Fatalf("%v has %+v, want %+v", c.Slice, c, w)
						}
						want = want[1:]
						compared++
					}
				}

				if len(want) > 0 {
					t.Fatalf("%v is not counted", want[0].Slice)
				}
			}

			all, _ := twin.count(nil)
			if rate, worth := tally.Rate(); !looptest.Near(worth, all.N) || worth > 0 && !looptest.Near(rate, all.K/all.N) {
				t.Fatalf("rate %v of %v, want %+v", rate, worth, all)
			}

			if c := tally.clusters; tally.grouped && all.K > 0 && all.K < all.N {
				if w := twin.anova(); !looptest.Near(c.groups, w.groups) || !looptest.Near(c.rowWeightedGroupSize, w.rowWeightedGroupSize) || c.groups > 1.01 && !looptest.Near(c.anovaGroupSize, w.anovaGroupSize) || math.Abs(c.between-w.between) > 1e-9*w.rows || math.Abs(c.within-w.within) > 1e-9*w.rows {
					t.Fatalf("%+v, want %+v", c, w)
				}
			}
		}
		check()

		for range rapid.IntRange(0, 2).Draw(t, "removals") {
			slice := space.Slice{}
			for f := range s.Factors {
				if rapid.IntRange(0, 2).Draw(t, "in") == 0 {
					slice = append(slice, space.Predicate{Factor: f, Level: rapid.IntRange(0, 1).Draw(t, "level")})
				}
			}

			if len(slice) == 0 {
				continue
			}
			tally.Remove(slice)
			twin.remove(slice)
			removals++
			check()
		}
	})

	if compared == 0 || removals == 0 {
		t.Errorf("%d cells compared, %d removals", compared, removals)
	}
}
