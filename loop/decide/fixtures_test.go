package decide

import (
	"testing"

	"pgregory.net/rapid"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// evidenceOf returns the canonical evidence of the lines.
func evidenceOf(lines []looptest.Line) *evidence.Evidence {
	e := &evidence.Evidence{}
	for _, l := range lines {
		origin := evidence.Synthetic
		if l.Real {
			origin = evidence.Real
		}
		e.Append(evidence.Line{Codes: l.Codes, Age: l.Age, Source: l.Source, Origin: origin, Rows: l.Rows, Failures: l.Failures})
	}
	e.Sort()
	return e
}

func drawEvidence(t *rapid.T, s *space.Space, maxLines int) *evidence.Evidence {
	return evidenceOf(looptest.DrawLines(t, s, maxLines))
}

func sized(t testing.TB, s *space.Space, rows int, rate float64, worse map[string]float64) *evidence.Evidence {
	t.Helper()
	return evidenceOf(looptest.PlantedLines(t, s, rows, rate, worse))
}

func policy() *Policy {
	p := DefaultPolicy()
	p.Name = "default"
	return &p
}

func boostOf(r *space.Round, slice space.Slice) *space.Component {
	for i := range r.Components {
		if c := &r.Components[i]; c.Domain == sample.Train && c.Slice.Equal(slice) {
			return c
		}
	}
	return nil
}

// uniformEvidence is one line per level of a factor of n levels, with so many
// rows and failures each.
func uniformEvidence(levels int, rows int64, failures func(level int) int64) *evidence.Evidence {
	e := &evidence.Evidence{}
	for l := range levels {
		e.Append(evidence.Line{Codes: []space.Code{space.Code(l)}, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: rows, Failures: failures(l)})
	}
	return e
}
