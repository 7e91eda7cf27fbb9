package decide

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

func glyphs() *space.Space { return looptest.UniformSpace("class", 4, "font", 8, "blur", 3, "idle", 5) }

// scored is evidence of n scenarios of the target, with a score and standard normal noise each.
func scored(t rapid.TB, s *space.Space, n int, seed uint64, score func(codes []space.Code) float64) *evidence.Evidence {
	t.Helper()
	scenarios, err := s.Draw(nil, n, seed)
	if err != nil {
		t.Fatal(err)
	}

	random := rand.New(rand.NewPCG(seed, 1))
	scores := evidence.SampleScores{Model: "m@1", Scored: int64(n), Codes: make([][]space.Code, len(s.Factors))}
	for _, x := range scenarios {
		for f, code := range x.Codes {
			scores.Codes[f] = append(scores.Codes[f], code)
		}
		scores.Values = append(scores.Values, score(x.Codes)+random.NormFloat64())
	}

	scores.Sort()
	return &evidence.Evidence{Scores: []evidence.SampleScores{scores}}
}

// ownFont scores a sample high if it has its class's own font, and lower the more it is blurred.
func ownFont(codes []space.Code) float64 {
	score := -.5 * float64(codes[2])
	if codes[1] == codes[0] {
		score += 2
	}
	return score
}

func nextRound(t testing.TB, s *space.Space, p *Policy, previous *space.Round, e *evidence.Evidence, quotaBy string) *space.Round {
	t.Helper()
	b := space.Budget{Campaign: "c", Number: 2, Train: 4000, QuotaBy: quotaBy, Revision: space.LatestRevision}
	r, err := Decide(s, p, previous, e, b, 1)
	if err != nil {
		t.Fatal(err)
	}
	return &r
}

// drawnShare is the part of a round's training samples that lie in a slice.
func drawnShare(t testing.TB, s *space.Space, r *space.Round, slice space.Slice) float64 {
	t.Helper()
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	n := 0
	for _, c := range r.Components {
		for i := uint64(0); i < c.Quota && c.Domain == sample.Train; i++ {
			x, err := sampler.Scenario(sample.Train, c.Number, i)
			if err != nil {
				t.Fatal(err)
			}
			if slice.Matches(x.Codes) {
				n++
			}
		}
	}
	return float64(n) / float64(r.Quota(sample.Train))
}

func noted(t testing.TB, r *space.Round, text string) {
	t.Helper()
	if !slices.ContainsFunc(r.Notes, func(note string) bool { return strings.Contains(note, text) }) {
		t.Errorf("no note says %q: %q", text, r.Notes)
	}
}

// Scores alone tilt a round, with the default policy: within each class, whether quota_by
// names it or not. Class shares, the floor and factors without an effect stay.
func TestScoresTiltWithinClasses(t *testing.T) {
	s := glyphs()
	for _, quotaBy := range []string{"class", ""} {
		r := nextRound(t, s, policy(), nil, scored(t, s, 2000, 1, ownFont), quotaBy)
		if r.Tilt == nil || r.Tilt.By == nil || r.Evidence.IsZero() {
			t.Fatalf("quota_by %q: %s", quotaBy, r.Canonical())
		}

		for _, c := range []struct {
			slice     []string
			low, high float64
		}{
			{[]string{"class", "2"}, .245, .255},
			{[]string{"class", "2", "font", "2"}, .15, .21},
			{[]string{"class", "2", "font", "1"}, .25 * .2 / 8 * .7, .02}, // the floor, but for sampling
			{[]string{"blur", "0"}, .55, .87},
			{[]string{"blur", "2"}, .2 / 3 * .95, .15},
			{[]string{"idle", "3"}, .15, .25},
		} {
			if share := drawnShare(t, s, r, looptest.Slice(t, s, c.slice...)); share < c.low || share > c.high {
				t.Errorf("quota_by %q: %v has %.4f, want %v to %v", quotaBy, c.slice, share, c.low, c.high)
			}
		}
	}
}

// The trust region does not hold a tilt back, and any increasing function of the scores
// gives the same one.
func TestTiltFollowsRanksAtOnce(t *testing.T) {
	s, p := glyphs(), policy()
	e := scored(t, s, 2000, 1, ownFont)
	free := nextRound(t, s, p, nil, e, "class")
	for i, v := range e.Scores[0].Values {
		e.Scores[0].Values[i] = 1e9 * math.Exp(3*v)
	}

	p.Shares.TrustRegion = 1e-3
	bound := nextRound(t, s, p, nextRound(t, s, p, nil, nil, "class"), e, "class")
	own := looptest.Slice(t, s, "class", "2", "font", "2")
	if a, b := drawnShare(t, s, free, own), drawnShare(t, s, bound, own); a != b {
		t.Errorf("%v, and %v after a first round with a narrow trust region", a, b)
	}
}

// Scores that are noise pass the permutation test in 1 round of 100.
func TestNoiseIsNotTilted(t *testing.T) {
	t.Parallel()
	s, tilted := glyphs(), 0
	for seed := range uint64(200) {
		r := nextRound(t, s, policy(), nil, scored(t, s, 400, seed, func([]space.Code) float64 { return 0 }), "class")
		if r.Tilt != nil {
			tilted++
		} else if seed == 0 {
			noted(t, r, "permutation test")
		}
	}

	if tilted > 6 {
		t.Errorf("%d of 200 rounds were tilted by noise", tilted)
	}
}

// Scores that cannot be used, or only in part, are named in the round's notes.
func TestDoubtfulScoresAreNoted(t *testing.T) {
	s := glyphs()
	for _, c := range []struct {
		note   string
		tilted bool
		change func(*Policy, *evidence.SampleScores)
	}{
		{"all sample scores are equal", false, func(_ *Policy, s *evidence.SampleScores) { clear(s.Values) }},
		{"For class=3 the scores are missing or all equal", true, func(_ *Policy, s *evidence.SampleScores) { clear(s.Values[slices.Index(s.Codes[0], 3):]) }},
		{"but not 18000 of the campaign's training samples", true, func(_ *Policy, s *evidence.SampleScores) { s.Unscored = 18000 }},
		{"7 scores of m@1 are ignored", true, func(_ *Policy, s *evidence.SampleScores) { s.Withdrawn = 7 }},
		{"those of m@1 are used", true, func(_ *Policy, s *evidence.SampleScores) { s.Age = 1 }},
		{"scores with the wrong sign would harm", true, func(*Policy, *evidence.SampleScores) {}},
		{"strategy uniform ignores sample scores", false, func(p *Policy, _ *evidence.SampleScores) { p.Strategy = StrategyUniform }},
		{"floor is 1", false, func(p *Policy, _ *evidence.SampleScores) { p.Floor = 1 }},
	} {
		p, e := policy(), scored(t, s, 2000, 1, ownFont)
		c.change(p, &e.Scores[0])
		r := nextRound(t, s, p, nil, e, "class")
		if noted(t, r, c.note); (r.Tilt != nil) != c.tilted {
			t.Errorf("%s: tilt %+v", c.note, r.Tilt)
		}
	}
}

// If the model got worse on real examples after tilted rounds, the tilt stops; if it only
// got no better, the round says so.
func TestHarmfulScoresStopTheTilt(t *testing.T) {
	s := glyphs()
	after := func(failures int64) *space.Round {
		e := scored(t, s, 2000, 1, ownFont)
		previous := nextRound(t, s, policy(), nil, e, "class")
		for age, failures := range []int64{failures, 300} {
			e.Append(evidence.Line{Codes: slices.Repeat([]space.Code{space.Unknown}, 4), Age: uint8(age), Source: space.SourceTarget, Origin: evidence.Real, Rows: 1000, Failures: failures})
		}
		return nextRound(t, s, policy(), previous, e, "class")
	}
	worse, same, better := after(400), after(310), after(200)
	noted(t, worse, "The scores may be harmful")
	noted(t, same, "did not help on real examples")
	if worse.Tilt != nil || same.Tilt == nil || better.Tilt == nil || strings.Contains(strings.Join(better.Notes, " "), "check_scores") {
		t.Errorf("tilts: %v, %v and %v; notes %q", worse.Tilt, same.Tilt, better.Tilt, better.Notes)
	}
}

// A tilt does not raise a banned slice, and a protected slice keeps its share although it
// scores low.
func TestTiltObeysBansAndProtection(t *testing.T) {
	s, p := glyphs(), policy()
	s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "blur", "2"), Share: .3}}
	p.Bans = []space.Override{{Slice: map[string]string{"class": "2", "font": "2"}}}
	r := nextRound(t, s, p, nil, scored(t, s, 2000, 1, ownFont), "class")
	banned, other := drawnShare(t, s, r, looptest.Slice(t, s, "class", "2", "font", "2")), drawnShare(t, s, r, looptest.Slice(t, s, "class", "1", "font", "1"))
	if protected := drawnShare(t, s, r, s.Protected[0].Slice); banned > .033 || other < .15 || protected < .295 {
		t.Errorf("banned %v, not banned %v, protected %v", banned, other, protected)
	}
}

// A factor with far more levels than scores neither hides the effects of the others, nor
// is tilted by its noise.
func TestTenThousandLevels(t *testing.T) {
	t.Parallel()
	s := looptest.UniformSpace("class", 4, "font", 8, "blur", 3, "asset", space.MaxLevels)
	r := nextRound(t, s, policy(), nil, scored(t, s, 3000, 1, ownFont), "class")
	if own := drawnShare(t, s, r, looptest.Slice(t, s, "class", "2", "font", "2")); own < .15 || len(r.Canonical()) > 1<<20 {
		t.Errorf("the class's own font has %v; the round has %d bytes", own, len(r.Canonical()))
	}

	for _, l := range r.Tilt.Levels(s, r.Base) {
		if l.Factor == 3 && l.To > 3*l.From {
			t.Fatalf("%+v", l)
		}
	}
}

// Samples that share the value of a sticky factor still do under a tilt within classes.
func TestTiltKeepsStickyBlocks(t *testing.T) {
	s := glyphs()
	s.Factors[2].Sticky = 8
	r := nextRound(t, s, policy(), nil, scored(t, s, 4000, 1, func(codes []space.Code) float64 { return ownFont(codes) + float64((codes[0]+codes[2])%3)/2 }), "")
	sampler, err := space.NewSampler(s, r)
	if err != nil || r.Tilt == nil || r.Tilt.By == nil {
		t.Fatal(err, r.Tilt)
	}

	for i := range uint64(400) {
		x, _ := sampler.Scenario(sample.Train, 0, i)
		if first, _ := sampler.Scenario(sample.Train, 0, i/8*8); x.Codes[2] != first.Codes[2] {
			t.Fatalf("sample %d leaves its block", i)
		}
	}
}

// drawScores gives most of the evidence scores, with random effects of levels and of pairs.
func drawScores(t *rapid.T, s *space.Space, e *evidence.Evidence) {
	if rapid.IntRange(0, 4).Draw(t, "scored") == 4 {
		return
	}
	seed := rapid.Uint64().Draw(t, "effects")
	e.Scores = scored(t, s, 200, seed, func(codes []space.Code) (score float64) {
		for f, code := range codes {
			score += float64(sample.Mix64(seed+uint64(f)<<32+uint64(code)<<16+uint64(codes[0])) % 4)
		}
		return score
	}).Scores
}

// checkDensity: the density of the training mixture sums to 1, and agrees with what the
// round requests.
func checkDensity(t rapid.TB, s *space.Space, r *space.Round) {
	t.Helper()
	big := *r
	big.Components = slices.Clone(r.Components)
	for i := range big.Components {
		big.Components[i].Quota = big.Components[i].Share + 100 // so that no component is drawn
	}

	sampler, err := space.NewSampler(s, &big)
	if err != nil {
		t.Fatal(err)
	}

	levels := s.EachLevel()
	total, shares := 0.0, make([]float64, len(levels))
	for _, x := range looptest.Enumerate(s, r.Base) {
		if !looptest.Allowed(s, x.Codes) {
			continue
		}
		q := sampler.Density(x.Codes)
		total += q
		for i, level := range levels {
			if level.Matches(x.Codes) {
				shares[i] += q
			}
		}
	}

	requested, err := sampler.Requested(levels)
	if err != nil || math.Abs(total-1) > 1e-6 {
		t.Fatalf("the density sums to %v (%v): %s", total, err, r.Canonical())
	}

	for i := range levels {
		if math.Abs(requested[i]/space.Whole-shares[i]) > 1e-4 {
			t.Fatalf("%s is requested with %v, and has the density %v", s.Describe(levels[i]), requested[i]/space.Whole, shares[i])
		}
	}
}
