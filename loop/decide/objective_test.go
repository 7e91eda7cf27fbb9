package decide

import (
	"math"
	"strings"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// twoLines is evidence of two things that fail in slices of their own and in one
// that they share.
func twoLines(t testing.TB, s *space.Space, importance float64) *evidence.Evidence {
	e := &evidence.Evidence{Learned: []space.Learned{
		{ModelLine: "m", Task: "detect", Importance: importance},
		{ModelLine: "m", Task: "pose", Metric: "error", Unit: "mm", Importance: 1}}}
	for from, worse := range []map[string]float64{
		{"background=metal light=low": .6, "occlusion=strong rotation=r225": .6},
		{"light=glare scale=near": .6, "occlusion=strong rotation=r225": .6},
	} {
		one := sized(t, s, 4000, []float64{.03, .1}[from], worse)
		for i := range one.Len() {
			l := evidence.LineAt(one, i)
			l.From = uint8(from)
			l.Loss = 6*evidence.MicroUnits*l.Rows + 8*evidence.MicroUnits*l.Failures
			e.Append(l)
		}
	}

	e.Sort()
	return e
}

// Each line is searched by itself, with its own rate; equal slices are merged, and
// importance weighs between them.
func TestSeveralLinesAreCombined(t *testing.T) {
	s := looptest.Shapes()
	own, other := looptest.Slice(t, s, "background", "metal", "light", "low"), looptest.Slice(t, s, "light", "glare", "scale", "near")
	both := looptest.Slice(t, s, "occlusion", "strong", "rotation", "r225")
	values := map[float64][]float64{}
	for _, importance := range []float64{1, 4} {
		p := policy()
		p.Shares.Cap = .5
		r, err := Decide(s, p, nil, twoLines(t, s, importance), space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
		if err != nil {
			t.Fatal(err)
		}

		for _, slice := range []space.Slice{own, other, both} {
			c := boostOf(&r, slice)
			if c == nil {
				t.Fatalf("%s is not boosted", s.Describe(slice))
			}
			values[importance] = append(values[importance], c.Reason.Value)
			m := findMemoryEntry(&r.Memory, slice)
			if m == nil || m.Of == "" {
				t.Errorf("memory %+v", m)
			}
		}

		if c := boostOf(&r, both); strings.Join(c.Reason.LearnedFrom, ",") != "detect of m,pose by error of m" || !strings.Contains(c.Reason.Sentence, "So say detect of m and pose by error of m.") {
			t.Errorf("reason %+v", c.Reason)
		}
		if c := boostOf(&r, other); strings.Join(c.Reason.LearnedFrom, ",") != "pose by error of m" || c.Reason.Loss == nil ||
			math.Abs(c.Reason.Loss.Slice-10.8) > .5 || !strings.Contains(c.Reason.Sentence, " mm, against error ") {
			t.Errorf("reason %+v, %+v", c.Reason, c.Reason.Loss)
		}
		if c := boostOf(&r, own); c.Reason.Loss != nil || math.Abs(c.Reason.Rate-.6) > .1 {
			t.Errorf("reason %+v", c.Reason)
		}
		if text := strings.Join(r.Notes, "\n"); !strings.Contains(text, "The round combines detect of m (importance "+map[float64]string{1: "1", 4: "4"}[importance]+") and pose by error of m (importance 1)") {
			t.Errorf("notes %q", text)
		}
	}

	// v = Σ importance·v / Σ importance: from 1/2 to 4/5 of it, from 1/2 to 1/5.
	if !looptest.Near(values[4][0]/values[1][0], 8./5) || !looptest.Near(values[4][1]/values[1][1], 2./5) || values[1][2] < values[1][0] {
		t.Errorf("values %v", values)
	}
}

// Rows of a group are worth fewer, and mixture rows what deployment has of them.
func TestCountIsWorthLess(t *testing.T) {
	e := &evidence.Evidence{}
	for group := range uint32(20) {
		l := evidence.Line{Codes: []space.Code{0}, Source: space.SourceTarget, Origin: evidence.Real, Group: group + 1, Rows: 10}
		if group%4 == 0 {
			l.Failures = 10 // whole clips fail
		}
		e.Append(l)
	}

	e.Sort()
	d := decision{space: looptest.OneFactor(2), policy: policy(), evidence: e, round: &space.Round{}}
	c := d.objectives()[0].count(space.Slice{{Factor: 0, Level: 0}}, nil)
	if c.rows != 200 || c.groups != 20 || math.Abs(c.newest.rows-20) > .5 || !looptest.Near(c.newest.rate(), .25) || !looptest.Near(c.allVersions.rows, 20) || !looptest.Near(c.allVersions.failures, 5) {
		t.Errorf("counted %+v", c)
	}
}

// A slice's value is divided by its cost per sample. A few samples have little effect, and the policy may disable this.
func TestCost(t *testing.T) {
	slice := space.Slice{{Factor: 0, Level: 0}}
	made := func(own evidence.Made) []evidence.Made {
		own.Slice = slice
		return []evidence.Made{{Accepted: 1000, Rejected: 0, Millis: 100_000}, own}
	}
	for name, test := range map[string]struct {
		made []evidence.Made
		want float64
	}{
		"nothing known":   {nil, 1},
		"no base":         {made(evidence.Made{})[1:], 1},
		"never made":      {made(evidence.Made{}), 1},
		"the same":        {made(evidence.Made{Accepted: 1000, Millis: 100_000}), 1},
		"slow":            {made(evidence.Made{Accepted: 100_000, Millis: 30_000_000}), 3},
		"often rejected":  {made(evidence.Made{Accepted: 50_000, Rejected: 50_000, Millis: 5_000_000}), 2},
		"few":             {made(evidence.Made{Accepted: 50, Millis: 20_000}), 2}, // √4
		"beyond measure":  {made(evidence.Made{Accepted: 100_000, Millis: 1e9}), 10},
		"next to nothing": {made(evidence.Made{Accepted: 100_000, Millis: 1}), .1},
		"never accepted":  {made(evidence.Made{Rejected: 1_000_000}), 10},
	} {
		d := decision{policy: policy(), evidence: &evidence.Evidence{Made: test.made}}
		if got := d.cost(slice); math.Abs(got-test.want) > .01*test.want {
			t.Errorf("%s: cost %v, want %v", name, got, test.want)
		}
		d.policy.Value.Cost = false
		if got := d.cost(slice); got != 1 {
			t.Errorf("%s: cost %v though the policy does not ask", name, got)
		}
	}

	s := looptest.Shapes()
	e := sized(t, s, 4000, .04, map[string]float64{"background=metal light=low": .5})
	cheap, dear := e, *e
	metal := looptest.Slice(t, s, "background", "metal", "light", "low")
	dear.Made = []evidence.Made{{Accepted: 1e6, Millis: 1e8}, {Slice: metal, Accepted: 1e6, Millis: 5e8}}
	value := func(e *evidence.Evidence) float64 {
		r, err := Decide(s, policy(), nil, e, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
		if err != nil {
			t.Fatal(err)
		}
		return boostOf(&r, metal).Reason.Value
	}
	if a, b := value(cheap), value(&dear); math.Abs(a/b-5) > .01 {
		t.Errorf("values %v and %v", a, b)
	}
}

// An objective without evidence does not count as a failure rate of 0.
func TestFailureRateIsOfObjectivesWithEvidence(t *testing.T) {
	s := looptest.Shapes()
	e := twoLines(t, s, 4)
	alone := evidence.Filter(e, func(i int) bool { return e.From[i] == 1 })
	r, err := Decide(s, policy(), nil, alone, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
	if err != nil {
		t.Fatal(err)
	}
	if r.FailureRate < .1 {
		t.Errorf("a failure rate of %v, of rows of which more than one in ten fail", r.FailureRate)
	}
}

// A slice is judged only by the objective that its anchor was measured on.
func TestAnchorsObjective(t *testing.T) {
	a, b := &learningObjective{definition: space.Learned{ModelLine: "a"}}, &learningObjective{definition: space.Learned{ModelLine: "b"}}
	for of, want := range map[string]*learningObjective{"": a, "a": a, "b": b, "c": nil} {
		if got := objectiveOf((&space.Remembered{Of: of}), []*learningObjective{a, b}); got != want {
			t.Errorf("of %q: %+v", of, got)
		}
	}
}

// Rows of a group count for what they are worth in an anchor, too: that of real
// rows is compared with that of all.
func TestAnchorsCountGroups(t *testing.T) {
	e := &evidence.Evidence{}
	for group := range uint32(40) {
		e.Append(evidence.Line{Codes: []space.Code{0}, Source: space.SourceTarget, Origin: evidence.Real, Group: group + 1, Rows: 10, Failures: 10 * int64(group%2)})
	}

	e.Sort()
	d := &decision{evidence: e, policy: policy()}
	l := d.objectives()[0]
	now := l.count(nil, nil)
	if math.Abs(now.newest.rows-40) > 2 || math.Abs(now.allVersions.rows-now.newest.rows) > 1e-9 || math.Abs(now.allVersions.failures-now.newest.failures) > 1e-9 {
		t.Errorf("40 groups of one mind are worth %v rows, %v with memory", now.newest.rows, now.allVersions.rows)
	}
}

// Rows of a group that are equally severe are one row, whether or not any counts as
// a failure.
func TestSeverityCorrelatesInGroups(t *testing.T) {
	e := &evidence.Evidence{Severity: []int64{}, Squares: []int64{}}
	for group := range uint32(40) {
		severity := int64(group%4) * evidence.MicroUnits / 4
		e.Append(evidence.Line{Codes: []space.Code{0}, Source: space.SourceTarget, Origin: evidence.Real, Group: group + 1, Rows: 10,
			Severity: 10 * severity, Squares: 10 * (severity * severity / evidence.MicroUnits)})
	}
	if got := evidence.IntraclassCorrelation(e); math.Abs(got-1) > 1e-6 {
		t.Errorf("rows of a group correlate by %v", got)
	}
}

// Two objectives that differ only in their eval set are distinguished by it, also in the damping state. Older state
// belongs to the first objective.
func TestObjectivesOfTwoEvalSets(t *testing.T) {
	s := looptest.Shapes()
	e := twoLines(t, s, 1)
	e.Learned[0] = space.Learned{ModelLine: "m", Task: "detect", EvalSet: "warehouse", Importance: 1}
	e.Learned[1] = space.Learned{ModelLine: "m", Task: "detect", EvalSet: "street", Importance: 1}
	p := policy()
	p.Shares.Cap = .5
	r, err := Decide(s, p, nil, e, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
	if err != nil {
		t.Fatal(err)
	}

	own, other := looptest.Slice(t, s, "background", "metal", "light", "low"), looptest.Slice(t, s, "light", "glare", "scale", "near")
	for name, slice := range map[string]space.Slice{"detect of m on warehouse": own, "detect of m on street": other} {
		if c := boostOf(&r, slice); c == nil || strings.Join(c.Reason.LearnedFrom, ",") != name {
			t.Errorf("%s: %+v", name, c)
		}
		if m := findMemoryEntry(&r.Memory, slice); m == nil || m.Of != name {
			t.Errorf("%s: %+v", name, m)
		}
	}

	if said := strings.Join(r.Notes, " "); !strings.Contains(said, "detect of m on warehouse (importance 1) and detect of m on street (importance 1)") {
		t.Errorf("notes: %s", said)
	}

	objectives := (&decision{space: s, policy: p, evidence: e}).objectives()
	for of, want := range map[string]int{"detect of m on street": 1, "detect of m on warehouse": 0, "detect of m": 0, "": 0} {
		if got := objectiveOf((&space.Remembered{Of: of}), objectives); got != objectives[want] {
			t.Errorf("%q is of %+v", of, got.definition)
		}
	}
	if got := objectiveOf((&space.Remembered{Of: "pose of m"}), objectives); got != nil {
		t.Errorf("what is of neither is of %+v", got.definition)
	}
}
