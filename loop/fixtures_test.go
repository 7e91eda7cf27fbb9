package loop

import (
	"flag"
	"os"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// evidenceLine is a line of test evidence. Package evidence uses this package in its own tests, so this
// package cannot import its Line.
type evidenceLine struct {
	Codes          []Code
	Age            uint8
	Source         Source
	Real           bool
	Rows, Failures int64
}

// evidenceOf returns the canonical evidence of the lines.
func evidenceOf(lines []evidenceLine) *Evidence {
	e := &Evidence{}
	for _, l := range lines {
		origin := Synthetic
		if l.Real {
			origin = Real
		}
		e.Append(Line{Codes: l.Codes, Age: l.Age, Source: l.Source, Origin: origin, Rows: l.Rows, Failures: l.Failures})
	}
	e.Sort()
	return e
}

func drawEvidence(t *rapid.T, s *Space, maxLines int) *Evidence {
	return evidenceOf(drawLines(t, s, maxLines))
}

func sized(t testing.TB, s *Space, rows int, rate float64, worse map[string]float64) *Evidence {
	t.Helper()
	return evidenceOf(plantedLines(t, s, rows, rate, worse))
}

// plantedLines returns the given number of rows of the newest version, drawn from the base. They fail at
// the given rate, except in the slices that worse names, such as "light=low blur=soft".
func plantedLines(t testing.TB, s *Space, rows int, rate float64, worse map[string]float64) (lines []evidenceLine) {
	t.Helper()
	base := s.baseMarginals(.2)
	r := &Round{Number: 1, Seed: 99, Base: base, Target: s.targetMarginals(),
		Components: []Component{{Share: whole, Over: OverBase}}}
	sampler, err := NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(rows) {
		x, err := sampler.Scenario(Train, 0, i)
		if err != nil {
			t.Fatal(err)
		}
		p := rate
		for name, r := range worse {
			var slice Slice
			for _, term := range strings.Fields(name) {
				factor, level, _ := strings.Cut(term, "=")
				f := s.Factor(factor)
				slice = slice.With(Predicate{Factor: f, Level: s.Factors[f].Level(level)})
			}
			if slice.Matches(x.Codes) {
				p = r
			}
		}
		l := evidenceLine{Codes: x.Codes, Source: SourceTarget, Rows: 1}
		if float64(mix(i)>>11)/(1<<53) < p {
			l.Failures = 1
		}
		lines = append(lines, l)
	}
	return lines
}

func policy() *Policy {
	p := DefaultPolicy()
	p.Name = "default"
	return &p
}

func boostOf(r *Round, slice Slice) *Component {
	for i := range r.Components {
		if c := &r.Components[i]; c.Domain == Train && c.Slice.Equal(slice) {
			return c
		}
	}
	return nil
}

// TestMain has properties hold for 50 cases each, and for many in the long form.
func TestMain(m *testing.M) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "rapid.checks" })
	if !given {
		_ = flag.Set("rapid.checks", strconv.Itoa(budget(50, 1000)))
	}
	os.Exit(m.Run())
}

// budget is how much a test with random data does: little in every run of the tests, and
// much in the long form (just statistics).
func budget(little, much int) int {
	if os.Getenv("HONE_STATISTICS") == "all" {
		return much
	}
	return little
}
