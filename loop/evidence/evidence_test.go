package evidence

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Encoding and decoding are inverse, whatever the evidence holds.
func TestEvidenceRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := drawEvidence(t, looptest.DrawSpace(t, 5, 5), 50)
		for i := range e.Loss {
			e.Loss[i] = rapid.Int64().Draw(t, "loss")
			e.Weight[i] = rapid.Int64Range(1, MaxLineWeight).Draw(t, "weight")
			e.Group[i] = rapid.Uint32().Draw(t, "group")
		}

		if rapid.Bool().Draw(t, "graded") {
			e.grade()
		}

		if rapid.Bool().Draw(t, "more") {
			e.Learned = []space.Learned{{ModelLine: "m", Task: "detect", Metric: "error", Unit: "mm", Better: space.Lower, Cap: 14.5, Importance: 2}, {Importance: 1}}
			e.Made = []Made{{Accepted: 7, Rejected: 1, Millis: 900}, {Slice: space.Slice{{Factor: 0, Level: 1}}, Abandoned: 3},
				{Slice: space.Slice{{Factor: 0, Level: 1, Run: 2}, {Factor: 3, Level: space.MaxLevels - 2, Run: 1}}, Accepted: 2}}
		}

		back, err := DecodeEvidence(e.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(back.Encode(), e.Encode()) || back.Digest() != e.Digest() {
			t.Fatalf("%+v became %+v", e, back)
		}
		if e.Len() > 0 && !reflect.DeepEqual(*e, back) {
			t.Fatalf("%+v became %+v", e, back)
		}
	})
}

// Sort makes evidence canonical: the order of arrival and how rows were grouped
// into lines leave no trace, and nothing is lost.
func TestSortIsCanonical(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 3, 3)
		e := drawEvidence(t, s, 40)
		var lines []Line
		for i := range e.Len() {
			l := LineAt(e, i)
			for l.Rows > 1 && rapid.Bool().Draw(t, "split") { // part of the line arrives by itself
				one := l
				one.Rows = 1
				one.Failures = min(1, l.Failures)
				one.Loss = 5
				l.Rows--
				l.Failures -= one.Failures
				l.Loss -= one.Loss
				lines = append(lines, one)
			}
			lines = append(lines, l)
		}

		shuffled := &Evidence{}
		if len(lines) > 0 {
			for _, l := range rapid.Permutation(lines).Draw(t, "order") {
				shuffled.Append(l)
			}
		}

		shuffled.Sort()
		if !bytes.Equal(shuffled.Encode(), e.Encode()) {
			t.Fatalf("sorted to %+v, want %+v", shuffled, e)
		}

		if e.Len() > 0 {
			if err := e.Validate(s); err != nil {
				t.Fatal(err)
			}
		}
		if shuffled.TotalRows() != e.TotalRows() {
			t.Fatal("rows were lost")
		}
	})
}

func TestEvidenceRefusals(t *testing.T) {
	s := looptest.Rig()
	for name, test := range map[string]struct {
		spoil func(e *Evidence)
		field string
	}{
		"fewer factors":          {func(e *Evidence) { e.Codes = e.Codes[:4] }, "evidence"},
		"column cut short":       {func(e *Evidence) { e.Loss = e.Loss[:1] }, "evidence"},
		"codes cut short":        {func(e *Evidence) { e.Codes[2] = e.Codes[2][:1] }, "evidence"},
		"unknown level":          {func(e *Evidence) { e.Codes[0][1] = 3 }, "evidence[1]"},
		"no rows":                {func(e *Evidence) { e.Rows[0] = 0 }, "evidence[0].rows"},
		"negative rows":          {func(e *Evidence) { e.Rows[0] = -4 }, "evidence[0].rows"},
		"too many rows":          {func(e *Evidence) { e.Rows[0] = MaxTotalRows + 1 }, "evidence[0].rows"},
		"too many rows together": {func(e *Evidence) { e.Rows[0] = MaxTotalRows }, "evidence"},
		"more failures":          {func(e *Evidence) { e.Failures[1] = e.Rows[1] + 1 }, "evidence[1].failures"},
		"negative failures":      {func(e *Evidence) { e.Failures[1] = -1 }, "evidence[1].failures"},
		"no weight":              {func(e *Evidence) { e.Weight[1] = 0 }, "evidence[1].weight"},
		"hostile weight":         {func(e *Evidence) { e.Weight[1] = 1 << 60 }, "evidence[1].weight"},
		"learned from nothing":   {func(e *Evidence) { e.From[1] = 1 }, "evidence[1].from"},
		"worse than failed":      {func(e *Evidence) { e.grade(); e.Severity[1] = 3*MicroUnits + 1 }, "evidence[1].severity"},
		"better than well":       {func(e *Evidence) { e.grade(); e.Severity[1] = -1 }, "evidence[1].severity"},
		"squares too large":      {func(e *Evidence) { e.grade(); e.Squares[1] = e.Severity[1] + 4 }, "evidence[1].squares"},
		"half graded":            {func(e *Evidence) { e.Squares = []int64{0, 0} }, "evidence"},
		"no importance":          {func(e *Evidence) { e.Learned = []space.Learned{{}} }, "evidence.learned[0].importance"},
		"infinite cap":           {func(e *Evidence) { e.Learned = []space.Learned{{Importance: 1, Cap: math.Inf(1)}} }, "evidence.learned[0].cap"},
		"no direction":           {func(e *Evidence) { e.Learned = []space.Learned{{Importance: 1, Better: "up"}} }, "evidence.learned[0].better"},
		"made nowhere":           {func(e *Evidence) { e.Made = []Made{{Slice: space.Slice{{Factor: 9, Level: 0}}}} }, "evidence.made[0].slice"},
		"made twice":             {func(e *Evidence) { e.Made = []Made{{}, {}} }, "evidence.made[1]"},
		"made less than nothing": {func(e *Evidence) { e.Made = []Made{{Millis: -1}} }, "evidence.made[0]"},
		"pinned":                 {func(e *Evidence) { e.Source[1] = space.SourcePinned }, "evidence[1].source"},
		"no origin":              {func(e *Evidence) { e.Origin[0] = "" }, "evidence[0].origin"},
		"out of order":           {func(e *Evidence) { e.Age[0] = 9 }, "evidence[1]"},
		"one line twice": {func(e *Evidence) {
			for f := range e.Codes {
				e.Codes[f][1] = e.Codes[f][0]
			}
		}, "evidence[1]"},
	} {
		e := &Evidence{}
		e.Append(Line{Codes: []space.Code{0, 0, space.Absent, space.Absent, 0, 1}, Source: space.SourceTarget, Origin: Real, Rows: 3, Failures: 1})
		e.Append(Line{Codes: []space.Code{1, space.Unknown, 1, space.Absent, 0, 1}, Source: space.SourceTarget, Origin: Real, Rows: 3, Failures: 1})
		e.Sort()
		if err := e.Validate(s); err != nil {
			t.Fatal(err)
		}

		test.spoil(e)
		var refused *invalid.Error
		if err := e.Validate(s); !errors.As(err, &refused) || refused.Field != test.field {
			t.Errorf("%s: %v, want a refusal of %s", name, err, test.field)
		}
	}

	empty := Evidence{Codes: make([][]space.Code, 300)}
	if err := empty.Validate(s); err != nil {
		t.Errorf("evidence without a line: %v", err)
	}
}

// grade makes failures severities of 1.
func (e *Evidence) grade() {
	e.Severity, e.Squares = []int64{}, []int64{}
	for _, k := range e.Failures {
		e.Severity, e.Squares = append(e.Severity, k*MicroUnits), append(e.Squares, k*MicroUnits)
	}
}

// Evidence from before level runs existed round-trips unchanged, and a build of that time rejects evidence with a run
// (C25).
func TestWrittenBeforeRuns(t *testing.T) {
	made := func(p space.Predicate) []byte {
		e := Evidence{Made: []Made{{Slice: space.Slice{p}, Accepted: 1}}}
		return e.Encode()
	}
	at := len(evidenceMagic) + 3 // nothing learned, one made of one predicate
	if b := made(space.Predicate{Factor: 3, Level: 4}); !bytes.Equal(b[at:at+2], []byte{3, 4}) {
		t.Errorf("a level is written %v", b[at:])
	}
	if b := made(space.Predicate{Factor: 3, Level: 4, Run: 1}); !bytes.Equal(b[at:at+3], []byte{3, 0x95, 0x4e}) {
		t.Errorf("a run is written %v", b[at:]) // 10,005: above every level
	}

	r := space.Round{Components: []space.Component{{Slice: space.Slice{{Factor: 3, Level: 4}}}}}
	if text := string(r.Canonical()); !strings.Contains(text, `"slice":[{"factor":3,"level":4}]`) {
		t.Errorf("a slice reads %s", text)
	}
}
