package decide

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// drawRequests asks for slices of any length, overlaps and repetitions included.
func drawRequests(t *rapid.T, s *space.Space) []space.Request {
	x, target := space.NewFeasibility(s), space.TargetMarginals(s)
	var requests []space.Request
	for range rapid.IntRange(1, 6).Draw(t, "requests") {
		var slice space.Slice
		for f := range s.Factors {
			if rapid.Bool().Draw(t, "fix") {
				slice = append(slice, looptest.DrawPredicate(t, s, f))
			}
		}

		ok, err := x.Drawable(target, slice)
		if err != nil || !ok || space.ValidatePredicates(s, "where", slice) != nil {
			slice = nil
		}
		requests = append(requests, space.Request{Slice: slice, Count: rapid.Uint64Range(1, 40).Draw(t, "count")})
	}

	return requests
}

// Each request gets exactly its count, in any number of parts, in scenarios that match it. The importance weight is
// that of deployment against all requests together.
func TestMakeKeepsItsPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 3)
		b := space.Budget{Campaign: "c", Number: 1, Make: drawRequests(t, s), Evaluation: space.EvaluationPlan{Target: 3}}
		if by := rapid.IntRange(-1, len(s.Factors)-1).Draw(t, "quota by"); by >= 0 && s.Factors[by].When == nil {
			b.QuotaBy = s.Factors[by].Name
		}

		r, err := Decide(s, nil, nil, nil, b, 7)
		if refusal := new(invalid.Error); errors.As(err, &refusal) && refusal.Field == "quota_by" {
			t.Skip("the constraints all but forbid a level")
		}
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Decide(s, nil, nil, nil, b, 7); err != nil || again.Digest() != r.Digest() {
			t.Fatalf("decided again it is another round: %v", err)
		}

		checkRequests(t, s, &r, b)
		sampler, err := space.NewSampler(s, &r)
		if err != nil {
			t.Fatal(err)
		}

		var covered, mean float64
		for _, x := range looptest.Enumerate(s, r.Target) {
			if !looptest.Allowed(s, x.Codes) {
				continue
			}

			pi, q := sampler.Target(x.Codes), sampler.Density(x.Codes)
			inside := false
			for _, request := range b.Make {
				inside = inside || request.Slice.Matches(x.Codes)
			}

			if inside {
				covered += pi
			}
			if q > 0 && !inside {
				t.Fatalf("%v is made, and nobody asked for it", x.Codes)
			}
			mean += q * sampler.Weight(sample.Train, 0, x.Codes)
		}

		if math.Abs(mean-covered) > 1e-9 {
			t.Fatalf("weights average to %v, the requests cover %v of deployment", mean, covered)
		}
	})
}

// checkRequests counts the components of each request, and draws some of each.
func checkRequests(t *rapid.T, s *space.Space, r *space.Round, b space.Budget) {
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	at, made, shares := 0, uint64(0), uint64(0)
	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain != sample.Train {
			continue
		}
		if c.Share == 0 {
			t.Fatalf("component %d has no share", i)
		}
		if made == b.Make[at].Count && (c.Quota > 0 || !c.Slice.Equal(b.Make[at].Slice)) {
			at, made = at+1, 0
		}
		if !c.Slice.Equal(b.Make[at].Slice) {
			t.Fatalf("component %d is of %v; request %d, of %v, has %d of %d", i, c.Slice, at, b.Make[at].Slice, made, b.Make[at].Count)
		}

		made += c.Quota
		shares += c.Share
		for index := range min(c.Quota, 3) {
			x, err := sampler.Scenario(sample.Train, c.Number, index)
			if err != nil || !c.Fixed().Matches(x.Codes) || !space.Feasible(s, x.Codes) {
				t.Fatalf("component %d, index %d: %v, %v", i, index, x.Codes, err)
			}
			if w := sampler.Weight(sample.Train, c.Number, x.Codes); !(w > 0) || math.IsInf(w, 0) {
				t.Fatalf("importance weight %v", w)
			}
		}
	}

	if at != len(b.Make)-1 || made != b.Make[at].Count || shares != space.Whole {
		t.Fatalf("%d of request %d made, of %d; shares sum to %d", made, at, b.Make[at].Count, shares)
	}
	if r.Quota(sample.Evaluation) != b.Evaluation.Target {
		t.Fatalf("%d evaluation samples", r.Quota(sample.Evaluation))
	}
}

func TestMakeRefusals(t *testing.T) {
	s := looptest.OneFactor(3)
	s.Factors = append(s.Factors, looptest.Categorical("class", "common", 1., "never", 0.))
	many := make([]space.Request, space.MaxRequests+1)
	for i := range many {
		many[i].Count = 1
	}

	for _, c := range []struct {
		name     string
		requests []space.Request
		by       string
		want     string
	}{
		{"too many", many, "", "make: 10001 requests"},
		{"too many once split", many[:4_000], "class2", "quota_by: 4000 requests by 3 levels"},
		{"nothing", []space.Request{{Count: 0}}, "", "make[0].count: 0 samples of everything"},
		{"never in deployment", []space.Request{{Count: 1}, {Slice: space.Slice{{Factor: 1, Level: 1}}, Count: 1}}, "", "make[1].where: class=never has almost no share"},
		{"no such level", []space.Request{{Slice: space.Slice{{Factor: 1, Level: 2}}, Count: 1}}, "", `make[0].where: factor "class" has no level 2`},
		{"too small a part", []space.Request{{Count: 1}, {Count: 4_200_000_000}}, "class2", "make[0].count: too small a part"},
	} {
		sp := *s
		sp.Factors = append(sp.Factors, looptest.Categorical("class2", "a", .5, "b", .25, "c", .25))
		_, err := Decide(&sp, nil, nil, nil, space.Budget{Campaign: "c", Number: 1, Make: c.requests, QuotaBy: c.by}, 1)
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
}

// The largest list is decided in well under a second.
func BenchmarkMake(b *testing.B) {
	s := looptest.OneFactor(3)
	for range 9 {
		s.Factors = append(s.Factors, looptest.Categorical("f"+string(rune('a'+len(s.Factors))), "a", .5, "b", .25, "c", .25))
	}

	requests := make([]space.Request, space.MaxRequests)
	for i := range requests {
		requests[i] = space.Request{Slice: space.Slice{{Factor: 1, Level: i % 3}, {Factor: 2, Level: i / 3 % 3}, {Factor: 3, Level: i / 9 % 3}, {Factor: 4, Level: i / 27 % 3}}, Count: 1}
	}

	for b.Loop() {
		if _, err := Decide(s, nil, nil, nil, space.Budget{Campaign: "c", Number: 1, Make: requests}, 1); err != nil {
			b.Fatal(err)
		}
	}
}

// An infeasible request is rejected at once, with the reason: it is at another level of a pinned factor, or so rare
// that its importance weight would be meaningless.
func TestNeverMade(t *testing.T) {
	s := &space.Space{Name: "s"}
	var rare space.Slice
	for f := range 40 {
		s.Factors = append(s.Factors, space.Factor{Name: fmt.Sprint("f", f), Kind: space.Categorical,
			Levels: []space.Level{{Name: "usual", Target: 1 - 1e-9}, {Name: "rare", Target: 1e-9}}})
		rare = append(rare, space.Predicate{Factor: f, Level: 1})
	}

	pinned := *s
	pinned.Factors = slices.Clone(s.Factors)
	pinned.Factors[0].Pin = new(int)

	for _, test := range []struct {
		space *space.Space
		slice space.Slice
		want  string
	}{
		{s, rare, "has almost no share"}, {&pinned, rare[:1], "never generated: the space pins f0=usual"},
		{s, rare[:9], ""}, {&pinned, rare[1:9], ""},
	} {
		if err := test.space.Validate(); err != nil {
			t.Fatal(err)
		}

		made := space.Budget{Campaign: "c", Number: 1, Make: []space.Request{{Slice: test.slice, Count: 3}}}
		r, err := Decide(test.space, nil, nil, nil, made, 7)
		if test.want != "" {
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%d predicates: %v, want %q", len(test.slice), err, test.want)
			}
			continue
		}

		if err != nil {
			t.Fatal(err)
		}
		sampler, err := space.NewSampler(test.space, &r)
		if err != nil {
			t.Fatal(err)
		}

		x, err := sampler.Scenario(sample.Train, 0, 0)
		if w := sampler.Weight(sample.Train, 0, x.Codes); err != nil || !(w > 0) || !test.slice.Matches(x.Codes) {
			t.Errorf("%d predicates: weight %v, %v", len(test.slice), w, err)
		}
	}

	shown := space.EvaluationPlan{Pinned: []space.Pinned{{Slice: rare[:1], Count: 3}}}
	if err := space.ValidateEvaluationPlan(&shown, &pinned); err == nil || !strings.Contains(err.Error(), "the space pins f0=usual") {
		t.Errorf("a pinned set: %v", err)
	}
}

// A level that the constraints almost exclude from a request cannot get its own quota. It is part of the request, so
// it is not silently dropped.
func TestMakeLosesNoLevel(t *testing.T) {
	s := &space.Space{Name: "s", Factors: []space.Factor{looptest.Categorical("light", "low", .5, "day", .5), looptest.Categorical("weather", "dry", .5, "fog", .5), looptest.Categorical("hand", "none", .9995, "bare", .0005)}}
	s.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: []int{0}}, {Factor: 1, Levels: []int{1}}}, Then: []space.LevelSet{{Factor: 2, Levels: []int{1}}}}}
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}

	b := space.Budget{Campaign: "c", Number: 1, QuotaBy: "weather", Make: []space.Request{{Slice: looptest.Slice(t, s, "light", "low"), Count: 100_000}}}
	if _, err := Decide(s, nil, nil, nil, b, 7); err == nil || !strings.Contains(err.Error(), "of light=low ∧ weather=fog") {
		t.Errorf("decided: %v", err)
	}
	b.Make[0].Slice = looptest.Slice(t, s, "light", "day")
	if r, err := Decide(s, nil, nil, nil, b, 7); err != nil || len(r.Components) != 2 {
		t.Errorf("%v: %s", err, r.Canonical())
	}
}
