package evidence

import (
	"math"
	"math/rand/v2"
	"testing"

	"hone/loop/space"
)

// A mixture that is full of a bad part of a slice does not make the slice bad:
// rows count by what deployment has of them.
func TestInDeployment(t *testing.T) {
	e := &Evidence{}
	add := func(code space.Code, source space.Source, weight float64, group uint32, rows, failures int64) {
		e.Append(Line{Codes: []space.Code{0, code}, Source: source, Origin: Synthetic, Weight: int64(weight * MicroUnits), Group: group, Rows: rows, Failures: failures})
	}

	// Deployment: a tenth is bad and fails half, the rest fails one in twenty.
	add(0, space.SourceTarget, 1, 0, 100, 50)
	add(1, space.SourceTarget, 1, 0, 900, 45)

	// The mixture: nine tenths are bad.
	add(0, space.SourceMixture, 1./9, 0, 900, 450)
	add(1, space.SourceMixture, 9, 0, 100, 5)
	e.Append(Line{Codes: []space.Code{0, 0}, Age: 1, Source: space.SourceTarget, Origin: Real, Rows: 10, Failures: 10})
	e.Sort()
	got := e.InDeployment(nil, 0, 0)
	mixture := 1000. * 1000 / (900./81 + 8100)
	if want := (1000*.095 + mixture*.095) / (1000 + mixture); math.Abs(got.Rate-want) > 1e-6 || math.Abs(got.Effective-1000-mixture) > .1 {
		t.Errorf("%+v, want %v of %v", got, want, 1000+mixture)
	}

	// In the bad part all weigh the same, and none of the 900 rows is lost.
	if got := e.InDeployment(space.Slice{{Factor: 1, Level: 0}}, 0, 0); math.Abs(got.Rate-.5) > 1e-6 || math.Abs(got.Effective-1000) > .1 {
		t.Errorf("the bad part: %+v", got)
	}
	if got := e.InDeployment(space.Slice{{Factor: 1, Level: 7}}, 0, 0); got != (Proportion{}) {
		t.Errorf("no row: %+v", got)
	}

	clips := &Evidence{}
	for g := range uint32(20) {
		clips.Append(Line{Codes: []space.Code{0}, Source: space.SourceTarget, Origin: Real, Group: g + 1, Rows: 10, Failures: int64(g % 2 * 10)})
		clips.Append(Line{Codes: []space.Code{1}, Source: space.SourceTarget, Origin: Real, Group: g + 1, Rows: 10, Failures: int64(g % 2 * 10)})
	}
	clips.Sort()
	if got := clips.InDeployment(nil, 0, 0); math.Abs(got.Effective-20) > 1e-9 || got.Rate != .5 {
		t.Errorf("400 rows of 20 clips: %+v", got)
	}
}

// The interval of a rate, and of a difference of two, holds the truth in 95 % of
// runs, also where rows of a group fail together.
func TestGroupedRateCoverage(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 9))
	for _, x := range []struct {
		groups, size int
		p            float64
	}{{400, 1, .1}, {100, 10, .3}, {300, 3, .05}, {60, 40, .5}} {
		sample := func(p float64) Interval {
			var g Grouped
			for range x.groups {
				n, k := float64(1+random.IntN(x.size)), 0.0
				together := random.Float64() < p
				for range int(n) {
					if fails := random.Float64() < p; random.Float64() < .3 && together || fails {
						k++
					}
				}
				g.Groups++
				g.N, g.K, g.NN, g.NK, g.KK = g.N+n, g.K+k, g.NN+n*n, g.NK+n*k, g.KK+k*k
			}
			return g.Rate()
		}

		// A row fails with its group in 3 of 10 cases, or by itself.
		truth := func(p float64) float64 { return .3*p + p - .3*p*p }
		const runs = 500
		held, difference := 0, 0
		for range runs {
			one, other := sample(x.p), sample(x.p/2)
			if one.Lower <= truth(x.p) && truth(x.p) <= one.Upper {
				held++
			}
			if d, want := one.Above(other), truth(x.p)-truth(x.p/2); d.Lower <= want && want <= d.Upper {
				difference++
			}
		}

		if held < 465 || held > 490 || difference < 465 || difference > 490 {
			t.Errorf("%d groups of up to %d rows that fail %v: %d of %d intervals hold the truth, and %d of differences", x.groups, x.size, x.p, held, runs, difference)
		}
	}

	if (Grouped{}).Rate() != (Interval{Upper: 1}) {
		t.Error("no row says something")
	}
}
