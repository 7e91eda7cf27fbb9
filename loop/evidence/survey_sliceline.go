package evidence

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// ScoredSlice is a slice with its SliceLine score.
type ScoredSlice struct {
	Slice space.Slice
	Rows  int
	// Errors sums the errors of its rows.
	Errors float64
	Score  float64
}

// Objective configures the scoring function of SliceLine (Sagadeeva and Boehm, SIGMOD 2021). Among n rows
// with mean error ē, a slice of s rows whose errors sum to e has the score
//
//	α·(e/s/ē - 1) - (1-α)·(n/s - 1)
//
// The score trades a slice's error against its size. It involves no significance test.
type Objective struct {
	// Alpha is above 0 and at most 1.
	Alpha float64
	// Support is the minimum number of rows in a slice. Depth is the maximum number of predicates; 0 means
	// the number of factors.
	Support, Depth int
	// Top is the number of slices to return.
	Top int
}

func (o *Objective) validate(factors int) error {
	switch {
	case !(o.Alpha > 0 && o.Alpha <= 1):
		return invalid.Errorf("alpha", "%v is out of bounds", o.Alpha).WithRemedy("above 0, at most 1")
	case o.Support < 1:
		return invalid.Errorf("support", "%d rows", o.Support).WithRemedy("1 or more")
	case o.Depth < 0:
		return invalid.Errorf("depth", "%d predicates", o.Depth).WithRemedy("0 to %d", factors)
	case o.Top < 1:
		return invalid.Errorf("top", "%d slices", o.Top).WithRemedy("1 or more")
	}
	return nil
}

// Best lists the slices with the highest scores above 0, the best first. The result is
// exact; slices of equal score are in their usual order.
func (r *Rows) Best(o Objective) ([]ScoredSlice, error) {
	if err := o.validate(len(r.Codes)); err != nil {
		return nil, err
	}

	total := 0.0
	for _, e := range r.Error {
		if !(e >= 0) || math.IsInf(e, 0) {
			return nil, invalidErrorValue(e)
		}
		total += e
	}

	if total == 0 || math.IsInf(total, 0) { // the score divides by the mean error
		return nil, nil
	}
	if o.Depth == 0 {
		o.Depth = len(r.Codes)
	}
	b := newBoundedSearch(r, o)
	b.greedy()
	b.descend(b.singles, 1)
	return b.best, nil
}

// boundedSearch is a depth-first branch-and-bound search over conjunctions of one-hot columns, one column per
// factor level. It uses a slice's sums to bound the scores of all narrower slices, and prunes those that
// cannot be among the best.
type boundedSearch struct {
	Objective
	// The total number of rows, and their mean error.
	rows, mean float64
	// errors holds the positive errors in descending order. A bit set has one bit per row, with the rows sorted the
	// same way, so its first errorWords words cover all its errors. Many slices can thus be pruned without reading the
	// other words. binary is set if all these errors are 1.
	errors     []float64
	errorWords int
	binary     bool
	// singles holds the promising slices of one predicate, and best the top slices so far, the best first.
	singles []conjunct
	best    []ScoredSlice
	// free is a free list of bit sets.
	free [][]uint64
}

// conjunct is a conjunction of columns with its rows as a bit set.
type conjunct struct {
	slice space.Slice
	set   []uint64
	// rows and errors are sums over the conjunction's rows, and maxError is their greatest error.
	rows, errors, maxError float64
}

// newBoundedSearch sorts the rows by error, and scores the slices of one predicate.
func newBoundedSearch(r *Rows, o Objective) *boundedSearch {
	b := &boundedSearch{Objective: o, rows: float64(len(r.Error)), binary: true}
	order := lists.Indices(len(r.Error))
	lists.SortByDescending(order, func(i int) float64 { return r.Error[i] })

	for _, i := range order {
		if e := r.Error[i]; e > 0 {
			b.errors = append(b.errors, e)
			b.binary = b.binary && e == 1
			b.mean += e
		}
	}

	b.mean /= b.rows
	b.errorWords = (len(b.errors) + 63) / 64

	// Build the bit set of each level, and keep the levels inside which some slice could have a positive score.
	for f, codes := range r.Codes {
		sets := make([][]uint64, len(r.Space.Factors[f].Levels))
		for at, i := range order {
			if code := codes[i]; code.IsLevel() {
				if sets[code] == nil {
					sets[code] = make([]uint64, (len(order)+63)/64)
				}
				sets[code][at/64] |= 1 << (at % 64)
			}
		}

		for l, set := range sets {
			if set == nil {
				continue
			}
			c := conjunct{slice: space.Slice{{Factor: f, Level: l}}, set: set}
			b.sum(&c)
			c.rows += float64(popCount(set[b.errorWords:]))
			b.addIfTop(&c)
			if c.rows >= float64(b.Support) && b.bound(c.rows, c.errors, c.maxError) > 0 {
				b.singles = append(b.singles, c)
			}
		}
	}

	return b
}

func popCount(set []uint64) (n int) {
	for _, word := range set {
		n += bits.OnesCount64(word)
	}
	return n
}

// sum sets c.errors and c.maxError. It sets c.rows to the count in the first b.errorWords words only.
func (b *boundedSearch) sum(c *conjunct) {
	c.rows = float64(popCount(c.set[:b.errorWords]))
	if b.binary {
		// The last of the words may have rows without an error.
		c.errors = c.rows
		if rest := len(b.errors) % 64; rest > 0 {
			c.errors -= float64(bits.OnesCount64(c.set[b.errorWords-1] >> rest))
		}
		c.maxError = min(1, c.errors)
		return
	}

	c.errors = 0
	c.maxError = 0
	for w, word := range c.set[:b.errorWords] {
		// Visit the set bits, clearing the lowest one each time.
		for ; word != 0; word &= word - 1 {
			if at := w*64 + bits.TrailingZeros64(word); at < len(b.errors) {
				c.maxError = max(c.maxError, b.errors[at])
				c.errors += b.errors[at]
			}
		}
	}
}

// score returns the score, as [Objective] defines it, of a slice with the given rows and sum of errors.
func (b *boundedSearch) score(rows, errors float64) float64 {
	return b.Alpha*(errors/rows/b.mean-1) - (1-b.Alpha)*(b.rows/rows-1)
}

// bound returns an upper bound on the score of any slice inside one with the given rows, errors and greatest
// error. A subset of s rows has errors of at most min(s·maxError, errors), whose score peaks at one of three
// values of s: the minimum support, the point at which the two limits meet, or all rows.
func (b *boundedSearch) bound(rows, errors, maxError float64) float64 {
	minRows := float64(b.Support)
	if rows < minRows || errors == 0 {
		return math.Inf(-1)
	}
	best := math.Inf(-1)
	for _, s := range [3]float64{minRows, min(rows, max(minRows, errors/maxError)), rows} {
		best = max(best, b.score(s, min(s*maxError, errors)))
	}
	return best
}

// threshold is the score that a slice must reach to be among the best, less a margin for
// rounding.
func (b *boundedSearch) threshold() float64 {
	if len(b.best) < b.Top {
		return 0
	}
	threshold := b.best[len(b.best)-1].Score
	return threshold - 1e-12*max(1, threshold)
}

// addIfTop inserts a slice into the top list if it qualifies.
func (b *boundedSearch) addIfTop(c *conjunct) {
	if c.rows < float64(b.Support) {
		return
	}

	score := b.score(c.rows, c.errors)
	if !(score > 0) || score < b.threshold() {
		return
	}

	s := ScoredSlice{Slice: c.slice, Rows: int(c.rows), Errors: c.errors, Score: score}
	at, found := slices.BinarySearchFunc(b.best, s, func(x, y ScoredSlice) int {
		return cmp.Or(-cmp.Compare(x.Score, y.Score), space.CompareSlices(x.Slice, y.Slice))
	})
	if found || at == b.Top { // greedy has listed it already, or it would come after the last place
		return
	}

	s.Slice = slices.Clone(s.Slice)
	b.best = slices.Insert(b.best, at, s)
	b.best = lists.Head(b.best, b.Top)
}

// join intersects two conjuncts that differ only in their last predicate. It returns false if no slice inside
// the result can be among the best. greedy also joins other conjuncts, and then sets the result's slice itself.
func (b *boundedSearch) join(x, y *conjunct) (out conjunct, promising bool) {
	// Check the bound three times, each more exact and more costly than the last: with the smaller of the two
	// conjuncts' sums, with the exact errors, and with the exact rows too.
	out.rows = min(x.rows, y.rows)
	out.errors = min(x.errors, y.errors)
	out.maxError = min(x.maxError, y.maxError)
	threshold := b.threshold()
	if b.bound(out.rows, out.errors, out.maxError) < threshold {
		return out, false
	}

	maxRows := out.rows
	out.set = b.allocSet()
	for i, word := range x.set[:b.errorWords] {
		out.set[i] = word & y.set[i]
	}

	b.sum(&out)
	if b.bound(maxRows, out.errors, out.maxError) < threshold {
		b.free = append(b.free, out.set)
		return out, false
	}

	// Intersect the remaining words, whose rows have no errors.
	rest := x.set[b.errorWords:]
	otherRest := y.set[b.errorWords:]
	to := out.set[b.errorWords:]
	n := 0
	for i, word := range rest {
		word &= otherRest[i]
		to[i] = word
		n += bits.OnesCount64(word)
	}

	out.rows += float64(n)
	if b.bound(out.rows, out.errors, out.maxError) < threshold {
		b.free = append(b.free, out.set)
		return out, false
	}
	out.slice = append(slices.Clip(x.slice), y.slice[len(y.slice)-1])
	return out, true
}

// allocSet returns a bit set whose content is arbitrary.
func (b *boundedSearch) allocSet() []uint64 {
	if n := len(b.free); n > 0 {
		set := b.free[n-1]
		b.free = b.free[:n-1]
		return set
	}
	return make([]uint64, (int(b.rows)+63)/64)
}

// greedy seeds the top list with good slices so that the bounds prune more. It starts from each of the eight best
// columns and repeatedly adds the best predicate.
func (b *boundedSearch) greedy() {
	start := slices.Clone(b.singles)
	lists.SortByDescending(start, func(c conjunct) float64 { return b.score(c.rows, c.errors) })

	for _, current := range lists.Head(start, 8) {
		for depth := 1; depth < b.Depth; depth++ {
			var next conjunct
			for i := range b.singles {
				p := b.singles[i].slice[0]
				if current.slice.Level(p.Factor) >= 0 {
					continue
				}

				c, promising := b.join(&current, &b.singles[i])
				if !promising {
					continue
				}

				c.slice = current.slice.With(p)
				b.addIfTop(&c)
				if next.slice == nil || b.score(c.rows, c.errors) > b.score(next.rows, next.errors) {
					next = c
				}
			}

			if next.slice == nil {
				break
			}
			current = next
		}
	}
}

// descend joins every pair of the given conjuncts, which have depth predicates and differ only in the last, and
// recurses. It skips pairs of levels of one factor, which share no row.
func (b *boundedSearch) descend(siblings []conjunct, depth int) {
	if depth >= b.Depth {
		return
	}

	for i := range siblings {
		x := &siblings[i]
		if b.bound(x.rows, x.errors, x.maxError) < b.threshold() {
			continue
		}

		var children []conjunct
		for j := i + 1; j < len(siblings); j++ {
			y := &siblings[j]
			if y.slice[depth-1].Factor == x.slice[depth-1].Factor {
				continue
			}
			if c, promising := b.join(x, y); promising {
				b.addIfTop(&c)
				children = append(children, c)
			}
		}

		b.descend(children, depth+1)
		for _, c := range children {
			b.free = append(b.free, c.set)
		}
	}
}
