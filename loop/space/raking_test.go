package space_test

import (
	"math"
	"slices"
	"testing"

	"hone/loop/space"
)

func TestRakingGivesLevelsTheirShares(t *testing.T) {
	type byCode = map[space.Code]float64
	for name, c := range map[string]struct {
		samples byCode
		shares  []float64
		weights byCode
	}{
		"unequal counts":          {byCode{0: 80, 1: 20}, []float64{.5, .5}, byCode{0: .625, 1: 2.5}},
		"a bounded weight":        {byCode{0: 999, 1: 1}, []float64{.5, .5}, byCode{1: 10}},
		"a share of zero":         {byCode{0: 50, 1: 50}, []float64{1, 0}, byCode{0: 2, 1: 0}},
		"a level without samples": {byCode{0: 50, space.Absent: 50}, []float64{.5, .5}, byCode{0: 1, space.Absent: 1}},
		"no wanted level":         {byCode{1: 50}, []float64{1, 0}, byCode{1: 1}},
		"unknown levels": {
			byCode{0: 8, 1: 2, space.Unknown: 90}, []float64{.5, .5}, byCode{0: .625, 1: 2.5, space.Unknown: 1},
		},
	} {
		var samples [][]space.Code
		for code, n := range c.samples {
			samples = append(samples, slices.Repeat([][]space.Code{{code}}, int(n))...)
		}

		raking := space.Rake(samples, [][]float64{c.shares})

		for code, want := range c.weights {
			if got := raking.Weight([]space.Code{code}); !(math.Abs(got-want) < 1e-9) {
				t.Errorf("%s: code %d has the weight %v, want %v", name, code, got, want)
			}
		}
	}
}

func TestRakingFitsCorrelatedFactorsTogether(t *testing.T) {
	samples := [][]space.Code{{0, 0}, {0, 0}, {0, 1}, {1, 0}, {1, 1}, {1, 1}}
	shares := [][]float64{{.8, .2}, {.4, .6}}

	raking := space.Rake(samples, shares)

	for f := range shares {
		got := 0.0
		for _, codes := range samples {
			if codes[f] == 0 {
				got += raking.Weight(codes) / float64(len(samples))
			}
		}
		if math.Abs(got-shares[f][0]) > .002 {
			t.Errorf("factor %d has the share %v, want %v", f, got, shares[f][0])
		}
	}
}
