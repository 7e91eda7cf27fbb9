package evidence

import (
	"math"
	"slices"
	"strings"

	"hone/loop/space"
)

// Evidence stores several kinds of per-sample data as [SampleScores], whose strings tell the kinds apart. This file is
// the only code that interprets those strings: a decision reads Signals, which have a type for each kind.

// Signals are the per-sample data of an Evidence, by kind. They share its columns, which must not be modified.
type Signals struct {
	Scores []Scores
	Views  []View
	Labels []LabelProperty
	// Measured is nil unless the evidence has the outcomes of a policy's objective.
	Measured *Measurements
	// Attempts is nil unless samples have failed.
	Attempts *Attempts
}

// SampleValues is a table with a row for each sample: its scenario and one number. See [SampleScores] for the columns.
type SampleValues struct {
	Codes     [][]space.Code
	Positions [][]uint8
	Values    []float64
}

// Scores say how useful samples are, according to a model or a gate. Higher is better.
type Scores struct {
	SampleValues
	// Source is a model version, LINE@VERSION, if FromModel is set, and otherwise the campaign's tilt_by.
	Source    string
	FromModel bool
	// Age and the counts are those of [SampleScores].
	Age                         uint8
	Scored, Unscored, Withdrawn int64
}

// LabelledObjects is the Source of the scores that compare the samples' objects with those of labelled photographs. It
// also names the parameter of the gate likeness that has those photographs.
const LabelledObjects = "objects"

// View holds scores that compare samples with real images in one aspect, such as colour.
type View struct {
	Scores
	// Gap is how well the view tells samples from real images, from 0 (not significantly) to 1.
	Gap float64
	// OfShape marks a view that compares outlines, whatever their light and colour.
	OfShape bool
}

// IsViewOfShape reports whether the view with that name has [View.OfShape].
func IsViewOfShape(name string) bool {
	return slices.Contains([]string{"layout", "detail", "edges", "orientation"}, name)
}

// LabelProperty holds one property of the samples' labels.
type LabelProperty struct {
	SampleValues
	// Name is a constant such as LabelSize.
	Name string
}

// Measurements are the outcomes that a policy's objective steers by, ordered by age. Values holds each example's loss
// or mean reward, and the other columns have the same rows.
type Measurements struct {
	SampleValues
	Objective string
	// Spreads are the standard deviations of the rewards, or -1.
	Spreads []float64
	// Weights are the importance weights, and Ages the ages of the model versions.
	Weights, Ages []float64
}

// FirstAttempts is the Model of the entry of Evidence.Labels that holds [Attempts].
const FirstAttempts = "first attempts"

// Attempts says which training samples failed at their first attempt, in the generator or at a gate.
type Attempts struct{ SampleValues }

// AttemptValue returns the value of a row of [Attempts]: the number of its round, negated if the sample failed.
func AttemptValue(round int, failed bool) float64 {
	if failed {
		return -float64(round)
	}
	return float64(round)
}

// Failed reports whether a row's first attempt failed.
func (a *Attempts) Failed(row int) bool { return a.Values[row] < 0 }

// Round returns the number of a row's round.
func (a *Attempts) Round(row int) int { return int(math.Abs(a.Values[row])) }

// SignalsOf sorts the per-sample data of the evidence by kind, and keeps the order within each kind.
func SignalsOf(e *Evidence) *Signals {
	signals := new(Signals)
	var measured []SampleScores
	for _, stored := range e.Scores {
		switch stored.View {
		case "":
			signals.Scores = append(signals.Scores, stored.scores())
		case Measured:
			measured = append(measured, stored)
		default:
			view := View{Scores: stored.scores(), Gap: stored.Gap, OfShape: IsViewOfShape(stored.View)}
			signals.Views = append(signals.Views, view)
		}
	}

	for _, stored := range e.Labels {
		if stored.Model == FirstAttempts {
			signals.Attempts = &Attempts{stored.values()}
			continue
		}
		signals.Labels = append(signals.Labels, LabelProperty{SampleValues: stored.values(), Name: stored.Model})
	}

	if len(measured) == MeasuredColumns {
		signals.Measured = &Measurements{
			SampleValues: measured[0].values(),
			Objective:    measured[0].Model,
			Spreads:      measured[1].Values,
			Weights:      measured[2].Values,
			Ages:         measured[3].Values,
		}
	}
	return signals
}

// HasScores reports whether there are scores or views, which a tilt can follow.
func (s *Signals) HasScores() bool { return len(s.Scores)+len(s.Views) > 0 }

// HasComparisons reports whether there are views or scores of objects, which compare samples with real images.
func (s *Signals) HasComparisons() bool {
	isComparison := func(scores Scores) bool { return scores.Source == Likeness || scores.Source == LabelledObjects }
	return len(s.Views) > 0 || slices.ContainsFunc(s.Scores, isComparison)
}

// AllScores returns Scores, followed by the scores of the views.
func (s *Signals) AllScores() []Scores {
	all := slices.Clone(s.Scores)
	for _, view := range s.Views {
		all = append(all, view.Scores)
	}
	return all
}

func (s *SampleScores) values() SampleValues {
	return SampleValues{Codes: s.Codes, Positions: s.Positions, Values: s.Values}
}

func (s *SampleScores) scores() Scores {
	return Scores{
		SampleValues: s.values(),
		Source:       s.Model,
		FromModel:    strings.Contains(s.Model, "@"),
		Age:          s.Age,
		Scored:       s.Scored,
		Unscored:     s.Unscored,
		Withdrawn:    s.Withdrawn,
	}
}
