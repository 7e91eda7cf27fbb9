package decide

import (
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// The twin test asks whether a slice that fails on real examples also fails on synthetic samples: its twins.

// blurredOnesFail returns 2,400 real examples of glyphSpace that name only their class and blur. Class 1 with blur 2
// fails in 60% of its rows, and the rest in 10%.
func blurredOnesFail() *evidence.Evidence {
	e := &evidence.Evidence{}
	for class := range space.Code(4) {
		for blur := range space.Code(3) {
			l := realLine(200, 20, class, space.Unknown, blur, space.Unknown)
			if class == 1 && blur == 2 {
				l.Failures = 120
			}
			e.Append(l)
		}
	}
	return e
}

// twinLine returns outcomes on synthetic samples of class 1 with blur 2.
func twinLine(source space.Source, rows, failures int64) evidence.Line {
	l := syntheticLine(rows, failures, 1, 0, 2, 0)
	l.Source = source
	return l
}

// decideWithSixtyProbes decides a first round from blurredOnesFail.
func decideWithSixtyProbes(t *testing.T) *space.Round {
	t.Helper()
	b := newBudget(1, 4000)
	b.Evaluation.Probe = 60
	return mustDecide(t, glyphSpace(), newPolicy(), nil, blurredOnesFail(), b)
}

// decideSecondGlyphRound decides a round without probe samples.
func decideSecondGlyphRound(t *testing.T, previous *space.Round, e *evidence.Evidence) *space.Round {
	t.Helper()
	return mustDecide(t, glyphSpace(), newPolicy(), previous, e, newBudget(2, 4000))
}

// decideAfterTwins decides the round after that of decideWithSixtyProbes, when the twins have been evaluated.
func decideAfterTwins(t *testing.T, twins evidence.Line) *space.Round {
	t.Helper()
	e := blurredOnesFail()
	e.Append(twins)
	e.Sort()
	return decideSecondGlyphRound(t, decideWithSixtyProbes(t), e)
}

// checkVerdict checks that a round has exactly one twin test, with the given verdict.
func checkVerdict(t *testing.T, r *space.Round, want space.TwinVerdict) {
	t.Helper()
	if len(r.Twins) != 1 || r.Twins[0].Verdict != want {
		t.Fatalf("got twin tests %+v, want one with verdict %v", r.Twins, want)
	}
}

func TestASliceThatFailsOnRealExamplesIsBoostedAndProbed(t *testing.T) {
	slice := looptest.Slice(t, glyphSpace(), "class", "1", "blur", "2")

	r := decideWithSixtyProbes(t)

	checkVerdict(t, r, space.TwinUntested)
	mustHaveComponent(t, r, slice)
	checkEqual(t, "probe samples", probeOf(t, r, slice).Quota, 60)
}

// Without a boost, the slice has 1/12 of the samples.
func TestASliceWhoseTwinsFailStaysBoosted(t *testing.T) {
	r := decideAfterTwins(t, twinLine(space.SourceProbe, 60, 30))

	checkVerdict(t, r, space.TwinReproduced)
	checkEqual(t, "real rate", r.Twins[0].RealRate, .6)
	checkEqual(t, "synthetic rate", r.Twins[0].SyntheticRate, .5)
	checkIncreasing(t, "1/12 and the slice's share", 1./12, drawnShare(t, glyphSpace(), r, "class", "1", "blur", "2"))
}

func TestASliceWhoseTwinsPassIsNeitherBoostedNorReplayed(t *testing.T) {
	for name, source := range map[string]space.Source{"probe": space.SourceProbe, "mixture": space.SourceMixture} {
		t.Run("twins from the "+name, func(t *testing.T) {
			r := decideAfterTwins(t, twinLine(source, 60, 3))

			checkVerdict(t, r, space.TwinNotReproduced)
			checkEqual(t, "real rate", r.Twins[0].RealRate, .6)
			checkEqual(t, "synthetic rate", r.Twins[0].SyntheticRate, .05)
			checkAtMost(t, "share of the slice", drawnShare(t, glyphSpace(), r, "class", "1", "blur", "2"), 1./12)
			checkNote(t, r, "the generator does not reproduce this failure")
		})
	}
}

// They do hide it from the search over all rows.
func TestManyPassingSyntheticRowsDoNotHideASliceFromTheTwinTest(t *testing.T) {
	e := blurredOnesFail()
	for i := range e.Len() {
		l := evidence.LineAt(e, i)
		l.Origin = evidence.Synthetic
		l.Rows = 20_000
		l.Failures = 2000
		e.Append(l)
	}
	e.Sort()

	r := decideSecondGlyphRound(t, nil, e)

	checkVerdict(t, r, space.TwinNotReproduced)
}

// sliceWasLearned returns evidence in which only the previous model version has real rows, and the newest has learned
// the twins of the slice that failed.
func sliceWasLearned() *evidence.Evidence {
	e := blurredOnesFail()
	for i := range e.Len() {
		e.Age[i] = 1
	}
	elsewhere := syntheticLine(2400, 240, 0, 0, 0, 0)
	elsewhere.Source = space.SourceMixture
	e.Append(elsewhere)
	e.Append(twinLine(space.SourceMixture, 200, 4))
	e.Sort()
	return e
}

// A model that has learned a slice fails less than its predecessor, which is no gap between real and synthetic data.
func TestTheTwinTestDoesNotCompareDifferentModelVersions(t *testing.T) {
	r := decideSecondGlyphRound(t, nil, sliceWasLearned())

	if len(r.Twins) > 0 {
		t.Errorf("got twin tests %+v, want none", r.Twins)
	}
}

func TestTheTwinTestUsesAnEarlierVersionThatHasBothKindsOfRows(t *testing.T) {
	e := sliceWasLearned()
	e.Append(aged(1, twinLine(space.SourceMixture, 60, 36)))
	e.Sort()

	r := decideSecondGlyphRound(t, nil, e)

	checkVerdict(t, r, space.TwinReproduced)
	checkEqual(t, "synthetic rate", r.Twins[0].SyntheticRate, .6)
}

func TestARoundWithoutProbesSaysHowToGetTheTwinTest(t *testing.T) {
	r := decideSecondGlyphRound(t, nil, blurredOnesFail())

	checkNote(t, r, "Set evaluation.probe")
}
