package decide

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// The factors of glyphSpace.
const (
	classFactor = iota
	fontFactor
	blurFactor
	idleFactor // has no effect on any score
)

// glyphSpace returns a space of rendered characters, in which all levels of a factor are equally likely.
func glyphSpace() *space.Space {
	return looptest.UniformSpace("class", 4, "font", 8, "blur", 3, "idle", 5)
}

// scoreFunc gives the mean score of a scenario's samples.
type scoreFunc func(codes []space.Code) float64

func prefersNothing([]space.Code) float64 { return 0 }

func prefersSharp(codes []space.Code) float64 { return -.5 * float64(codes[blurFactor]) }

// prefersOwnFont scores a sample high if its font has the same number as its class.
func prefersOwnFont(codes []space.Code) float64 {
	if codes[fontFactor] == codes[classFactor] {
		return 2
	}
	return 0
}

func prefersOwnFontAndSharp(codes []space.Code) float64 {
	return prefersSharp(codes) + prefersOwnFont(codes)
}

// scoredEvidence returns the scores of n scenarios from the target, with standard normal noise.
func scoredEvidence(t rapid.TB, s *space.Space, n int, seed uint64, score scoreFunc) *evidence.Evidence {
	t.Helper()
	scenarios, err := s.Draw(nil, n, seed)
	if err != nil {
		t.Fatal(err)
	}

	random := rand.New(rand.NewPCG(seed, 1))
	return scoreScenarios(s, scenarios, func(x space.Scenario) float64 { return score(x.Codes) + random.NormFloat64() })
}

// scoreScenarios returns evidence in which model m@1 has scored one sample of each scenario.
func scoreScenarios(s *space.Space, scenarios []space.Scenario, score func(space.Scenario) float64) *evidence.Evidence {
	scores := evidence.SampleScores{
		Model:  "m@1",
		Scored: int64(len(scenarios)),
		Codes:  make([][]space.Code, len(s.Factors)),
	}
	for _, x := range scenarios {
		for f, code := range x.Codes {
			scores.Codes[f] = append(scores.Codes[f], code)
		}
		scores.Values = append(scores.Values, score(x))
	}

	scores.Sort()
	return &evidence.Evidence{Scores: []evidence.SampleScores{scores}}
}

// glyphScores returns the noisy scores of 2,000 samples of glyphSpace.
func glyphScores(t testing.TB, score scoreFunc) *evidence.Evidence {
	t.Helper()
	return scoredEvidence(t, glyphSpace(), 2000, 1, score)
}

// stretchScores applies a steep increasing function to the scores, which keeps their ranks.
func stretchScores(e *evidence.Evidence) {
	for i, v := range e.Scores[0].Values {
		e.Scores[0].Values[i] = 1e9 * math.Exp(3*v)
	}
}

// withRealFailures adds to e the failures of the previous and the newest model version on 1,000 real examples.
func withRealFailures(e *evidence.Evidence, previous, newest int64) *evidence.Evidence {
	unknown := slices.Repeat([]space.Code{space.Unknown}, 4)
	e.Append(realLine(1000, newest, unknown...))
	e.Append(aged(1, realLine(1000, previous, unknown...)))
	return e
}

// doubtfulScores returns changes that leave scores usable but doubtful, by a part of the note that reports each.
func doubtfulScores() map[string]func(*evidence.SampleScores) {
	type scores = evidence.SampleScores
	return map[string]func(*scores){
		"For class=3 the scores are missing or all equal": func(s *scores) {
			clear(s.Values[slices.Index(s.Codes[classFactor], 3):])
		},
		"but not 18000 of the campaign's training samples": func(s *scores) { s.Unscored = 18000 },
		"7 scores of m@1 are ignored":                      func(s *scores) { s.Withdrawn = 7 },
		"those of m@1 are used":                            func(s *scores) { s.Age = 1 },
		"scores with the wrong sign would harm":            func(*scores) {}, // no real outcomes verify them
	}
}

// withAndWithoutQuotaBy returns two values of Budget.QuotaBy, by the names of their test cases.
func withAndWithoutQuotaBy(factor string) map[string]string {
	return map[string]string{"quota_by " + factor: factor, "no quota_by": ""}
}

func mustBeTilted(t testing.TB, r *space.Round) *space.Tilt {
	t.Helper()
	if r.Tilt == nil {
		t.Fatalf("round %d has no tilt; its notes are %q", r.Number, notesWith(r))
	}
	return r.Tilt
}

func checkNotTilted(t testing.TB, r *space.Round) {
	t.Helper()
	if r.Tilt != nil {
		t.Errorf("round %d: got tilt %+v, want none", r.Number, r.Tilt)
	}
}
