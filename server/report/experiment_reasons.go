package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file reduces an experiment's description to the few sentences with which hone run ends.

const (
	// minNamedShift is the least increase of a level's share that a reason names.
	minNamedShift = 0.05
	// maxNamedShifts limits the factors that a reason names.
	maxNamedShifts = 2
)

// Reasons explains [Experiment.Answer]: how certain the verdict is, and what Hone did differently.
func (e *Experiment) Reasons() []string {
	reasons := []string{e.certainty(), verdicts.SteeringText(e.Verdict), e.largestShifts()}
	otherCauses := lists.Filter(e.causes(), func(cause string) bool { return cause != steeringCause })
	if e.Before != nil && len(otherCauses) > 0 { // without before, the answer names them
		reasons = append(reasons, "The verdict includes the effect of "+strings.Join(otherCauses, " and ")+".")
	}
	return lists.Filter(reasons, func(reason string) bool { return reason != "" })
}

// certainty says why the seeds do or do not decide. It is "" if the obstacle is another one.
func (e *Experiment) certainty() string {
	ahead := lists.Count(e.Runs, func(run api.PairedRun) bool { return run.Gain > 0 })
	lead := fmt.Sprintf("%s's model was ahead in %d of %s", e.Title(), ahead, humanize.Count(e.Seeds, "seed"))

	switch {
	case e.Conclusion == verdicts.Better:
		return lead + ", and the gain is unlikely to be chance."
	case e.Conclusion == verdicts.Worse:
		return lead + ", and the loss is unlikely to be chance."
	case !e.HeldOut:
		return ""
	case e.Seeds < 3:
		return "Models vary from one training to the next, so a verdict needs at least three seeds."
	case e.HasInterval:
		return lead + ", but the difference may be chance."
	}
	return ""
}

// largestShifts names the levels that steering has favoured most, or is "".
func (e *Experiment) largestShifts() string {
	increase := func(l api.LevelShares) float64 { return l.Share - l.Control }
	byIncrease := func(a, b api.LevelShares) int { return cmp.Compare(increase(a), increase(b)) }

	var favoured []string
	for _, shift := range e.Shifts {
		most := slices.MaxFunc(shift.Levels, byIncrease)
		if increase(most) >= minNamedShift {
			favoured = append(favoured, shift.Factor+" is "+e.LevelName(shift.Factor, most.Level))
		}
	}
	if len(e.Steering) == 0 || len(favoured) == 0 { // without steering, the shares differ by chance
		return ""
	}
	return fmt.Sprintf("%s generated more samples whose %s.",
		e.Title(), strings.Join(lists.Head(favoured, maxNamedShifts), ", or whose "))
}
