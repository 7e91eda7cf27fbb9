package evidence

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Rows that are added are counted as if they had been there from the start,
// whatever they bring, and a survey leaves nothing behind.
func TestAddedRowsAreCounted(t *testing.T) {
	t.Parallel()
	quick := 0
	property := func(t *rapid.T) {
		r := drawRows(t)
		if rapid.Bool().Draw(t, "plain") {
			r.Group = nil
			for f := range r.Codes {
				for i, code := range r.Codes[f] {
					if !code.IsLevel() {
						r.Codes[f][i] = 0
					}
				}
			}
		}

		n := len(r.Error)
		from := rapid.IntRange(n/2, n).Draw(t, "from")
		part := func(from, to int) *Rows {
			p := &Rows{Space: r.Space, Error: r.Error[from:to:to]}
			for _, column := range r.Codes {
				p.Codes = append(p.Codes, column[from:to:to])
			}

			if r.Group != nil {
				p.Group = make([]uint32, 0, to-from)
				for _, g := range r.Group[from:to] {
					p.Group = append(p.Group, g%uint32(max(1, from)))
				}
			}
			return p
		}

		search := DefaultSearch()
		search.MinimumSupport = rapid.SampledFrom([]float64{1, 3}).Draw(t, "support")
		search.MinimumZ = 0
		search.FalseDiscovery = .5
		first, second := part(0, from), part(from, n)
		counted, err := first.Count(search)
		if err != nil {
			t.Fatal(err)
		}

		before := counted.Survey()
		if again := counted.Survey(); !reflect.DeepEqual(before, again) {
			t.Fatalf("%+v, then %+v", before, again)
		}

		tally := counted.counter
		if err := counted.Add(second); err != nil {
			t.Fatal(err)
		}
		if tally == counted.counter && n > from {
			quick++
		}

		all := &Rows{Space: r.Space, Error: r.Error, Codes: r.Codes}
		if r.Group != nil {
			all.Group = append(append([]uint32{}, first.Group...), second.Group...)
		}
		want, err := all.Survey(search)
		if got := counted.Survey(); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v: %+v, want %+v", err, got, want)
		}
	}

	for repetition := range 10 { // one check may draw no rows that can be added incrementally
		looptest.CheckAgain(t, repetition, property)
		if quick > 0 {
			return
		}
	}
	t.Error("all rows were counted again each time")
}

// That also holds for rows with the first unknown value, after a survey that removed large slices and cached their
// rows.
func TestAddedRowsWithTheFirstUnknownValue(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	s := &space.Space{}
	for _, levels := range []int{2, 2, 4, 2, 4, 2, 4, 2} {
		s.Factors = append(s.Factors, space.Factor{Kind: space.Categorical, Levels: make([]space.Level, levels)})
	}

	all := &Rows{Space: s, Codes: make([][]space.Code, len(s.Factors))}
	const first, more = 40_000, 10
	for i := range first + more {
		for f := range s.Factors {
			all.Codes[f] = append(all.Codes[f], space.Code(rng.IntN(len(s.Factors[f].Levels))))
		}
		rate := .05
		if all.Codes[7][i] == 1 {
			rate = .25
		}
		all.Error = append(all.Error, bernoulli(rng, rate))
	}

	all.Codes[1][first] = space.Unknown
	part := func(from, to int) *Rows {
		p := &Rows{Space: s, Error: all.Error[from:to]}
		for _, column := range all.Codes {
			p.Codes = append(p.Codes, column[from:to])
		}
		return p
	}

	search := DefaultSearch()
	search.Runs = 0
	counted, err := part(0, first).Count(search)
	if err != nil {
		t.Fatal(err)
	}

	counted.Survey()
	tally := counted.counter
	if err := counted.Add(part(first, first+more)); err != nil || counted.counter != tally {
		t.Fatal(err, "or all rows were counted again")
	}
	if len(tally.cachedLines) == 0 || len(tally.cachedLines[0].positions) < minCubeRemovalLines*len(s.Factors) {
		t.Fatal("no large slice was taken away")
	}

	want, err := all.Survey(search)
	if got := counted.Survey(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v: %+v, want %+v", err, got, want)
	}
}

// A survey does not depend on the order of the rows.
func TestRowsInAnyOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	r := clips(rng, 60, 20, 4, 3, func(codes []space.Code, clip float64) float64 {
		if codes[0] == 1 {
			return bernoulli(rng, .5)
		}
		return bernoulli(rng, .1*clip)
	})
	want, err := r.Survey(DefaultSearch())
	if err != nil || len(want.Findings) == 0 || want.Groups != 60 {
		t.Fatalf("%v %+v", err, want)
	}

	order := rng.Perm(len(r.Error))
	shuffled := &Rows{Space: r.Space, Error: Gather(r.Error, order), Group: Gather(r.Group, order)}
	for _, column := range r.Codes {
		shuffled.Codes = append(shuffled.Codes, Gather(column, order))
	}
	if got, err := shuffled.Survey(DefaultSearch()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v: %+v, want %+v", err, got, want)
	}
}
