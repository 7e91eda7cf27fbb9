package decide

import (
	"fmt"

	"hone/loop/internal/display"
	"hone/loop/space"
)

// explain returns a sentence that tells the user why a component is in the round.
func explain(s *space.Space, c *space.Component) string {
	r := c.Reason
	if r == nil {
		return ""
	}

	share := float64(c.Share) / space.Whole
	name := s.Describe(c.Slice)

	// A value of 0 means that the evidence does not ask for the component, so it has some other cause.
	switch {
	case r.Value == 0 && r.Pin != nil:
		return fmt.Sprintf("%s The component gets %d samples.", explainPin(s, c.Slice, r.Pin), c.Quota)
	case r.Value == 0 && r.Protected > 0:
		return fmt.Sprintf("%s A component of its own gets %s of the round: %d samples.",
			explainProtection(s, c.Slice, r.Protected), display.Percent(share), c.Quota)
	case r.Value == 0 && r.Until > 0:
		return fmt.Sprintf(
			"%s is in quarantine until round %d; a trickle of %d samples shows by then whether it has become learnable.",
			name, r.Until, c.Quota)
	case r.Value == 0:
		formerly := "among the failing slices"
		if r.Asked {
			formerly = "protected or pinned"
		}
		return fmt.Sprintf("%s is no longer %s; its share is being handed back and is %s now (%d samples).",
			name, formerly, display.Percent(share), c.Quota)
	}

	// Otherwise describe how the slice fails, and then everything that has changed its share.
	effectiveText := ""
	if r.Effective < .95*float64(r.Rows) {
		effectiveText = fmt.Sprintf(", worth %.0f of deployment", r.Effective)
	}

	// Lift refers to the smoothed Rate. The sentence quotes the measured rate, so rescale the lift to match.
	lift := r.Lift * r.Measured / r.Rate
	sentence := fmt.Sprintf(
		"%s fails %s of the time (%d of %d rows%s, 95%% interval %s to %s), %.1f times the rate in deployment.",
		name, display.Percent(r.Measured), r.Failures, r.Rows, effectiveText,
		display.Percent(r.Lower), display.Percent(r.Upper), lift)
	switch {
	case r.Graded != nil && r.Rows == 0:
		sentence = fmt.Sprintf(
			"%s had a mean severity of %s in versions before the newest, which has no rows of it: %.1f times that in deployment; %s.",
			name, display.Percent(r.Rate), r.Lift, r.Graded)
	case r.Graded != nil:
		sentence = fmt.Sprintf(
			"%s has a mean severity of %s (%d rows%s, 95%% interval %s to %s), %.1f times that in deployment; %s.",
			name, display.Percent(r.Measured), r.Rows, effectiveText,
			display.Percent(r.Lower), display.Percent(r.Upper), lift, r.Graded)
		if r.Failures > 0 {
			sentence += fmt.Sprintf(" %d of the rows were posted as failures.", r.Failures)
		}
	case r.Rows == 0:
		sentence = fmt.Sprintf(
			"%s failed %s of the time in versions before the newest, which has no rows of it: %.1f times the rate in deployment.",
			name, display.Percent(r.Rate), r.Lift)
	}

	if r.Loss != nil {
		sentence += fmt.Sprintf(" It has %s, against %s in deployment.",
			lossText(r.Loss, r.Loss.Slice), lossText(r.Loss, r.Loss.Deployment))
	}
	if len(r.LearnedFrom) > 0 {
		sentence += fmt.Sprintf(" So %s %s.",
			map[bool]string{true: "say", false: "says"}[len(r.LearnedFrom) > 1], display.Join(r.LearnedFrom))
	}

	if r.Since > 0 && r.Rows > 0 {
		failed := "failed"
		if r.Graded != nil {
			failed = "had"
		}
		sentence += fmt.Sprintf(" It %s %s when first boosted in round %d.",
			failed, display.Percent(max(0, r.Measured+r.Progress)), r.Since)
	}

	sentence += fmt.Sprintf(" It is %s of deployment and gets %s of the round: %d samples.",
		display.Percent(r.Prevalence), display.Percent(share), c.Quota)
	if r.Capped {
		sentence += " It is worth more than the most that one slice may have."
	}
	if r.Cost > 1.1 || (r.Cost > 0 && r.Cost < 1/1.1) {
		sentence += fmt.Sprintf(" A sample of it costs %.1f times as much as one of the base.", r.Cost)
	}
	if r.Risk != 1 {
		sentence += fmt.Sprintf(" Its risk weight is %g.", r.Risk)
	}
	if r.Damping < 1 {
		sentence += fmt.Sprintf(" Its share is damped to %s, as earlier samples of it have not helped.",
			display.Percent(r.Damping))
	}

	if r.Pin != nil {
		sentence += " " + explainPin(s, c.Slice, r.Pin)
	}
	if r.Protected > 0 {
		sentence += " " + explainProtection(s, c.Slice, r.Protected)
	}
	return sentence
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
