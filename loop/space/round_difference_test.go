package space_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// I4: what differs is named by its place, with both values.
func TestDifferences(t *testing.T) {
	r := looptest.ReplayedRound()
	for name, x := range map[string]struct {
		change   func(*space.Round)
		fields   []string
		distance float64
	}{
		"nothing": {func(*space.Round) {}, nil, 0},
		"a share": {func(o *space.Round) { o.Components[1].Share += 1 << 28 }, []string{"components[1].share"}, 1. / 16},
		"another slice": {func(o *space.Round) { o.Components[2].Slice = space.Slice{{Factor: 1, Level: 1}} },
			[]string{"components[2].slice[0].level"}, 1. / 4},
		"a component more": {func(o *space.Round) {
			o.Components = append(o.Components, space.Component{Domain: sample.Evaluation, Number: 1})
		},
			[]string{"components[4]"}, 0},
		"a note less":      {func(o *space.Round) { o.Notes = o.Notes[:1] }, []string{"notes[1]"}, 0},
		"no notes":         {func(o *space.Round) { o.Notes = nil }, []string{"notes"}, 0},
		"a kind":           {func(o *space.Round) { o.Curriculum = []space.Marginal{{space.Whole}} }, []string{"curriculum"}, 0},
		"order of numbers": {func(o *space.Round) { o.Step, o.KL = .5, .25 }, []string{"kl", "step"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			other := looptest.ReplayedRound()
			x.change(&other)

			var fields []string
			for _, d := range r.Differences(&other, 9) {
				fields = append(fields, d.Field)
				if d.Was == d.Is || len(d.Was) > space.MaxDifference+len("…") || !json.Valid([]byte(`"`+strings.ReplaceAll(d.Was, `"`, "")+`"`)) {
					t.Errorf("%+v", d)
				}
			}

			if !slices.Equal(fields, x.fields) {
				t.Errorf("differs in %v, want %v", fields, x.fields)
			}
			if got := r.ShareDistance(&other); got != x.distance || other.ShareDistance(&r) != got {
				t.Errorf("shares differ by %v, want %v", got, x.distance)
			}
			if len(x.fields) > 1 && len(r.Differences(&other, 1)) != 1 {
				t.Error("more than the limit")
			}
		})
	}
}

// There are differences exactly where the bytes differ.
func TestDifferencesAreTheBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string) space.Round {
			r := looptest.ReplayedRound()
			r.Components[0].Share = rapid.Uint64Range(space.Whole-2, space.Whole).Draw(t, name+" share")
			r.KL = rapid.SampledFrom([]float64{0, 1e-9, 1e21}).Draw(t, name+" kl")
			r.Notes = r.Notes[:rapid.IntRange(0, 2).Draw(t, name+" notes")]
			return r
		}
		a, b := draw("a"), draw("b")
		if same := a.Digest() == b.Digest(); same != (len(a.Differences(&b, 9)) == 0) {
			t.Fatalf("equal bytes: %v, differences %v", same, a.Differences(&b, 9))
		}
	})
}
