package space_test

import (
	"math"
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Thresholds are monotone and end at the whole; a positive weight has a positive
// mass, a zero weight none; and no mass is off by more than rounding and what
// the smallest masses took.
func checkQuantised(t rapid.TB, weights []float64) {
	m := space.Quantise(weights)
	if !space.ValidMarginal(m) {
		t.Fatalf("quantise(%v) = %v", weights, m)
	}

	total, positive := 0.0, 0
	for _, w := range weights {
		total += w
		if w > 0 {
			positive++
		}
	}

	sum := uint64(0)
	for l, w := range weights {
		sum += space.LevelMass(m, l)
		if (space.LevelMass(m, l) > 0) != (w > 0) {
			t.Fatalf("weight %v has mass %d", w, space.LevelMass(m, l))
		}
		if off := math.Abs(float64(space.LevelMass(m, l)) - w/total*space.Whole); off > float64(positive)+1 {
			t.Fatalf("weight %v of %v has mass %d, off by %v", w, total, space.LevelMass(m, l), off)
		}
	}

	if sum != space.Whole {
		t.Fatalf("masses sum to %d", sum)
	}
}

func TestQuantise(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkQuantised(t, looptest.DrawWeights(t)) })
	many := make([]float64, space.MaxLevels)
	for l := range many {
		many[l] = 1 / float64(len(many))
	}

	checkQuantised(t, many)
	for l := range many {
		many[l] = 1e-200
	}

	many[0] = 1
	checkQuantised(t, many) // a run of minimal masses at the end
	many[0], many[space.MaxLevels-1] = 1e-200, 1
	checkQuantised(t, many) // and at the beginning
	many[space.MaxLevels-1], many[space.MaxLevels/2] = 0, 1
	checkQuantised(t, many)
	checkQuantised(t, []float64{5})
	checkQuantised(t, []float64{0, 0, .3, 0})
	checkQuantised(t, []float64{math.SmallestNonzeroFloat64, 1})
}

// at is the inverse of the thresholds: every level gets the points of its mass,
// and the fraction rises from 0 inside it.
func TestMarginalAt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := space.Quantise(looptest.DrawWeights(t))
		l := rapid.IntRange(0, len(m)-1).Draw(t, "level")
		if space.LevelMass(m, l) == 0 {
			return
		}

		low := m[l] - space.LevelMass(m, l)
		for _, offset := range []uint64{0, space.LevelMass(m, l) / 2, space.LevelMass(m, l) - 1} {
			level, fraction := space.InverseCDF(m, uint32(low+offset))
			want := new(big.Int).Lsh(new(big.Int).SetUint64(offset), 32)
			want.Div(want, new(big.Int).SetUint64(space.LevelMass(m, l)))
			if level != l || uint64(fraction) != want.Uint64() {
				t.Fatalf("point %d: level %d fraction %d, want %d %v", low+offset, level, fraction, l, want)
			}
		}
	})
}

// restrict keeps the proportions of the levels in the set, and only them; what
// had mass keeps mass.
func TestRestrict(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := space.Quantise(looptest.DrawWeights(t))
		set := space.LevelSet{}
		total := uint64(0)
		for l := range m {
			if rapid.Bool().Draw(t, "in") {
				set.Levels = append(set.Levels, l)
				total += space.LevelMass(m, l)
			}
		}

		got := space.RestrictMarginal(m, &set)
		if (got == nil) != (total == 0) {
			t.Fatalf("restrict gave %v of mass %d", got, total)
		}
		if got == nil {
			return
		}
		if !space.ValidMarginal(got) {
			t.Fatalf("restrict gave %v", got)
		}

		for l := range m {
			in := set.Contains(l)
			if (space.LevelMass(got, l) > 0) != (in && space.LevelMass(m, l) > 0) {
				t.Fatalf("level %d: in the set %v, mass %d became %d", l, in, space.LevelMass(m, l), space.LevelMass(got, l))
			}
			if want := float64(space.LevelMass(m, l)) / float64(total) * space.Whole; in && math.Abs(float64(space.LevelMass(got, l))-want) > 1 {
				t.Fatalf("level %d has mass %d, want %v", l, space.LevelMass(got, l), want)
			}
		}
	})
}

func TestMarginalRefusals(t *testing.T) {
	for _, m := range []space.Marginal{nil, {}, {space.Whole - 1}, {5, 4, space.Whole}, {space.Whole, space.Whole + 1}, {space.Whole + 1}} {
		if space.ValidMarginal(m) {
			t.Errorf("%v is valid", m)
		}
	}
}

// condition fixes a slice and makes its factors present: its mass is that of an
// enumeration, and what it leaves is the conditional distribution.
func TestConditionEqualsItsTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 5, 4)
		marginals := space.BaseMarginals(s, rapid.SampledFrom([]float64{0, .3}).Draw(t, "floor"))

		slice := looptest.DrawSlice(t, s, 3)
		want := 0.0
		all := looptest.Enumerate(s, marginals)
		for _, x := range all {
			if slice.Matches(x.Codes) {
				want += x.P
			}
		}

		out, mass := space.ConditionOn(s, marginals, slice)
		if (out == nil) != (want == 0) || out != nil && !looptest.Near(mass, want) {
			t.Fatalf("mass of %s: %v, want %v", s.Describe(slice), mass, want)
		}
		if out == nil {
			return
		}

		inside := 0.0
		conditional := looptest.Enumerate(s, out)
		for i, x := range all {
			want := 0.0
			if slice.Matches(x.Codes) {
				want = x.P / mass
			}
			inside += conditional[i].P
			if math.Abs(conditional[i].P-want) > 1e-8 { // restrict rounds to 32 bits
				t.Fatalf("%v has probability %v in %s, want %v", x.Codes, conditional[i].P, s.Describe(slice), want)
			}
		}

		if !looptest.Near(inside, 1) {
			t.Fatalf("conditional probabilities sum to %v", inside)
		}
	})
}
