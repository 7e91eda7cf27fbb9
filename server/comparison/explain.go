package comparison

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file explains a comparison of campaigns. Side 0 has the control's models and side 1 those under test, one per
// seed. A round is steered if evidence changed what it generates: outcomes boosted a failing slice, or sample scores
// tilted the shares of levels.

// maxNamed is the length of each list in the findings.
const maxNamed = 4

// Explain completes a result of [Campaigns]. It warns if the campaigns were not steered. It adds
// findings: where the models differ, and how their training samples do.
func (r *Result) Explain(ctx context.Context) error { return r.request.explain(ctx, r) }

func (r *Request) explain(ctx context.Context, out *Result) error {
	if err := r.warnOfUnsteered(ctx, out); err != nil {
		return err
	}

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

// unsteeredCampaign is a row of the query unsteered.
type unsteeredCampaign struct {
	Campaign, Strategy string
	Rounds, Outcomes   int
}

// scoreSummary is the row of the query earlier_scores.
type scoreSummary struct {
	Count  int
	Differ bool
}

// warnOfUnsteered warns if campaigns of side 1 have no steered round, and gives the reason for the first of them.
func (r *Request) warnOfUnsteered(ctx context.Context, out *Result) error {
	unsteered, err := Rows[unsteeredCampaign](ctx, &r.Source, queries.Text("unsteered", r.campaignList(1)))
	if err != nil || len(unsteered) == 0 {
		return err
	}
	first := unsteered[0]
	model := lists.Find(r.Sides[1], func(model *Model) bool { return model.Campaign == first.Campaign })

	fixedStrategies := []string{loop.StrategyUniform, loop.StrategyTarget, loop.StrategyStratified}
	isFixed := slices.Contains(fixedStrategies, first.Strategy)
	// Any other campaign with a fixed strategy is unsteered on purpose, and is compared for something else.
	if isFixed && !r.Steered {
		return nil
	}

	query := queries.Text("earlier_scores", r.Schema, sqlfile.FreeName("score", r.Space.HasColumn), model.Line, model.Version)
	scores, err := Rows[scoreSummary](ctx, &r.Source, query)
	if err != nil {
		return err
	}

	// The first reason that applies is reported.
	var reason string
	details := fmt.Sprintf(" (hone round explain %s %d)", model.Campaign, first.Rounds)
	switch {
	case isFixed:
		reason = "the strategy " + first.Strategy + " ignores scores and outcomes"
	case r.Untilted:
		reason = "its policy has a tilt_strength of 0, and no slice was boosted"
	case first.Rounds == 1:
		reason = "steering begins with the second round"
	case scores[0].Differ:
		reason = "the sample scores did not lead to a tilt, as when they are few or do not depend on the factors" +
			details
	case scores[0].Count > 0:
		reason = "all sample scores were equal"
	case first.Outcomes > 0:
		reason = "there were no sample scores, and " + humanize.Count(first.Outcomes, "outcome") +
			" showed no slice to boost" + details
	default:
		reason = "there were no sample scores (run.log_scores), no outcomes on a set that the campaign learns from, " +
			"and no photographs (the key like) that differ from the samples"
	}

	warning := "No round was steered: " + reason + ". Any difference between the arms has another cause."
	if len(unsteered) < out.Seeds {
		warning = fmt.Sprintf("No round was steered in %d of %d seeds: %s.", len(unsteered), out.Seeds, reason)
	}
	out.Warnings = append(out.Warnings, warning)
	return nil
}
