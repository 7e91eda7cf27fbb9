package decide

import (
	"cmp"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file says which signal caused a component, and which signals steered a round.

// SignalOf returns the name of the signal that caused a component of a round. For a tilted base, that is the first
// signal of the tilt. It is "" for an untilted base, for evaluation samples, and for what the user asked for.
//
// The components of early releases do not record their signal. It then follows from their other
// fields, as it does for the parts that no signal adds: the base, and those of other strategies. No other
// function may read a component's sentence.
func SignalOf(round *space.Round, c *space.Component) string {
	arm := space.CanaryArm{Strategy: round.Strategy, Tilt: round.Tilt, Focus: round.Focus}
	if c.Canary && round.Canary != nil {
		arm = *round.Canary
	}

	reason := cmp.Or(c.Reason, &space.Reason{})
	isBase := len(c.Slice) == 0 && len(c.Cover) == 0
	switch {
	case c.Domain != sample.Train:
		return ""
	case c.Signal != "":
		return c.Signal
	case !UsesEvidence(arm.Strategy):
		return ""
	case c.Replay:
		return signalReplayedFailures
	case space.IsForWeakClass(*c):
		return SignalWeakClasses
	case strings.HasPrefix(reason.Sentence, unseenSentence):
		return signalUnseenFailures
	case c.Over == space.OverCurriculum && arm.Focus != nil:
		return signalObjective
	case c.Over == space.OverCurriculum:
		return signalCurriculum
	case len(c.Slice) > 0 && c.Reason != nil && !isRequested(reason):
		return signalFailingSlices
	case isBase && arm.Tilt != nil && len(arm.Tilt.Models) > 0:
		return inOrder(tiltSignals(arm.Tilt))[0].Name
	}
	return ""
}

// isRequested reports whether the user has set a component's share, whatever the evidence says. reason may be nil.
func isRequested(reason *space.Reason) bool {
	return reason != nil && (reason.Asked || reason.Pin != nil || (reason.Protected > 0 && reason.Value == 0))
}

// SignalsOf returns the signals that steered a round, in the order of [Signals].
func SignalsOf(round *space.Round) []*Signal {
	names := tiltSignals(round.Tilt)
	if round.Canary != nil {
		names = append(names, tiltSignals(round.Canary.Tilt)...)
	}
	for i := range round.Components {
		if c := &round.Components[i]; c.Quota > 0 {
			names = lists.AppendUnique(names, SignalOf(round, c))
		}
	}
	return inOrder(names)
}

// tiltSignals returns the names of the signals behind a tilt, which may be nil.
func tiltSignals(t *space.Tilt) []string {
	if t == nil {
		return nil
	}
	return lists.Map(t.Models, func(source string) string { return TiltSignal(source).Name })
}

func inOrder(names []string) []*Signal {
	return lists.Filter(Signals, func(s *Signal) bool { return slices.Contains(names, s.Name) })
}

// isExtension reports whether the named signal adds its parts outside the trust region.
func isExtension(name string) bool {
	signal := SignalNamed(name)
	return signal != nil && signal.extend != nil
}

// hasOwnSentence reports whether a component with a slice keeps the sentence that its signal wrote. The sentences of
// the others state their final shares: see explain.
func hasOwnSentence(c *space.Component, signal string) bool {
	return isExtension(signal) && !space.IsForWeakClass(*c)
}

// recordSignal stores a training component's signal. addedBy names the signal that added its part, if any did.
func (d *decision) recordSignal(c *space.Component, addedBy string) {
	if !isRequested(c.Reason) {
		c.Signal = addedBy
	}
	c.Signal = SignalOf(d.round, c)
}
