package browse

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
	"hone/internal/report"
	"hone/loop"
	"hone/spec"
)

// maxChoices bounds the lists of controls and exams.
const maxChoices = 50

type accuracyRequest struct {
	route.Named
	api.AccuracyOptions
}

func (c *routes) accuracy(ctx context.Context, in *accuracyRequest) (api.Accuracy, error) {
	k, slice, err := c.selected(in.Name, in.Selection)
	if err != nil {
		return api.Accuracy{}, err
	}
	var control *campaign
	out := api.Accuracy{Control: in.Control, Exams: []string{}, Sequence: k.Sequence}
	c.Node.View(func(s *state.State) {
		var usual string
		if out.Controls, usual = controls(s, k.Campaign); out.Control == "" {
			out.Control = usual
		}
		if out.Control == api.None {
			out.Control = ""
		}
		if out.Control != "" {
			control, err = c.find(s, out.Control)
		}
	})
	if err != nil {
		return api.Accuracy{}, err
	}
	now := k.outcomes
	if control != nil {
		if control.Space.Name != k.Space.Name {
			mismatch := report.Mismatch{Campaign: in.Name, Space: k.Space.Name, Control: out.Control, ControlSpace: control.Space.Name}
			return api.Accuracy{}, &loop.Error{Field: "control", Problem: mismatch.Error()}
		}
		now.Inputs += " " + control.outcomes.Inputs
	}
	result, err := summary(ctx, c, k, now, in.AtLeast, []any{slice, out.Control, in.Exam}, func(ctx context.Context) (api.Accuracy, error) {
		return c.curves(ctx, k, control, slice, in.Exam, out)
	})
	result.Controls = out.Controls
	return result, err
}

// curves completes a response. control may be nil.
func (c *routes) curves(ctx context.Context, k, control *campaign, slice loop.Slice, exam string, out api.Accuracy) (_ api.Accuracy, err error) {
	learns := len(k.Campaign.LearnFrom) > 0
	if learns {
		if out.Exams, out.Exam, err = k.exams(ctx, out.Control); err != nil {
			return out, err
		}
	}
	if exam == api.None {
		out.Exam = ""
	} else if exam != "" {
		out.Exam = exam
	}
	charted, pinned := []loop.Slice{slice}, 0
	if len(slice) == 0 {
		charted = c.pinned(k, out.Exam)
		pinned = len(charted)
		for _, boosted := range k.boosted() {
			charted = withSlice(charted, boosted)
		}
	}
	var other *report.Source
	if control != nil {
		control.Schema, other = k.Schema, &control.Source
	}
	if out.Slices, err = k.Accuracy(ctx, charted, other, out.Exam); err == nil && learns {
		out.Model, err = k.AddOrigins(ctx, charted, out.Slices)
	}
	for i := range out.Slices {
		out.Slices[i].Pinned = i > 0 && i <= pinned
	}
	return out, err
}

// controls returns the campaigns that one can be compared with, and the default among them, if any: the control of its
// experiment, or else the only one that samples uniformly.
func controls(s *state.State, of *loop.Campaign) (names []string, usual string) {
	names = []string{}
	if len(of.LearnFrom) == 0 {
		return names, ""
	}
	var uniform []string
	for _, other := range s.Campaigns() {
		k := other.Campaign
		if k.Space != of.Space || k.Samples == 0 || len(k.LearnFrom) == 0 || k.Name == of.Name {
			continue
		}
		if experiment, ok := strings.CutSuffix(k.Name, ".control"); ok && strings.HasPrefix(of.Name, experiment+".") {
			usual = k.Name
		}
		// A campaign that trains the same model shows nothing about this one's effect.
		if policy, ok := s.Policy(k.Policy, other.PolicyVersion); ok && policy.Policy.Strategy == "uniform" && k.LearnFrom[0].ModelLine != of.LearnFrom[0].ModelLine {
			uniform = append(uniform, k.Name)
		}
		if len(names) < maxChoices {
			names = append(names, k.Name)
		}
	}
	if usual == "" && len(uniform) == 1 {
		usual = uniform[0]
	}
	return names, usual
}

// exams returns the evaluation sets of the campaign's models, and the largest that the control's models share, if any.
func (k *campaign) exams(ctx context.Context, control string) (names []string, shared string, err error) {
	table, err := k.Query(ctx, fmt.Sprintf(`SELECT split_part(eval_set, '@', 1) AS name, count(DISTINCT campaign) FROM %s.examined
WHERE campaign IN (%[2]s, %[3]s) AND entry = 0 AND eval_set <> '' GROUP BY 1 HAVING bool_or(campaign = %[2]s) ORDER BY 2 DESC, count(*) DESC, 1 LIMIT %[4]d`,
		api.SQLName(k.Schema), api.SQLText(k.Campaign.Name), api.SQLText(control), maxChoices), k.Sequence)
	names = []string{}
	for i, row := range table.Rows {
		if names = append(names, text(row[0])); i == 0 && integer(row[1]) == 2 {
			shared = names[0]
		}
	}
	return names, shared, err
}

// pinned returns the slices from which another campaign drew the samples of an exam.
func (c *routes) pinned(k *campaign, exam string) (out []loop.Slice) {
	examiner := loop.EvaluatedCampaign(exam)
	var d loop.Definition
	if examiner != "" && examiner != k.Campaign.Name {
		c.Node.View(func(s *state.State) { d, _ = s.Definition(examiner, 1) })
	}
	for i := range d.Round.Components {
		if component := &d.Round.Components[i]; component.Source == loop.SourcePinned {
			if slice, err := spec.SliceOf(k.Space, d.Space.Names(component.Slice)); err == nil { // the versions of the space may differ
				out = withSlice(out, slice)
			}
		}
	}
	return out
}
