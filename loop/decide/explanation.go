package decide

import (
	"fmt"

	"hone/loop/internal/display"
	"hone/loop/space"
)

// fewRows is the number of rows below which a reason prefers the rate over several model versions.
const fewRows = 30

// explain returns a sentence that tells the user why a component is in the round.
func explain(s *space.Space, c *space.Component) string {
	reason := c.Reason
	if reason == nil {
		return ""
	}

	share := float64(c.Share) / space.Whole
	name := s.Describe(c.Slice)

	// Value is the slice's acquisition value (see valueSlice). If it is 0, the evidence does not ask for the component,
	// which has another cause: a pin, a protection, a quarantine, or a share that the trust region removes gradually.
	switch {
	case reason.Class != "":
		return explainWeakClass(s, c)
	case reason.Value == 0 && reason.Pin != nil:
		return fmt.Sprintf("%s The component gets %d samples.", explainPin(s, c.Slice, reason.Pin), c.Quota)
	case reason.Value == 0 && reason.Protected > 0:
		return fmt.Sprintf("%s A component of its own gets %s of the round: %d samples.",
			explainProtection(s, c.Slice, reason.Protected), display.Percent(share), c.Quota)
	case reason.Value == 0 && reason.Until > 0 && c.Quota == 0:
		return fmt.Sprintf(
			"%s is in quarantine until round %d, when it is tried again. Its share of %s is less than one sample.",
			name, reason.Until, display.Percent(share))
	case reason.Value == 0 && reason.Until > 0:
		return fmt.Sprintf(
			"%s is in quarantine until round %d; a trickle of %d samples shows by then whether it has become learnable.",
			name, reason.Until, c.Quota)
	case reason.Value == 0:
		formerly := "among the failing slices"
		if reason.Asked {
			formerly = "protected or pinned"
		}
		return fmt.Sprintf("%s is no longer %s; its share is being handed back and is %s now (%d samples).",
			name, formerly, display.Percent(share), c.Quota)
	}

	// Otherwise describe how the slice fails, and then everything that has changed its share. The effective sample
	// size is mentioned only if it is noticeably below the number of rows.
	effectiveText := ""
	if reason.Effective < .95*float64(reason.Rows) {
		effectiveText = fmt.Sprintf(", worth %.0f of deployment", reason.Effective)
	}

	// Lift refers to the smoothed Rate. The sentence quotes the measured rate, so rescale the lift to match.
	lift := reason.Lift * reason.Measured / reason.Rate
	sentence := fmt.Sprintf(
		"%s fails %s of the time (%d of %d rows%s, 95%% interval %s to %s), %.1f times the rate in deployment.",
		name, display.Percent(reason.Measured), reason.Failures, reason.Rows, effectiveText,
		display.Percent(reason.Lower), display.Percent(reason.Upper), lift)

	// That sentence fits pass-or-fail outcomes of the newest model version. Replace it for a graded metric, which has
	// severities instead of failures, and for a slice of which the newest version has few rows or none.
	restsOnOlder := reason.Rows > 0 && reason.Rows < fewRows && reason.Support >= float64(reason.Rows+1)
	switch {
	case restsOnOlder:
		sentence = explainPooled(name, reason)
	case reason.Graded != nil && reason.Rows == 0:
		sentence = fmt.Sprintf(
			"%s had a mean severity of %s in versions before the newest, which has no rows of it: %.1f times that in deployment; %s.",
			name, display.Percent(reason.Rate), reason.Lift, reason.Graded)
	case reason.Graded != nil:
		sentence = fmt.Sprintf(
			"%s has a mean severity of %s (%d rows%s, 95%% interval %s to %s), %.1f times that in deployment; %s.",
			name, display.Percent(reason.Measured), reason.Rows, effectiveText,
			display.Percent(reason.Lower), display.Percent(reason.Upper), lift, reason.Graded)
		if reason.Failures > 0 {
			sentence += fmt.Sprintf(" %d of the rows were posted as failures.", reason.Failures)
		}
	case reason.Rows == 0:
		sentence = fmt.Sprintf(
			"%s failed %s of the time in versions before the newest, which has no rows of it: %.1f times the rate in deployment.",
			name, display.Percent(reason.Rate), reason.Lift)
	}

	if reason.Loss != nil {
		sentence += fmt.Sprintf(" It has %s, against %s in deployment.",
			lossText(reason.Loss, reason.Loss.Slice), lossText(reason.Loss, reason.Loss.Deployment))
	}
	if len(reason.LearnedFrom) > 0 {
		verb := "says"
		if len(reason.LearnedFrom) > 1 {
			verb = "say"
		}
		sentence += fmt.Sprintf(" So %s %s.", verb, display.Join(reason.LearnedFrom))
	}

	// Progress is how far the rate has fallen since the round Since, so adding it gives the rate at that time.
	if reason.Since > 0 && reason.Rows > 0 {
		failed := "failed"
		if reason.Graded != nil {
			failed = "had"
		}
		sentence += fmt.Sprintf(" It %s %s when first boosted in round %d.",
			failed, display.Percent(max(0, reason.Measured+reason.Progress)), reason.Since)
	}

	sentence += fmt.Sprintf(" It is %s of deployment and gets %s of the round: %d samples.",
		display.Percent(reason.Prevalence), display.Percent(share), c.Quota)

	if reason.Capped {
		sentence += " It is worth more than the most that one slice may have."
	}

	// A cost within 10 % of the base's is not mentioned, and 0 means that no cost was computed.
	if reason.Cost > 1.1 || (reason.Cost > 0 && reason.Cost < 1/1.1) {
		sentence += fmt.Sprintf(" A sample of it costs %.1f times as much as one of the base.", reason.Cost)
	}
	if reason.Risk != 1 {
		sentence += fmt.Sprintf(" Its risk weight is %g.", reason.Risk)
	}
	if reason.Damping < 1 {
		sentence += fmt.Sprintf(" Its share is damped to %s, as earlier samples of it have not helped.",
			display.Percent(reason.Damping))
	}

	if reason.Pin != nil {
		sentence += " " + explainPin(s, c.Slice, reason.Pin)
	}
	if reason.Protected > 0 {
		sentence += " " + explainProtection(s, c.Slice, reason.Protected)
	}
	return sentence
}

// explainPooled states the evidence of all recent model versions, on which a boost rests.
func explainPooled(name string, reason *space.Reason) string {
	rate := display.Percent(reason.Rate)
	if reason.Graded != nil {
		return fmt.Sprintf("%s has a mean severity of %s in the recent model versions "+
			"(%.0f weighted rows, %d of the newest), %.1f times that in deployment; %s.",
			name, rate, reason.Support, reason.Rows, reason.Lift, reason.Graded)
	}
	return fmt.Sprintf("%s fails %s of the time in the recent model versions "+
		"(%.0f weighted rows; the newest fails %d of %d), %.1f times the rate in deployment.",
		name, rate, reason.Support, reason.Failures, reason.Rows, reason.Lift)
}

// lossText formats a mean in the metric's unit.
func lossText(l *space.Loss, mean float64) string {
	text := fmt.Sprintf("%.3g %s", mean, l.Unit)
	if l.Metric != "" {
		text = l.Metric + " " + text
	}
	return text
}

// explainPin describes who pinned a slice, and why.
func explainPin(s *space.Space, slice space.Slice, pin *space.Override) string {
	return fmt.Sprintf(
		"%s is pinned at %s%s: whatever the evidence says, a component of its own has that much of the mixture.",
		s.Describe(slice), display.Percent(pin.Share), space.Attribution(pin))
}

// explainProtection tells the user that a slice is protected, and why.
func explainProtection(s *space.Space, slice space.Slice, share float64) string {
	reason := ""
	for _, p := range s.Protected {
		if p.Slice.Equal(slice) && p.Reason != "" {
			reason = " (" + p.Reason + ")"
		}
	}
	return fmt.Sprintf("%s is protected%s: whatever the evidence says, no mixture has less than %s of it.",
		s.Describe(slice), reason, display.Percent(share))
}
