package browse

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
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

func (c *routes) accuracy(ctx context.Context, in *accuracyRequest) (api.Accuracy, error) {
	k, slice, err := c.selected(in.Name, in.Selection)
	if err != nil {
		return api.Accuracy{}, err
	}
	var control *campaign
	out := api.Accuracy{Control: in.Control, Exams: []string{}, Sequence: k.Sequence}
	c.View(ctx, func(s *state.State) {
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
	var other *report.Source
	if control != nil {
		control.Schema, other = k.Schema, &control.Source
	}
	on := report.Basis{Caveats: []string{"Each campaign is measured on the outcomes that it learns from. They are not held out, and may differ between the campaigns."}}
	if !learns {
		on = report.Basis{}
	} else if exam != api.None {
		on, err = k.Basis(ctx, other, exam)
	}
	if err == nil && learns {
		out.Exams, err = k.exams(ctx)
	}
	if err != nil {
		return out, err
	}
	if on.Exam != loop.NoEvalSet {
		out.Exam = on.Exam
	}
	charted := []loop.Slice{slice}
	var first *api.Decision
	c.View(ctx, func(s *state.State) {
		if len(slice) > 0 {
			return
		}
		charted = campaigns.Boosted(s.Rounds(k.Campaign.Name))
		if examiner := loop.EvaluatedCampaign(out.Exam); examiner != k.Campaign.Name {
			if d, ok := s.Definition(examiner, 1); ok {
				first = api.NewDecision(&d.Space, &d.Round)
			}
		}
	})
	out.Slices, out.Model, err = k.Accuracy(ctx, first, charted, other, &on)
	if out.Verdict, out.Notes = on.Verdict, on.Caveats; on.Comparison != nil {
		out.Compared = []string{on.Comparison.Sides[1][0].String(), on.Comparison.Sides[0][0].String()}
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
		if dot := strings.LastIndex(of.Name, "."); dot > 0 && k.Name == of.Name[:dot]+".control" {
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

// exams returns the evaluation sets of the campaign's models, the largest first.
func (k *campaign) exams(ctx context.Context) ([]string, error) {
	table, err := k.Query(ctx, fmt.Sprintf(`SELECT split_part(eval_set, '@', 1) FROM %s.examined WHERE campaign = %s AND entry = 0 AND eval_set <> '' GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT %d`,
		api.SQLName(k.Schema), api.SQLText(k.Campaign.Name), maxChoices), k.Sequence)
	return lists.Map(table.Rows, func(row []any) string { return text(row[0]) }), err
}
