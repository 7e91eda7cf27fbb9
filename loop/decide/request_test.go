package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file specifies rounds whose budget lists the samples to make. They need no policy.

const requestSeed = 7

func requestBudget(requests ...space.Request) space.Budget {
	return space.Budget{Campaign: "c", Number: 1, Make: requests}
}

// forRandomRequests checks a property on rounds of random requests, which may overlap and repeat.
func forRandomRequests(t *testing.T, property func(*rapid.T, *space.Space, space.Budget, *space.Round)) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 3)
		b := requestBudget(drawRequests(t, s)...)
		b.Evaluation.Target = 3
		by := rapid.IntRange(-1, len(s.Factors)-1).Draw(t, "quota by")
		if by >= 0 && s.Factors[by].When == nil {
			b.QuotaBy = s.Factors[by].Name
		}

		r, err := Decide(s, nil, nil, nil, b, requestSeed)
		if isRejectionOf(err, "quota_by") {
			t.Skip("the constraints almost forbid a level")
		}
		if err != nil {
			t.Fatal(err)
		}

		property(t, s, b, &r)
	})
}

func drawRequests(t *rapid.T, s *space.Space) (requests []space.Request) {
	feasibility := space.NewFeasibility(s)
	for range rapid.IntRange(1, 6).Draw(t, "requests") {
		var slice space.Slice
		for f := range s.Factors {
			if rapid.Bool().Draw(t, "fix") {
				slice = append(slice, looptest.DrawPredicate(t, s, f))
			}
		}

		drawable, err := feasibility.Drawable(space.TargetMarginals(s), slice)
		if err != nil || !drawable || space.ValidatePredicates(s, "where", slice) != nil {
			slice = nil
		}
		requests = append(requests, space.Request{Slice: slice, Count: rapid.Uint64Range(1, 40).Draw(t, "count")})
	}
	return requests
}

func TestEachRequestGetsExactlyItsCount(t *testing.T) {
	forRandomRequests(t, func(t *rapid.T, _ *space.Space, b space.Budget, r *space.Round) {
		// The components follow the order of the requests. quota_by splits a request, and some parts may be empty.
		rest := trainingComponents(r)
		for i, request := range b.Make {
			made := uint64(0)
			for len(rest) > 0 && rest[0].Slice.Equal(request.Slice) && made+rest[0].Quota <= request.Count {
				made += rest[0].Quota
				rest = rest[1:]
			}
			checkEqual(t, fmt.Sprint("samples of request ", i), made, request.Count)
		}
		checkEqual(t, "components of no request", len(rest), 0)
		checkEqual(t, "evaluation samples", r.Quota(sample.Evaluation), b.Evaluation.Target)
	})
}

// I9.
func TestTheSharesOfRequestsArePositiveAndSumToOne(t *testing.T) {
	forRandomRequests(t, func(t *rapid.T, _ *space.Space, _ space.Budget, r *space.Round) {
		checkEqual(t, "sum of the shares", totalShare(trainingComponents(r)), space.Whole)
		for _, c := range trainingComponents(r) {
			checkAtLeast(t, "share in units of 2^-32", float64(c.Share), 1)
		}
	})
}

func TestTheSamplesOfARequestMatchItAndHaveWeights(t *testing.T) {
	forRandomRequests(t, func(t *rapid.T, s *space.Space, _ space.Budget, r *space.Round) {
		sampler := newSampler(t, s, r)
		for _, c := range trainingComponents(r) {
			for _, x := range firstScenarios(t, sampler, c, min(c.Quota, 3)) {
				if !c.Fixed().Matches(x.Codes) || !space.Feasible(s, x.Codes) {
					t.Fatalf("got %v, want a feasible scenario of %v", x.Codes, c.Fixed())
				}
				checkWeight(t, sampler, c.Number, x)
			}
		}
	})
}

// A weight compares the target with the mixture of all requests together.
func TestTheMeanWeightIsThePartOfTheTargetThatTheRequestsCover(t *testing.T) {
	forRandomRequests(t, func(t *rapid.T, s *space.Space, b space.Budget, r *space.Round) {
		sampler := newSampler(t, s, r)
		var covered, meanWeight float64
		for _, x := range allowedScenarios(s, r.Target) {
			density := sampler.Density(x.Codes)
			meanWeight += density * sampler.Weight(sample.Train, 0, x.Codes)
			if slices.ContainsFunc(b.Make, func(request space.Request) bool { return request.Slice.Matches(x.Codes) }) {
				covered += sampler.Target(x.Codes)
			} else {
				checkEqual(t, "density of a scenario that was not requested", density, 0)
			}
		}
		checkNear(t, "mean weight", meanWeight, covered, 1e-9)
	})
}

// I4.
func TestARoundOfRequestsIsReproducible(t *testing.T) {
	forRandomRequests(t, func(t *rapid.T, s *space.Space, b space.Budget, r *space.Round) {
		checkSameRound(t, "decided again", mustDecideWithSeed(t, s, nil, nil, nil, b, requestSeed), r)
	})
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	s := looptest.OneFactor(3)
	s.Factors = append(s.Factors,
		looptest.Categorical("class", "common", 1., "never", 0.),
		looptest.Categorical("class2", "a", .5, "b", .25, "c", .25),
	)
	for name, c := range map[string]struct {
		requests []space.Request
		quotaBy  string
		prefix   string
	}{
		"too many": {
			requests: slices.Repeat([]space.Request{{Count: 1}}, space.MaxRequests+1),
			prefix:   "make: 10001 requests",
		},
		"too many once they are split": {
			requests: slices.Repeat([]space.Request{{Count: 1}}, 4000),
			quotaBy:  "class2",
			prefix:   "quota_by: 4000 requests by 3 levels",
		},
		"no samples": {
			requests: []space.Request{{Count: 0}},
			prefix:   "make[0].count: 0 samples of everything",
		},
		"a level without a target share": {
			requests: []space.Request{{Count: 1}, {Slice: levelSlice(1, 1), Count: 1}},
			prefix:   "make[1].where: class=never has almost no share",
		},
		"an unknown level": {
			requests: []space.Request{{Slice: levelSlice(1, 2), Count: 1}},
			prefix:   `make[0].where: factor "class" has no level 2`,
		},
		"too small a share to split": {
			requests: []space.Request{{Count: 1}, {Count: 4_200_000_000}},
			quotaBy:  "class2",
			prefix:   "make[0].count: too small a part",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := requestBudget(c.requests...)
			b.QuotaBy = c.quotaBy

			_, err := Decide(s, nil, nil, nil, b, 1)

			if err == nil || !strings.HasPrefix(err.Error(), c.prefix) {
				t.Errorf("got error %v, want one that starts with %q", err, c.prefix)
			}
		})
	}
}

// rareLevels returns a space of 40 factors whose second level has a share of 1e-9, and the slice of all those levels.
func rareLevels(t *testing.T) (s *space.Space, rare space.Slice) {
	s = &space.Space{Name: "s"}
	for f := range 40 {
		s.Factors = append(s.Factors, looptest.Categorical(fmt.Sprint("f", f), "usual", 1-1e-9, "rare", 1e-9))
		rare = append(rare, space.Predicate{Factor: f, Level: 1})
	}
	mustBeValid(t, s)
	return s, rare
}

// rareLevelsWithPin is rareLevels with the first factor pinned to its usual level.
func rareLevelsWithPin(t *testing.T) (s *space.Space, rare space.Slice) {
	s, rare = rareLevels(t)
	s.Factors[0].Pin = new(0)
	mustBeValid(t, s)
	return s, rare
}

func TestARequestThatIsTooRareForAMeaningfulWeightIsRejected(t *testing.T) {
	s, rare := rareLevels(t)

	_, err := Decide(s, nil, nil, nil, requestBudget(space.Request{Slice: rare, Count: 3}), requestSeed)

	checkErrorContains(t, err, "has almost no share")
}

func TestARequestAtAnotherLevelOfAPinnedFactorIsRejected(t *testing.T) {
	s, rare := rareLevelsWithPin(t)

	_, err := Decide(s, nil, nil, nil, requestBudget(space.Request{Slice: rare[:1], Count: 3}), requestSeed)

	checkErrorContains(t, err, "never generated: the space pins f0=usual")
}

func TestAnEvaluationSetAtAnotherLevelOfAPinnedFactorIsRejected(t *testing.T) {
	s, rare := rareLevelsWithPin(t)
	plan := space.EvaluationPlan{Pinned: []space.Pinned{{Slice: rare[:1], Count: 3}}}

	err := space.ValidateEvaluationPlan(&plan, s)

	checkErrorContains(t, err, "the space pins f0=usual")
}

func TestAVeryRareRequestIsGenerated(t *testing.T) {
	unpinned, rare := rareLevels(t)
	pinned, _ := rareLevelsWithPin(t)
	for name, c := range map[string]struct {
		space *space.Space
		slice space.Slice
	}{
		"nine rare levels":                         {unpinned, rare[:9]},
		"eight rare levels beside a pinned factor": {pinned, rare[1:9]},
	} {
		t.Run(name, func(t *testing.T) {
			b := requestBudget(space.Request{Slice: c.slice, Count: 3})

			r := mustDecideWithSeed(t, c.space, nil, nil, nil, b, requestSeed)

			sampler := newSampler(t, c.space, r)
			x := firstScenarios(t, sampler, r.Components[0], 1)[0]
			checkEqual(t, "the sample matches the request", c.slice.Matches(x.Codes), true)
			checkWeight(t, sampler, 0, x)
		})
	}
}

// requestByWeather requests samples of one light, with quotas by weather. Fog in low light is almost forbidden.
func requestByWeather(t *testing.T, light string) (space.Round, error) {
	s := &space.Space{Name: "s", Factors: []space.Factor{
		looptest.Categorical("light", "low", .5, "day", .5),
		looptest.Categorical("weather", "dry", .5, "fog", .5),
		looptest.Categorical("hand", "none", .9995, "bare", .0005),
	}}
	s.Constraints = []space.Constraint{{
		When: []space.LevelSet{levelSet(0, 0), levelSet(1, 1)},
		Then: []space.LevelSet{levelSet(2, 1)},
	}}
	mustBeValid(t, s)

	b := requestBudget(space.Request{Slice: looptest.Slice(t, s, "light", light), Count: 100_000})
	b.QuotaBy = "weather"
	return Decide(s, nil, nil, nil, b, requestSeed)
}

// The level is part of the request, so it must not be dropped silently.
func TestARequestIsRejectedIfALevelOfQuotaByIsAlmostForbiddenInIt(t *testing.T) {
	_, err := requestByWeather(t, "low")

	checkErrorContains(t, err, "of light=low ∧ weather=fog")
}

func TestARequestIsSplitIfALevelOfQuotaByIsAlmostForbiddenOnlyElsewhere(t *testing.T) {
	r, err := requestByWeather(t, "day")
	if err != nil {
		t.Fatal(err)
	}

	checkEqual(t, "components", len(r.Components), 2)
}
