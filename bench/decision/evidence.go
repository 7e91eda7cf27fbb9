package decision

import (
	"math"
	"slices"

	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file builds the evidence that a server would read from a job's outcomes, if each has its sample and its label.

// judgedSample is one outcome of a model version.
type judgedSample struct {
	codes  []loop.Code
	source space.Source
	weight float64
	shapes.Judgement
}

// line returns the outcome's line of evidence. Weights and losses are in millionths, and a weight is clamped to be
// positive and at most a million.
func (s *judgedSample) line(age int) evidence.Line {
	line := evidence.Line{
		Codes:  s.codes,
		Age:    uint8(age),
		Source: s.source,
		Origin: evidence.Synthetic,
		Rows:   1,
		Weight: min(max(1, int64(math.Round(s.weight*evidence.MicroUnits))), 1e6*evidence.MicroUnits),
		Loss:   int64(math.Round(s.Loss * evidence.MicroUnits)),
	}
	if !s.Correct {
		line.Failures = 1
	}
	return line
}

// evidenceOf returns the evidence of model versions, which are listed newest first; nil if there are none.
func (w *world) evidenceOf(versions [][]judgedSample) *loop.Evidence {
	if len(versions) == 0 {
		return nil
	}

	e := &loop.Evidence{}
	for age, outcomes := range versions {
		for i := range outcomes {
			e.Append(outcomes[i].line(age))
		}
	}
	e.Sort()

	e.Classes = []evidence.ClassResults{w.classResults(versions[0])}
	e.Scores = w.unseenFailures(versions)
	return e
}

// classResults returns the failure rate of each class, without probes.
func (w *world) classResults(outcomes []judgedSample) evidence.ClassResults {
	factor := w.space.Factor(w.classFactor)
	classes := len(w.space.Factors[factor].Levels)
	results := evidence.ClassResults{Factor: w.classFactor, Rows: make([]int64, classes), Values: make([]float64, classes)}
	for _, s := range outcomes {
		if s.source != space.SourceProbe {
			results.Rows[s.codes[factor]]++
			results.Values[s.codes[factor]] += float64(s.line(0).Failures)
		}
	}

	for class, rows := range results.Rows {
		results.Values[class] /= float64(max(1, rows))
	}
	return results
}

// unseenFailures returns the outcomes as the table [evidence.UnseenFailures].
func (w *world) unseenFailures(versions [][]judgedSample) []evidence.SampleScores {
	all := slices.Concat(versions...)
	table := evidence.SampleScores{Model: evidence.UnseenFailures, View: evidence.Measured}
	for f := range w.space.Factors {
		table.Codes = append(table.Codes, lists.Map(all, func(s judgedSample) loop.Code { return s.codes[f] }))
		table.Positions = append(table.Positions, make([]uint8, len(all))) // the worlds have no numeric factor
	}

	const noSpread = -1
	columns := slices.Repeat([]evidence.SampleScores{table}, evidence.MeasuredColumns)
	for age, outcomes := range versions {
		for _, s := range outcomes {
			for i, value := range []float64{float64(s.line(age).Failures), noSpread, s.weight, float64(age)} {
				columns[i].Values = append(columns[i].Values, value)
			}
		}
	}
	return columns
}
