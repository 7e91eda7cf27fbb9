package browse

import (
	"cmp"
	"context"
	"fmt"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/campaigns"
	"hone/server/httpapi/route"
	"hone/server/report"
)

// maxChoices bounds the lists of controls and exams.
const maxChoices = 50

type accuracyRequest struct {
	route.Named
	api.AccuracyOptions
}

// accuracy returns the accuracy curves of a campaign's models. A control is another campaign of the same space, whose
// models serve as the baseline. An exam is the evaluation set on which the models of both are compared.
func (c *routes) accuracy(ctx context.Context, in *accuracyRequest) (api.Accuracy, error) {
	subject, slice, err := c.selected(ctx, in.Name, in.Selection)
	if err != nil {
		return api.Accuracy{}, err
	}

	// Find the control: the requested one, or else the default. api.None turns the comparison off.
	var control *campaign
	var seeds string // the revision of the experiment's repetitions
	out := api.Accuracy{Control: in.Control, Exams: []string{}, Sequence: subject.Sequence}
	c.View(ctx, func(s *state.State) {
		var defaultControl string
		out.Controls, defaultControl = controls(s, subject.Campaign)
		out.Control = cmp.Or(out.Control, defaultControl)
		if out.Control == api.None {
			out.Control = ""
		}
		if out.Control != "" {
			control, err = c.find(s, out.Control)
			experiment, _ := s.Experiment(s.MembershipOf(in.Name).Experiment)
			seeds = fmt.Sprint(experiment.Inputs)
		}
	})

	if err != nil {
		return api.Accuracy{}, err
	}

	// A cached result is out of date once the outcomes of either campaign, or of the experiment's other seeds, change.
	revision := subject.outcomes
	if control != nil {
		if control.Space.Name != subject.Space.Name {
			mismatch := report.Mismatch{
				Campaign:     in.Name,
				Space:        subject.Space.Name,
				Control:      out.Control,
				ControlSpace: control.Space.Name,
			}
			return api.Accuracy{}, &loop.Error{Field: "control", Problem: mismatch.Error()}
		}
		revision.Inputs += " " + control.outcomes.Inputs + " " + seeds
		revision.Settled = revision.Settled && control.outcomes.Settled
	}

	key := []any{slice, out.Control, in.Exam, in.PreferReal, in.Latest}
	result, err := cachedResult(ctx, c, subject, revision, in.AtLeast, key,
		func(ctx context.Context) (api.Accuracy, error) {
			return c.curves(ctx, subject, control, slice, &in.AccuracyOptions, out)
		})
	result.Controls = out.Controls // a cached result may have an older list
	return result, err
}

// curves adds the accuracy curves and the comparison with the control to out. control may be nil.
func (c *routes) curves(
	ctx context.Context, subject, control *campaign, slice loop.Slice, o *api.AccuracyOptions, out api.Accuracy,
) (_ api.Accuracy, err error) {
	learns := len(subject.Campaign.LearnFrom) > 0
	var controlSource *report.Source
	if control != nil {
		control.Schema = subject.Schema // both are of one space, and so have the same tables
		controlSource = &control.Source
	}

	// The basis says which outcomes are charted.
	var basis report.Basis
	switch {
	case !learns: // there are none
	case o.Exam == api.None:
		basis.Caveats = []string{
			"Each campaign is measured on the outcomes that it learns from. They are not held out, and may differ between the campaigns.",
		}
	default:
		var membership api.Membership
		c.View(ctx, func(s *state.State) { membership = api.Membership(s.MembershipOf(subject.Campaign.Name)) })
		basis, err = subject.Basis(ctx, controlSource, o.Exam, o.PreferReal, membership, c.Judge)
	}

	if err == nil && learns && !o.Latest {
		query := queries.Text("exams", subject.Schema, subject.Campaign.Name, maxChoices)
		out.Exams, err = route.Select[string](ctx, c.Queries, query, subject.Sequence)
	}
	if err != nil {
		return out, err
	}
	if basis.Exam != loop.NoEvalSet { // in the response, the unnamed set is ""
		out.Exam = basis.Exam
	}

	charted := []loop.Slice{slice}
	var examDecision *api.Decision
	if len(slice) == 0 && !o.Latest {
		// Chart the boosted slices and, if another campaign generated the exam, the slices that its first round pinned.
		c.View(ctx, func(s *state.State) {
			charted = campaigns.Boosted(s.RoundsIn(subject.Campaign.Name, subject.Space.Version))
			examiner := loop.EvaluatedCampaign(out.Exam) // "", which has no rounds, if no campaign generated it
			if d, ok := s.Definition(examiner, 1); ok && examiner != subject.Campaign.Name {
				examDecision = api.NewDecision(&d.Space, &d.Round)
			}
		})
	}

	if o.Latest {
		out.Slices, err = subject.LatestAccuracy(ctx, controlSource, &basis)
	} else {
		out.Slices, out.Model, err = subject.Accuracy(ctx, examDecision, charted, controlSource, &basis)
	}
	out.Verdict = basis.Verdict
	out.Notes = basis.Caveats

	if result := basis.Comparison; result != nil {
		out.Compared = []string{basis.Run.Model, basis.Run.ControlModel}
		out.ComparedOn = basis.ComparedOn
		out.Conclusion = result.Conclusion
		out.Metric = result.Metric
		out.Runs = result.Runs
	}
	return out, err
}

// controls returns the campaigns that subject can be compared with, and the default among them, if any: the control of
// its experiment, or else the only one that samples uniformly.
func controls(s *state.State, subject *loop.Campaign) (names []string, defaultControl string) {
	names = []string{}
	if len(subject.LearnFrom) == 0 {
		return names, ""
	}

	membership := s.MembershipOf(subject.Name)
	var uniform []string
	for _, other := range s.Campaigns() {
		candidate := other.Campaign
		// A campaign with no Samples generates only evaluation samples, and so trains no model.
		if candidate.Space != subject.Space || candidate.Samples == 0 ||
			len(candidate.LearnFrom) == 0 || candidate.Name == subject.Name {
			continue
		}
		if candidate.Name == verdicts.ControlOf(api.Membership(membership)) {
			defaultControl = candidate.Name
		}

		// A campaign that trains the same model shows nothing about this one's effect.
		policy, ok := s.Policy(candidate.Policy, other.PolicyVersion)
		if ok && policy.Policy.Strategy == "uniform" &&
			candidate.LearnFrom[0].ModelLine != subject.LearnFrom[0].ModelLine {
			uniform = append(uniform, candidate.Name)
		}
		if len(names) < maxChoices {
			names = append(names, candidate.Name)
		}
	}

	if defaultControl == "" && len(uniform) == 1 {
		defaultControl = uniform[0]
	}
	return names, defaultControl
}
