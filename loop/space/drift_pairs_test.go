package space_test

import (
	"math/rand/v2"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// pairsSeen draws things whose first two factors go together as by(first) says, and counts them by
// pairs of factors.
func pairsSeen(sp *space.Space, r *rand.Rand, things int, counts map[[4]int]float64, by func(codes []int)) (all []space.PairSighting) {
	draw := func(f int) int {
		u := r.Float64()
		for l, level := range sp.Factors[f].Levels {
			if u -= level.Target; u < 0 {
				return l
			}
		}
		return 0
	}

	for range things {
		codes := []int{draw(0), draw(1), draw(2), draw(3)}
		by(codes)
		for g := range codes {
			for f := range g {
				counts[[4]int{f, g, codes[f], codes[g]}]++
			}
		}
	}

	for g := range 4 {
		for f := range g {
			for a := range sp.Factors[f].Levels {
				for b := range sp.Factors[g].Levels {
					all = append(all, space.PairSighting{Factors: [2]int{f, g}, Levels: [2]int{a, b}, Things: counts[[4]int{f, g, a, b}]})
				}
			}
		}
	}
	return all
}

func driftedPairs(t *testing.T, space *space.Space, seen []space.PairSighting) (pairs []space.PairDrift) {
	t.Helper()
	all, err := space.DriftOfPairs(seen)
	if err != nil {
		t.Fatal(err)
	}

	for _, p := range all {
		if p.Drifted {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// Metal comes to lie in the dark, and no more of it, nor is it darker: only the pair tells. Darkness
// that comes over everything is a drift of light, and of no pair.
func TestPairsDrift(t *testing.T) {
	space, r := driftSpace(), rand.New(rand.NewPCG(1, 2))
	dark := func(codes []int) { // metal swaps its light with what is drawn next
		if codes[2] == 1 && r.Float64() < .5 {
			codes[0] = 0
		} else if codes[0] == 0 && codes[2] == 0 && r.Float64() < .66 {
			codes[0] = 2
		}
	}
	seen := pairsSeen(space, r, 1000, map[[4]int]float64{}, dark)
	found := driftedPairs(t, space, seen)
	if len(found) != 1 || found[0].Factors != [2]int{0, 2} || found[0].Cells[0].Levels[0] != 0 {
		t.Errorf("metal in the dark is %+v", found)
	}

	over := func(codes []int) {
		if r.Float64() < .5 {
			codes[0] = 0
		}
	}
	if found := driftedPairs(t, space, pairsSeen(space, r, 2000, map[[4]int]float64{}, over)); len(found) > 0 {
		t.Errorf("darkness over everything is a drift of pairs: %+v", found)
	}
}

// Repeated checks of a deployment that matches the target give a false alarm for a pair or a slice in at most 1% of
// cases. The rest of the false alarm rate is allotted to the factors.
func TestNothingTogetherNoAlarm(t *testing.T) {
	t.Parallel()
	sp := driftSpace()
	sp.Factors = sp.Factors[:4]

	slice := space.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 1}}
	alarms := 0
	for seed := range 300 {
		r, counts := rand.New(rand.NewPCG(uint64(seed), 3)), map[[4]int]float64{}
		things, found := 0, false
		for _, more := range []int{20, 30, 50, 100, 200, 300, 500, 800} {
			seen := pairsSeen(sp, r, more, counts, func([]int) {})
			things += more
			slices, err := sp.DriftOfSlices([]space.SliceSighting{{slice, space.Presence{counts[[4]int{0, 1, 0, 1}], float64(things)}}})
			if err != nil {
				t.Fatal(err)
			}
			found = found || len(driftedPairs(t, sp, seen)) > 0 || slices[0].Drifted
		}

		if found {
			alarms++
		}
	}

	if alarms > 3 {
		t.Errorf("a drift in %d of 300 streams without any", alarms)
	}
}

// A slice of several conditions is compared by itself.
func TestSliceDrifts(t *testing.T) {
	sp := driftSpace()
	slice := space.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 0}, {Factor: 2, Level: 1}} // 2 %
	for count, want := range map[float64]bool{20: false, 60: true} {
		d, err := sp.DriftOfSlices([]space.SliceSighting{{slice, space.Presence{count, 1000}}})
		if err != nil || d[0].Drifted != want {
			t.Errorf("%v of 1,000 things in %s: %+v, %v", count, sp.Describe(slice), d, err)
		}
	}
}

// Of a slice with a factor that not everything has, the share is the same however many say its level.
func TestPresenceAmong(t *testing.T) {
	for _, c := range []struct{ count, told, untold, absent, share float64 }{{20, 100, 0, 100, .1}, {10, 50, 50, 100, .1}, {0, 0, 100, 100, 0}, {0, 0, 0, 100, 0}} {
		p := space.PresenceAmong(c.count, c.told, c.untold, c.absent)
		if !looptest.Near(p.Share(), c.share) {
			t.Errorf("%+v: %v", c, p)
		}
		if known := c.untold < c.told+c.untold || c.untold == 0; known != (p.Of > 0) {
			t.Errorf("%+v: of %v things", c, p.Of)
		}
	}
}

// If the target puts everything in a slice, the observations outside it are the unexpected ones.
func TestCertainSliceDrifts(t *testing.T) {
	sp := &space.Space{Name: "parts", Factors: []space.Factor{
		{Name: "ground", Kind: space.Categorical, Levels: []space.Level{{Name: "plain", Target: 1}, {Name: "metal"}}},
	}}
	for count, want := range map[float64]bool{1000: false, 0: true} {
		d, err := sp.DriftOfSlices([]space.SliceSighting{{space.Slice{{}}, space.Presence{count, 1000}}})
		if err != nil || d[0].Drifted != want || (d[0].Evidence > 1) != want {
			t.Errorf("%v of 1,000 things in the slice: %+v, %v", count, d, err)
		}
	}
}
