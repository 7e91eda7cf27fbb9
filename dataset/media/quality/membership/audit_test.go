package membership

import (
	"math"
	"math/rand/v2"
	"testing"
)

// ratios draws n ratios from 0.5 to 1.5, of which a share is replaced by leaked().
func ratios(random *rand.Rand, n int, share float64, leaked func() float64) []Record {
	all := make([]Record, n)
	for i := range all {
		if all[i] = (Record{0.5 + random.Float64(), random.Float64()}); random.Float64() < share {
			all[i].Ratio = leaked()
		}
	}
	return all
}

func TestTheIntervalCoversTheTrueRate(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, leak := range []float64{0, 0.02, 0.2} {
		truth, missed, widest := leak+(1-leak)*FalsePositives, 0, 0.0
		for range 200 {
			r := Audit(ratios(random, 1000, leak, func() float64 { return 0.1 }), ratios(random, 1000, 0, nil), 0)
			if truth < r.Lower || truth > r.Upper {
				missed++
			}
			widest = max(widest, r.Upper-r.Lower)
		}

		if missed > 10 || widest > 0.12 {
			t.Errorf("leak %v: %d of 200 intervals miss %v; the widest spans %v", leak, missed, truth, widest)
		}
	}
}

func TestTheFilterHidesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	const radius = 0.5
	inside, rim := func() float64 { return radius * random.Float64() }, func() float64 { return radius + 0.001*random.Float64() }

	// The filter leaves no sample inside a member's radius, but 6 % of the holdout have one.
	holdout := ratios(random, 2000, 0.06, inside)
	if r := Audit(ratios(random, 2000, 0, nil), holdout, radius); r.Attack != Hole || r.Lower < 0.04 {
		t.Errorf("the hole alone: %+v", r)
	}

	// Those 6 % use up the false positives of the attack Nearest, which then finds no copy at the rim.
	members := ratios(random, 2000, 0.3, rim)
	if r := Audit(members, holdout, radius); r.Attack != Rim || r.Lower < 0.25 {
		t.Errorf("copies just outside the radius: %+v", r)
	}

	members = ratios(random, 2000, 0, nil)
	for i := range 600 {
		members[i].Margin = 2
	}
	if r := Audit(members, holdout, radius); r.Attack != Margin || r.Lower < 0.25 {
		t.Errorf("copies that are no nearer than other samples: %+v", r)
	}
}

func TestAHarmlessDatasetMeetsTheSmallestBound(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	for _, size := range [][2]int{{300, 300}, {2000, 400}, {1000, 1000}} {
		bound, exceeded, near := SmallestBound(size[0], size[1]), 0, 0
		for range 200 {
			upper := Audit(ratios(random, size[0], 0, nil), ratios(random, size[1], 0, nil), 0).Upper
			if upper > bound {
				exceeded++
			} else if upper > bound/2 {
				near++
			}
		}

		if exceeded > 5 || near < 20 {
			t.Errorf("%v: of 200 audits, %d exceed %v and %d exceed half of it", size, exceeded, bound, near)
		}
	}
}

func TestASmallHoldoutShowsALargeLeak(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	if r := Audit(ratios(random, 200, 0.5, func() float64 { return 0.1 }), ratios(random, 200, 0, nil), 0); r.Lower < 0.1 || r.Lower > 0.5 {
		t.Errorf("%+v", r)
	}
	for range 100 {
		if r := Audit(ratios(random, 200, 0, nil), ratios(random, 200, 0, nil), 0); r.Lower > FalsePositives {
			t.Errorf("no leak: %+v", r)
		}
	}
}

func TestTooFewRecordsProveNothing(t *testing.T) {
	far := []Record{{Ratio: math.Inf(1)}}
	if r := Audit([]Record{{1, 1}}, []Record{{1, 1}}, 0); r.Lower != 0 || r.Upper != 1 {
		t.Errorf("one record each: %+v", r)
	}
	if r := Audit(far, far, 0); r.Rate != 0 || SmallestBound(1, 1) != 1 {
		t.Errorf("no sample near any record: %+v", r)
	}
}
