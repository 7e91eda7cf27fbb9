package decide

import (
	"slices"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// realFailures is evidence of 2,400 real examples that name class and blur. Class 1 with
// blur 2 fails in 60 % of them, all others in 10 %.
func realFailures() *evidence.Evidence {
	e := &evidence.Evidence{}
	for class := range space.Code(4) {
		for blur := range space.Code(3) {
			l := evidence.Line{Codes: []space.Code{class, space.Unknown, blur, space.Unknown}, Source: space.SourceTarget, Origin: evidence.Real, Rows: 200, Failures: 20}
			if class == 1 && blur == 2 {
				l.Failures = 120
			}
			e.Append(l)
		}
	}
	return e
}

// A slice that fails on real examples is probed and boosted. It stays boosted if its
// synthetic twins fail too, and gets nothing, not even by replay, if they do not.
func TestTwinTest(t *testing.T) {
	s := glyphs()
	slice := looptest.Slice(t, s, "class", "1", "blur", "2")
	b := space.Budget{Campaign: "c", Number: 1, Train: 4000, Evaluation: space.EvaluationPlan{Probe: 60}, Revision: space.LatestRevision}
	first, err := Decide(s, policy(), nil, realFailures(), b, 1)
	if err != nil {
		t.Fatal(err)
	}

	probed := slices.ContainsFunc(first.Components, func(c space.Component) bool {
		return c.Source == space.SourceProbe && c.Slice.Equal(slice) && c.Quota == 60
	})
	if len(first.Twins) != 1 || first.Twins[0].Verdict != space.TwinUntested || !probed || boostOf(&first, slice) == nil {
		t.Fatalf("%s", first.Canonical())
	}

	for _, c := range []struct {
		source   space.Source
		failures int64
		want     space.TwinVerdict
	}{{space.SourceProbe, 3, space.TwinNotReproduced}, {space.SourceMixture, 3, space.TwinNotReproduced}, {space.SourceProbe, 30, space.TwinReproduced}} {
		e := realFailures()
		e.Append(evidence.Line{Codes: []space.Code{1, 0, 2, 0}, Source: c.source, Origin: evidence.Synthetic, Rows: 60, Failures: c.failures})
		e.Sort()
		r := nextRound(t, s, policy(), &first, e, "")
		if len(r.Twins) != 1 || r.Twins[0].Verdict != c.want || r.Twins[0].RealRate != .6 || r.Twins[0].SyntheticRate != float64(c.failures)/60 {
			t.Fatalf("%+v: %+v", c, r.Twins)
		}

		share := drawnShare(t, s, r, slice)
		if c.want == space.TwinNotReproduced {
			noted(t, r, "the generator does not reproduce this failure")
		}
		if (share > 1./12) != (c.want == space.TwinReproduced) {
			t.Errorf("%+v: the slice has %v of the round", c, share)
		}
	}
}

// Many synthetic rows that do not fail hide a slice from the search over all rows, but not
// from the twin test.
func TestTwinTestSearchesRealRowsAlone(t *testing.T) {
	s, e := glyphs(), realFailures()
	for i := range e.Len() {
		l := evidence.LineAt(e, i)
		l.Origin, l.Rows, l.Failures = evidence.Synthetic, 20_000, 2000
		e.Append(l)
	}
	e.Sort()
	if r := nextRound(t, s, policy(), nil, e, ""); len(r.Twins) != 1 || r.Twins[0].Verdict != space.TwinNotReproduced {
		t.Errorf("%+v", r.Twins)
	}
}

// A model that has learned a slice fails less on it than its predecessor did, which is no
// gap between real and synthetic data.
func TestTwinTestComparesRowsOfTheSameModel(t *testing.T) {
	ev := func(synthetic ...evidence.Line) *evidence.Evidence {
		e := realFailures()
		for i := range e.Len() {
			e.Age[i] = 1
		}
		for _, l := range append(synthetic, evidence.Line{Codes: []space.Code{0, 0, 0, 0}, Rows: 2400, Failures: 240}) {
			l.Source, l.Origin = space.SourceMixture, evidence.Synthetic
			e.Append(l)
		}
		e.Sort()
		return e
	}

	learned, before := evidence.Line{Codes: []space.Code{1, 0, 2, 0}, Rows: 200, Failures: 4}, evidence.Line{Codes: []space.Code{1, 0, 2, 0}, Age: 1, Rows: 60, Failures: 36}
	if r := nextRound(t, glyphs(), policy(), nil, ev(learned), ""); len(r.Twins) > 0 {
		t.Errorf("no model has both kinds of rows: %+v", r.Twins)
	}
	if r := nextRound(t, glyphs(), policy(), nil, ev(learned, before), ""); len(r.Twins) != 1 || r.Twins[0].Verdict != space.TwinReproduced || r.Twins[0].SyntheticRate != .6 {
		t.Errorf("the earlier model failed on both alike: %+v", r.Twins)
	}
}

// Without probes the round says how to get the twin test.
func TestTwinTestNeedsSyntheticRows(t *testing.T) {
	noted(t, nextRound(t, glyphs(), policy(), nil, realFailures(), ""), "Set evaluation.probe")
}

// Failed real examples are replayed, although they are too few for a search; the factors
// that they do not name follow the tilt.
func TestFailuresAreReplayed(t *testing.T) {
	s := glyphs()
	e := scored(t, s, 2000, 1, ownFont)
	e.Append(evidence.Line{Codes: []space.Code{1, space.Unknown, 2, space.Unknown}, Source: space.SourceTarget, Origin: evidence.Real, Rows: 100, Failures: 100})
	e.Append(evidence.Line{Codes: []space.Code{3, space.Unknown, 2, space.Unknown}, Source: space.SourceTarget, Origin: evidence.Real, Rows: 400})
	e.Append(evidence.Line{Codes: []space.Code{space.Unknown, space.Unknown, space.Unknown, 4}, Source: space.SourceTarget, Origin: evidence.Real, Rows: 50, Failures: 50})

	for _, quotaBy := range []string{"class", ""} {
		r := nextRound(t, s, policy(), nil, e, quotaBy)
		hard, own := drawnShare(t, s, r, looptest.Slice(t, s, "class", "1", "blur", "2")), drawnShare(t, s, r, looptest.Slice(t, s, "class", "1", "font", "1", "blur", "2"))
		easy, classless := drawnShare(t, s, r, looptest.Slice(t, s, "class", "3", "blur", "2")), drawnShare(t, s, r, looptest.Slice(t, s, "idle", "4"))
		if hard < .25 || hard > .3 || own < hard/2 || easy > .03 || classless < .27 {
			t.Errorf("quota_by %q: hard %v, of which its own font %v; easy %v; without a class %v", quotaBy, hard, own, easy, classless)
		}
	}
}

// I4: a budget without a revision, as stored rounds have it, gets neither twins nor replay.
func TestRevisionZeroDecidesAsBefore(t *testing.T) {
	r, err := Decide(glyphs(), policy(), nil, realFailures(), space.Budget{Campaign: "c", Number: 1, Train: 4000, Evaluation: space.EvaluationPlan{Probe: 60}}, 1)
	if err != nil || r.Twins != nil || r.Memory.Probed != nil || slices.ContainsFunc(r.Components, func(c space.Component) bool { return c.Replay }) {
		t.Errorf("%v: %s", err, r.Canonical())
	}
}
