package evidence

import (
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// evidenceOf returns the canonical evidence of the lines.
func evidenceOf(lines []looptest.Line) *Evidence {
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

func drawEvidence(t *rapid.T, s *space.Space, maxLines int) *Evidence {
	return evidenceOf(looptest.DrawLines(t, s, maxLines))
}

func sized(t testing.TB, s *space.Space, rows int, rate float64, worse map[string]float64) *Evidence {
	t.Helper()
	return evidenceOf(looptest.PlantedLines(t, s, rows, rate, worse))
}

// uniformEvidence is one line per level of a factor of n levels, with so many
// rows and failures each.
func uniformEvidence(levels int, rows int64, failures func(level int) int64) *Evidence {
	e := &Evidence{}
	for l := range levels {
		e.Append(Line{Codes: []space.Code{space.Code(l)}, Source: space.SourceTarget, Origin: Synthetic, Rows: rows, Failures: failures(l)})
	}
	return e
}
