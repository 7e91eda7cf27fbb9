package loop

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The divergence is the exact one, whatever the seed, where constraints reject so many
// draws that points are no longer of low discrepancy: half of those of this curriculum
// are drawn again. By points alone it was off by up to 3 %, and I9's trust region with
// it.
func TestDivergenceUnderConstraintsIsExact(t *testing.T) {
	s := &Space{Name: "rejecting", Version: 1, Factors: []Factor{
		{Name: "f", Kind: Ordinal, Levels: []Level{{Name: "l0", Target: .5}, {Name: "l1"}, {Name: "l2"}, {Name: "l3", Target: .5}}},
		{Name: "g", Kind: Ordinal, Levels: []Level{{Name: "l0"}, {Name: "l1", Target: .5}, {Name: "l2"}, {Name: "l3", Target: .5}},
			When: &LevelSet{Factor: 0, Levels: []int{0, 3}}},
	}, Constraints: []Constraint{{When: []LevelSet{{Factor: 0, Levels: []int{1, 2}}}}}}
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}
	base := s.baseMarginals(.01)
	even := s.tilted(base, s.tilt(base, s.baseMarginals(1)))
	slice := Slice{{Factor: 1, Level: 0}}
	parts := []mixturePart{{over: OverBase}, {over: OverBase, cell: cell{slice: slice}}, {over: OverCurriculum}}
	for name, to := range map[string]mixture{
		"a curriculum": {shares: []float64{.38, 0, .62}, curriculum: even},
		"a slice":      {shares: []float64{.7, .3, 0}},
		"both":         {shares: []float64{.5, .2, .3}, curriculum: even},
	} {
		for seed := range uint64(20) {
			r := &Round{Number: 1, Seed: seed, Base: base, Target: s.targetMarginals()}
			d := decision{space: s, round: r, feasibility: s.feasibility()}
			from := mixture{shares: []float64{1, 0, 0}}
			parts, to, from := parts, to, from
			if to.curriculum == nil {
				parts, to.shares, from.shares = parts[:2], to.shares[:2], from.shares[:2]
			}
			k, err := d.compare(parts, from, to)
			if err != nil {
				t.Fatal(err)
			}
			previous, next := *r, *r
			previous.Components, next.Curriculum = []Component{{Share: whole}}, to.curriculum
			thresholds := quantise(to.shares)
			for i := range parts {
				if share := thresholds.mass(i); share > 0 {
					next.Components = append(next.Components, Component{Number: i, Over: parts[i].over, Slice: parts[i].cell.slice, Share: share})
				}
			}
			want := divergence(t, s, &next, &previous)
			if got, err := k.of(to); err != nil || math.Abs(got-want) > 1e-8 {
				t.Errorf("%s, seed %d: divergence %v (%v), by enumeration %v", name, seed, got, err, want)
			}
		}
	}
}

// What is listed of a part is all that an enumeration says it has, each once, and
// whatever does not fit is not listed at all.
func TestListEqualsItsTwin(t *testing.T) {
	several := 0
	rapid.Check(t, func(t *rapid.T) {
		s := drawValid(t, 5, 4)
		x, r := s.feasibility(), &Round{Base: s.baseMarginals(rapid.SampledFrom([]float64{0, .2, 1}).Draw(t, "floor"))}
		p, err := newPart(x, r, &Component{}, nil)
		if err != nil {
			t.Skip(err)
		}
		want := map[string]bool{}
		for _, x := range enumerate(s, r.Base) {
			if x.p > 0 && allowed(s, x.codes) {
				want[key(x.codes)] = true
			}
		}
		listed := p.list(math.MaxInt)
		got := map[string]bool{}
		for _, codes := range listed {
			if p.density(codes).of == 0 {
				continue
			}
			if name := key(codes); got[name] || !want[name] {
				t.Fatalf("%v is listed, and should not be, or is twice: %v", codes, want)
			} else {
				got[name] = true
			}
		}
		if len(got) != len(want) {
			t.Fatalf("%d scenarios are listed, want %d", len(got), len(want))
		}
		if len(want) > 1 {
			several++
		}
		if less := p.list(len(listed) - 1); less != nil {
			t.Fatalf("%d are listed where one fewer may be", len(less))
		}
		if slices.ContainsFunc(listed, func(codes []Code) bool { return !allowed(s, codes) }) {
			t.Fatal("what is forbidden is listed")
		}
	})
	if several < 20 {
		t.Errorf("only %d spaces have several scenarios", several)
	}
}
