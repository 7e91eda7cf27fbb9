package evidence

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/space"
	"hone/tests/long"
)

// Rows that are added are counted as if they had been there from the start,
// whatever they bring, and a survey leaves nothing behind.
func TestAddedRowsAreCounted(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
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

		if err := counted.Add(second); err != nil {
			t.Fatal(err)
		}

		all := &Rows{Space: r.Space, Error: r.Error, Codes: r.Codes}
		if r.Group != nil {
			all.Group = append(append([]uint32{}, first.Group...), second.Group...)
		}
		want, err := all.Survey(search)
		if got := counted.Survey(); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v: %+v, want %+v", err, got, want)
		}
	})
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
