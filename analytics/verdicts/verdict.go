package verdicts

import (
	"cmp"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
)

// Verdict returns the result as the API sends it, without an arm and an outlook. name and control name the sides.
func (r *Result) Verdict(name, control string) api.Verdict {
	return api.Verdict{
		Conclusion:   r.Conclusion,
		Gain:         r.Gain,
		Interval:     r.Interval,
		EvalSet:      r.EvalSet,
		HeldOut:      r.HeldOut,
		Metric:       r.Metric,
		Direction:    r.Direction,
		Accuracy:     r.Accuracy,
		Control:      r.Control,
		Examples:     r.Examples,
		Seeds:        r.Seeds,
		Runs:         r.Runs,
		MoreSeeds:    r.MoreSeeds,
		Findings:     r.Findings,
		Warnings:     r.Warnings,
		Changes:      r.Changes,
		ChangeMetric: r.ChangeMetric,
		Shifts:       r.Shifts,
		HasInterval:  r.hasInterval,
		OwnSets:      r.Set.Own,
		Sentence:     r.Sentence(name, control),
		Scope:        r.Scope(),
	}
}

// Notes returns everything that a reader of a verdict should know, the warnings first.
func Notes(v *api.Verdict) []string {
	notes := slices.Concat(v.Warnings, []string{SteeringText(v), v.Scope, v.Outlook}, v.Findings)
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// SteeringText says what steered a verdict's arm. If nothing did, it is "", and a warning says why.
func SteeringText(v *api.Verdict) string {
	return strings.Join(lists.Map(v.Steering, func(s api.Steering) string { return s.Sentence }), " ")
}

// WorthOfSamples puts the conclusion on the arm [arms.LabelsAlone] in words.
func WorthOfSamples(conclusion string) string {
	switch conclusion {
	case Worse:
		return "Synthetic data help: the real labels alone gave a worse model than with the control's samples."
	case Better:
		return "The control's synthetic data harm: the real labels alone gave a better model."
	}
	return "It is undecided whether synthetic data add anything to the real labels."
}

// ArmTitle returns the name of an arm in sentences and headings.
func ArmTitle(arm string) string {
	if arm == arms.Hone {
		return "Hone"
	}
	return arm
}

// Status returns an arm's conclusion or, if it has none, the reason in a word or two.
func Status(e *api.ExperimentSummary, arm *api.ArmSummary) string {
	switch {
	case e.State != api.ExperimentDone:
		return e.State
	case e.Comparing:
		return "comparing"
	}
	return cmp.Or(arm.Conclusion, "no verdict")
}

// CriterionOf names the figure by which the models of a space with these tasks are compared.
func CriterionOf(tasks []space.Task) string {
	r := Request{Source: Source{Space: &loop.Space{Tasks: tasks}}}
	r.UseCriterion()
	name, _ := r.describeFigure()
	return name
}

// IsControl reports whether a campaign is of its experiment's control.
func IsControl(m api.Membership) bool { return m.Arm == cmp.Or(m.ControlArm, arms.Control) }

// ControlArm names the control of a verdict.
func ControlArm(v *api.Verdict) string {
	if v.Before != nil {
		return arms.Before
	}
	return arms.Control
}

// LastLine returns the sentence of a project's verdict, and says what Hone was not compared with.
func LastLine(v *api.Verdict) string {
	if v.Before != nil || cmp.Or(v.Arm, arms.Hone) != arms.Hone {
		return v.Sentence
	}
	return v.Sentence + " (not compared with the data that you had before)"
}

// ControlOf returns the control of a campaign, or "" if it is a control itself, or in no experiment.
func ControlOf(m api.Membership) string {
	if IsControl(m) {
		return ""
	}
	return m.Counterpart
}
