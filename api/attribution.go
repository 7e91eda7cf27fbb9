package api

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/decide"
	"hone/loop/sample"
	spaces "hone/loop/space"
)

// This file says what caused a round's samples, and which figures support them. Explanations, simulations and SQL all
// derive their figures from it, so that they agree.

// The causes of training samples that no signal adds.
const (
	CauseRequest  = "pins and protected slices"
	CauseCoverage = "coverage"
	CauseBase     = "the base"
)

// Attribution divides a round's training samples by their cause.
type Attribution struct {
	Samples    uint64   `json:"samples" doc:"All training samples"`
	Causes     []Cause  `json:"causes" doc:"The signals in the order in which they act, and then the other causes"`
	Obstructed []string `json:"obstructed,omitempty" doc:"The signals that did not steer, for a reason that the notes give"`
}

// Cause is a signal, or another reason for training samples.
type Cause struct {
	Name    string `json:"name" example:"failing_slices" doc:"A signal's name, \"pins and protected slices\", \"coverage\" or \"the base\""`
	Samples uint64 `json:"samples"`
	Tilt    bool   `json:"tilt,omitempty" doc:"Whether the signal tilts the base. All signals of a tilt have the same samples"`
}

// IsSignal reports whether the cause is one of [decide.Signals].
func (c Cause) IsSignal() bool { return decide.SignalNamed(c.Name) != nil }

// Attribution returns the causes of the decision's training samples.
func (d *Decision) Attribution() Attribution {
	out := Attribution{Causes: []Cause{}}
	samples := map[string]uint64{}
	tilting := map[string]bool{}
	for i := range d.Components {
		c := &d.Components[i]
		if c.Domain != sample.Train.String() {
			continue
		}

		out.Samples += c.Quota
		signals := d.tiltSignals(c)
		for _, name := range signals {
			tilting[name] = true
			samples[name] += c.Quota
		}
		if len(signals) == 0 {
			samples[causeOf(c)] += c.Quota
		}
	}

	notes := d.CodedNotes
	if d.Canary != nil {
		notes = slices.Concat(notes, d.Canary.CodedNotes)
	}
	for _, signal := range decide.Signals {
		if samples[signal.Name] == 0 && len(signal.ObstaclesAmong(notes)) > 0 {
			out.Obstructed = append(out.Obstructed, signal.Name)
		}
	}

	for _, name := range causeNames() {
		if samples[name] > 0 {
			out.Causes = append(out.Causes, Cause{Name: name, Samples: samples[name], Tilt: tilting[name]})
		}
	}
	return out
}

// CausePosition returns a cause's position in the order of [Attribution].Causes.
func CausePosition(name string) int { return slices.Index(causeNames(), name) }

func causeNames() []string {
	signals := lists.Map(decide.Signals, func(s *decide.Signal) string { return s.Name })
	return append(signals, CauseRequest, CauseCoverage, CauseBase)
}

// tiltSignals returns all signals behind a tilted base, whose field Signal has only the first. It returns nil for any
// other component.
func (d *Decision) tiltSignals(c *Component) (names []string) {
	tilt := d.Tilt
	if c.Canary && d.Canary != nil {
		tilt = d.Canary.Tilt
	}
	if tilt == nil {
		return nil
	}

	for _, source := range tilt.Models {
		names = lists.AppendUnique(names, decide.TiltSignal(source).Name)
	}
	if !slices.Contains(names, c.Signal) {
		return nil
	}
	return names
}

func causeOf(c *Component) string {
	switch {
	case c.Signal != "":
		return c.Signal
	case c.Rows > 0:
		return CauseCoverage
	case len(c.Slice) > 0:
		return CauseRequest
	}
	return CauseBase
}

// Figures are the numbers of a component's reason. Each is nil unless the decision has measured it: a stored reason has
// 0 in its place, which would say that nothing failed.
type Figures struct {
	Rows, Failures *int64
	Rate, Lift, Q  *float64
}

// FiguresOf returns the measured numbers of a reason, which may be nil.
func FiguresOf(reason *spaces.Reason) (f Figures) {
	if reason == nil {
		return f
	}

	isClass := reason.Class != ""
	if isClass && reason.Loss != nil { // the trainer has posted only the class's metric
		f.Lift = &reason.Lift
	}

	// Without support, no outcomes were counted: the part follows a fitted model, or has no evidence. A slice whose share
	// is being handed back keeps the numbers of an earlier round.
	isFadingOut := !isClass && reason.Value == 0 && reason.Pin == nil && reason.Protected == 0 && reason.Until == 0
	if reason.Support == 0 || isFadingOut {
		return f
	}

	f.Rows = &reason.Rows
	f.Rate = &reason.Rate
	if !isClass || reason.Graded == nil {
		f.Failures = &reason.Failures
	}
	if reason.Lift > 0 || reason.Rate == 0 {
		f.Lift = &reason.Lift
	}
	if !isClass && !reason.Asked { // the search has tested neither
		f.Q = &reason.Q
	}
	return f
}
