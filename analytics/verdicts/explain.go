package verdicts

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file explains a comparison of campaigns. Side 0 has the control's models and side 1 those under test, one per
// seed.

// maxNamed is the length of each list in the findings.
const maxNamed = 4

// Explain completes a result of [Campaigns]. It adds findings: where the models differ,
// and how their training samples do.
func (r *Result) Explain(ctx context.Context) error { return r.request.explain(ctx, r) }

func (r *Request) explain(ctx context.Context, out *Result) error {
	if metrics := r.Space.Metrics(); len(metrics) > 0 && space.VerdictTask(r.Space) == nil {
		out.addFinding(
			`To compare a metric instead of accuracy, add a line such as "verdict: %s" to its task in the space.`,
			metrics[0].Name)
	}

	if err := r.findChanges(ctx, out); err != nil {
		return err
	}
	return r.findShifts(ctx, out)
}

// addFinding adds a sentence that lists the first items, if there are any.
func (r *Result) addFinding(format string, items ...string) {
	if len(items) > 0 {
		r.Findings = append(r.Findings, fmt.Sprintf(format, strings.Join(lists.Head(items, maxNamed), "; ")))
	}
}

// campaignList returns the campaigns of a side for an SQL list.
func (r *Request) campaignList(side int) string {
	return inList(lists.Map(r.Sides[side], func(m Model) string { return m.Campaign }))
}
