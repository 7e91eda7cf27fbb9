package evidence

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"hone/internal/lists"
	"hone/loop/internal/invalid"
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
			return nil, invalid.Errorf("error", "%v is not a valid error value", e).WithRemedy("0 or 1, or a finite loss of 0 or more")
		}
		total += e
	}
	if total == 0 || math.IsInf(total, 0) {
		return nil, nil
	}
	if o.Depth == 0 {
		o.Depth = len(r.Codes)
	}
	b := newBoundedSearch(r, o)
	b.greedy()
	b.descend(b.single, 1)
	return b.best, nil
}

// boundedSearch is a depth-first branch-and-bound search over conjunctions of one-hot columns, one column per
// factor level. It uses a slice's sums to bound the scores of all narrower slices, and prunes those that
// cannot be among the best.
type boundedSearch struct {
	Objective
	// The total number of rows, and their mean error.
	rows, mean float64
	// errors holds the positive errors in descending order. Rows are sorted the same way, so the first words
	// of a column's bit set cover all its errors. binary is set if all these errors are 1.
	errors []float64
	words  int
	binary bool
	single []conjunct
	best   []ScoredSlice
	// free is a free list of bit sets.
	free [][]uint64
}

// conjunct is a conjunction of columns with its rows as a bit set.
type conjunct struct {
	slice space.Slice
	set   []uint64
	// rows and errors are sums over the conjunction's rows, and worst is their greatest
	// error.
	rows, errors, worst float64
}

func newBoundedSearch(r *Rows, o Objective) *boundedSearch {
	b := &boundedSearch{Objective: o, rows: float64(len(r.Error)), binary: true}
	order := lists.Indices(len(r.Error))
	slices.SortStableFunc(order, func(i, j int) int { return -cmp.Compare(r.Error[i], r.Error[j]) })
	for _, i := range order {
		if e := r.Error[i]; e > 0 {
			b.errors = append(b.errors, e)
			b.binary = b.binary && e == 1
			b.mean += e
		}
	}
	b.mean /= b.rows
	b.words = (len(b.errors) + 63) / 64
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
			c.rows = c.rows + float64(popCount(set[b.words:]))
			if b.offer(&c); c.rows >= float64(b.Support) && b.bound(c.rows, c.errors, c.worst) > 0 {
				b.single = append(b.single, c)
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

// sum sets c.errors and c.worst. It sets c.rows to the count in the first b.words words only.
func (b *boundedSearch) sum(c *conjunct) {
	c.rows = float64(popCount(c.set[:b.words]))
	if b.binary {
		// The last of the words may have rows without an error.
		c.errors = c.rows
		if rest := len(b.errors) % 64; rest > 0 {
			c.errors -= float64(bits.OnesCount64(c.set[b.words-1] >> rest))
		}
		c.worst = min(1, c.errors)
		return
	}
	c.errors, c.worst = 0, 0
	for w, word := range c.set[:b.words] {
		for ; word != 0; word &= word - 1 {
			if at := w*64 + bits.TrailingZeros64(word); at < len(b.errors) {
				c.worst = max(c.worst, b.errors[at])
				c.errors += b.errors[at]
			}
		}
	}
}

func (b *boundedSearch) score(rows, errors float64) float64 {
	return b.Alpha*(errors/rows/b.mean-1) - (1-b.Alpha)*(b.rows/rows-1)
}

// bound returns an upper bound on the score of any slice inside one with the given rows, errors and worst
// error. A subset of s rows has errors of at most min(s·worst, errors), whose score peaks at one of three
// values of s.
func (b *boundedSearch) bound(rows, errors, worst float64) float64 {
	least := float64(b.Support)
	if rows < least || errors == 0 {
		return math.Inf(-1)
	}
	most := math.Inf(-1)
	for _, s := range [3]float64{least, min(rows, max(least, errors/worst)), rows} {
		most = max(most, b.score(s, min(s*worst, errors)))
	}
	return most
}

// least is the score that a slice must reach to be among the best, less a margin for
// rounding.
func (b *boundedSearch) least() float64 {
	if len(b.best) < b.Top {
		return 0
	}
	least := b.best[len(b.best)-1].Score
	return least - 1e-12*max(1, least)
}

// offer inserts a slice into the top list if it qualifies.
func (b *boundedSearch) offer(c *conjunct) {
	if c.rows < float64(b.Support) {
		return
	}
	score := b.score(c.rows, c.errors)
	if !(score > 0) || score < b.least() {
		return
	}
	s := ScoredSlice{Slice: c.slice, Rows: int(c.rows), Errors: c.errors, Score: score}
	at, found := slices.BinarySearchFunc(b.best, s, func(x, y ScoredSlice) int {
		return cmp.Or(-cmp.Compare(x.Score, y.Score), space.CompareSlices(x.Slice, y.Slice))
	})
	if found || at == b.Top {
		return
	}
	s.Slice = slices.Clone(s.Slice)
	b.best = slices.Insert(b.best, at, s)
	b.best = b.best[:min(len(b.best), b.Top)]
}

// join intersects two conjuncts that differ only in their last predicate. It returns false if no slice inside
// the result can be among the best.
func (b *boundedSearch) join(x, y *conjunct) (out conjunct, may bool) {
	out.rows, out.errors, out.worst = min(x.rows, y.rows), min(x.errors, y.errors), min(x.worst, y.worst)
	least := b.least()
	if b.bound(out.rows, out.errors, out.worst) < least {
		return out, false
	}
	wide := out.rows
	out.set = b.take()
	for i, word := range x.set[:b.words] {
		out.set[i] = word & y.set[i]
	}
	b.sum(&out)
	if b.bound(wide, out.errors, out.worst) < least {
		b.free = append(b.free, out.set)
		return out, false
	}
	rest, with, to := x.set[b.words:], y.set[b.words:], out.set[b.words:]
	n := 0
	for i, word := range rest {
		word &= with[i]
		to[i] = word
		n += bits.OnesCount64(word)
	}
	out.rows += float64(n)
	if b.bound(out.rows, out.errors, out.worst) < least {
		b.free = append(b.free, out.set)
		return out, false
	}
	out.slice = append(slices.Clip(x.slice), y.slice[len(y.slice)-1])
	return out, true
}

func (b *boundedSearch) take() []uint64 {
	if n := len(b.free); n > 0 {
		set := b.free[n-1]
		b.free = b.free[:n-1]
		return set
	}
	return make([]uint64, (int(b.rows)+63)/64)
}

// greedy seeds the top list with good slices so that the bounds prune more. It starts from each of the best
// columns and repeatedly adds the best predicate.
func (b *boundedSearch) greedy() {
	start := slices.Clone(b.single)
	slices.SortStableFunc(start, func(x, y conjunct) int {
		return -cmp.Compare(b.score(x.rows, x.errors), b.score(y.rows, y.errors))
	})
	for _, at := range start[:min(len(start), 8)] {
		for depth := 1; depth < b.Depth; depth++ {
			var next conjunct
			for i := range b.single {
				p := b.single[i].slice[0]
				if at.slice.Level(p.Factor) >= 0 {
					continue
				}
				c, may := b.join(&at, &b.single[i])
				if !may {
					continue
				}
				c.slice = at.slice.With(p)
				if b.offer(&c); next.slice == nil || b.score(c.rows, c.errors) > b.score(next.rows, next.errors) {
					next = c
				}
			}
			if next.slice == nil {
				break
			}
			at = next
		}
	}
}

// descend joins every pair of the given conjuncts, which differ only in their last predicate, and recurses.
func (b *boundedSearch) descend(columns []conjunct, depth int) {
	if depth >= b.Depth {
		return
	}
	for i := range columns {
		x := &columns[i]
		if b.bound(x.rows, x.errors, x.worst) < b.least() {
			continue
		}
		var inside []conjunct
		for j := i + 1; j < len(columns); j++ {
			y := &columns[j]
			if y.slice[depth-1].Factor == x.slice[depth-1].Factor {
				continue
			}
			if c, may := b.join(x, y); may {
				b.offer(&c)
				inside = append(inside, c)
			}
		}
		b.descend(inside, depth+1)
		for _, c := range inside {
			b.free = append(b.free, c.set)
		}
	}
}
