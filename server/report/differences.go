package report

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// difference is one way in which an arm differs from its control. A verdict measures all of them together.
type difference struct {
	Topic, Text string
	// cause names it in the page's first sentence. It is empty if the difference only serves another one.
	cause string
}

const steeringCause = "steering the generator"

// armFacts describes one side of a comparison, in its first seed.
type armFacts struct {
	// These are the columns of the query arm_totals. Requested is a hash of the examples in the label requests.
	Samples, Models, Requests int
	Requested                 string

	policy, generator string
	gates             []string
	camera            []cameraEffect
}

func (q *querier) facts(ctx context.Context) (*armFacts, error) {
	rows, err := queryRows[armFacts](ctx, q, queries.Text("arm_totals", q.arm.schema, q.arm.Name))
	if err != nil {
		return nil, err
	}

	facts := &rows[0]
	facts.policy = q.arm.Policy
	facts.generator = q.arm.Generator
	facts.camera = cameraEffects(q.arm.space)
	// The gate in tilt_by is a part of the steering.
	facts.gates = lists.Filter(q.arm.config.Gates, func(gate string) bool { return gate != q.arm.config.TiltBy })
	return facts, nil
}

// findDifferences lists how the arm differs from the control.
func (e *Experiment) findDifferences(own, control *armFacts) {
	if !e.UsesSamples() {
		e.differ("Samples", "", "This arm has none. It repeats the labelled examples to the size of the control's data.")
	} else {
		e.findSampleDifferences(own, control)
	}

	const choiceOfLabels = "the choice of labels"
	training := e.Summary.Training
	switch {
	case own.Requested != control.Requested:
		e.differ("Real labels", choiceOfLabels, "The arms asked for the labels of different examples: this one for %d, "+
			"and the control for %d.", own.Requests, control.Requests)
	case training.ChoosesLabels:
		e.differ("Real labels", choiceOfLabels, "The training job chooses real examples to label with hone.to_label, "+
			"so the arms may train on different ones.")
	}

	if training.ReadsArm {
		cause := "any difference in training"
		if slices.Contains(e.causes(), choiceOfLabels) { // that is the usual reason to read the variable
			cause = ""
		}
		e.differ("Training job", cause, "The project's code reads HONE_ARM, so it can treat the arms differently.")
	}
	if e.UsesSamples() && own.Models != control.Models {
		e.differ("Trainings", "", "This arm trained %s, and the control %d. Only the last of each is compared.",
			humanize.Count(own.Models, "model"), control.Models)
	}
}

func (e *Experiment) findSampleDifferences(own, control *armFacts) {
	if e.Before != nil {
		own.Samples = int(e.Data.Samples)
		control = &armFacts{Samples: int(e.Before.Samples), generator: own.generator}
	}
	hasSizes := e.Before == nil || min(own.Samples, control.Samples) > 0 // a dataset may have been deleted
	if e.Before != nil && hasSizes {
		e.differ("Data", "", "This arm draws from the space. For each seed, it cost %s, and the control %s.%s",
			humanize.Count(e.Data.Renders, "render"), humanize.Thousands(e.Before.Renders),
			humanize.Optional(" Its first %d samples, which explore, are replaced by the control's.", e.Data.FromBefore))
	}

	steering := lists.Map(e.Steering, func(s api.Steering) string { return s.Sentence })
	switch {
	case len(steering) > 0:
		e.differ("Steering", steeringCause, "%s", strings.Join(steering, " "))
	case len(e.Shifts) > 0:
		e.differ("Sampling", "another distribution of samples", "Nothing steered, but the factors have other shares.")
	}
	if !e.IsHone() && e.Before == nil && own.policy != control.policy {
		e.differ("Policy", "", "This arm has %s, and the control %s.", own.policy, control.policy)
	}

	if !slices.Equal(own.camera, control.camera) {
		e.Camera = own.camera
		e.differ("Camera", "the camera", "A simulated camera applied %s to this arm's images, and %s to the control's.",
			countEffects(own.camera), countEffects(control.camera))
	}
	if settings := e.otherSettings(); len(settings) > 0 {
		e.differ("Settings", "other settings", "Only this arm has: %s.", strings.Join(settings, "; "))
	}
	if own.generator != control.generator {
		e.differ("Generator", "another generator", "This arm has %s, and the control %s.", own.generator, control.generator)
	}
	if !slices.Equal(own.gates, control.gates) {
		e.differ("Gates", "other gates", "This arm has %v, and the control %v.", own.gates, control.gates)
	}
	if hasSizes && own.Samples != control.Samples {
		e.differ("Size", "", "This arm has %s, and the control %s.",
			humanize.Count(own.Samples, "sample"), humanize.Thousands(control.Samples))
	}
}

func countEffects(effects []cameraEffect) string {
	if len(effects) == 0 {
		return "none"
	}
	return humanize.Count(len(effects), "effect")
}

// otherSettings returns the generator settings and held factors that the control lacks. They have the form NAME=VALUE,
// unlike the arm's other traits.
func (e *Experiment) otherSettings() []string {
	own, _ := lists.First(e.Summary.Results, func(a api.ArmSummary) bool { return a.Arm == e.Arm })
	return lists.Filter(own.Differs, func(trait string) bool { return strings.Contains(trait, "=") })
}

func (e *Experiment) differ(topic, cause, format string, args ...any) {
	e.Differences = append(e.Differences, difference{Topic: topic, Text: fmt.Sprintf(format, args...), cause: cause})
}

func (e *Experiment) causes() []string {
	causes := lists.Map(e.Differences, func(d difference) string { return d.cause })
	return lists.Filter(causes, func(cause string) bool { return cause != "" })
}

// Answer says whether the arm has helped. It credits all differences together.
func (e *Experiment) Answer() string {
	if verdicts.LacksSeeds(e.Verdict) {
		return e.describeConclusion() + " The interval is wide because planned seeds are missing."
	}
	return e.describeConclusion()
}

func (e *Experiment) describeConclusion() string {
	if !e.UsesSamples() {
		return verdicts.WorthOfSamples(e.Conclusion)
	}

	var subject string
	switch causes := e.causes(); {
	case !e.IsHone():
		subject = "the arm " + e.Arm
	case e.Before != nil:
		subject = "Hone"
	case len(causes) == 0:
		subject = "Hone's arm"
	case len(causes) == 1:
		subject = causes[0]
	default:
		subject = causes[0] + ", together with " + strings.Join(causes[1:], " and ") + ","
	}

	end := "."
	if e.Before != nil {
		end = ", compared with the data that you had before."
	} else if e.LacksBefore() {
		end = ". It was not compared with the data that you had before."
	}

	if e.Conclusion == verdicts.Undecided {
		return "It is undecided whether " + subject + " helps" + end
	}
	return strings.ToUpper(subject[:1]) + subject[1:] + " made the model " + e.Conclusion + end
}
