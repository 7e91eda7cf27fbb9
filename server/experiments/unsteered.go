package experiments

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/decide"
	"hone/loop/roundnote"
)

// This file says why nothing steered a campaign, and what to change.

// earlierResults describes what a campaign's models posted before the last one, which came too late to steer.
type earlierResults struct {
	Scores       int
	ScoresDiffer bool
	// Outcomes counts the rows on the sets that the campaign learns from. IsDescribed says that some have a class or a
	// factor's value.
	Outcomes                                             int
	OnlyWholeSet, OnlyTrainedOn, AllCorrect, IsDescribed bool

	learnedSets, otherSets []string
}

func (e *subject) readEarlierResults(ctx context.Context, run *api.PairedRun) (earlierResults, error) {
	isDescribed := `"label" IS NOT NULL`
	for _, factor := range e.source.Space.Factors {
		isDescribed += " OR " + api.LevelColumn(&factor) + " IS NOT NULL"
	}
	line, version, _ := strings.Cut(run.Model, "@")
	score := sqlfile.FreeName("score", e.source.Space.HasColumn)

	rows, err := verdicts.Rows[earlierResults](ctx, &e.source, queries.Text("earlier_results",
		e.source.Schema, run.Campaign, line, version, score, aggregate.WholeSet, isDescribed))
	if err != nil {
		return earlierResults{}, err
	}

	results := rows[0]
	results.learnedSets, results.otherSets, err = e.evaluationSets(ctx, run.Campaign)
	return results, err
}

// whyUnsteered returns a reason and a remedy for each signal that the campaign had. The text continues a sentence.
func (h *history) whyUnsteered(results *earlierResults) string {
	last := h.rounds[len(h.rounds)-1]
	switch {
	case !decide.UsesEvidence(last.Strategy):
		return "the strategy " + last.Strategy + " ignores scores and outcomes. Use a policy with the strategy hone."
	case last.Number == 1:
		return "steering begins with the second round. Set rounds in the campaign to 2 or more."
	}

	reasons := []string{h.whyUntilted(results), results.whyIneffective(last)}
	reasons = slices.DeleteFunc(reasons, func(reason string) bool { return reason == "" })
	if len(reasons) > 0 {
		if len(h.disabled) > 0 {
			names := lists.Map(h.disabled, func(s *decide.Signal) string { return s.Name })
			reasons = append(reasons, "its policy turns off "+humanize.List(names)+" (docs/reference/steering.md).")
		}
		details := fmt.Sprintf(" For details: hone round explain %s %d.", h.campaign.Name, last.Number)
		return strings.Join(reasons, " Also, ") + details
	}

	remedy := "Report a second evaluation set, and name it as eval_set in the campaign's learn_from."
	if len(results.learnedSets) > 0 {
		remedy = "Train and evaluate a model after each round."
	} else if len(results.otherSets) > 1 {
		remedy = "The models have outcomes on " + describeSets(results.otherSets) +
			": name one as eval_set in the campaign's learn_from."
	}
	return "there were no sample scores (run.log_scores), no outcomes on a set that the campaign learns from, " +
		"and no photographs (the key like). " + remedy
}

// whyUntilted explains why scores or photographs led to no tilt. It returns "" if there were none.
func (h *history) whyUntilted(results *earlierResults) string {
	switch {
	case results.Scores == 0 && h.campaign.TiltBy == "":
		return ""
	case h.isUntilted:
		return "its policy has a tilt_strength of 0. Raise that to follow the scores or photographs."
	case h.campaign.TiltBy != "":
		return decide.TiltSignal(h.campaign.TiltBy).Ineffective
	case !results.ScoresDiffer:
		return "all sample scores were equal. Give the more useful samples higher scores."
	}
	return decide.SignalNamed(decide.SignalSampleScores).Ineffective
}

// whyIneffective explains why outcomes did not steer a round. It returns "" if there were none, and none were expected.
func (r *earlierResults) whyIneffective(round *loop.Round) string {
	var notes []string
	for _, signal := range decide.Signals {
		notes = append(notes, lists.Map(signal.ObstaclesAmong(round.CodedNotes), roundnote.Sentence)...)
	}

	outcomes := "the outcomes" + humanize.Optional(" on %s", describeSets(r.learnedSets))
	switch {
	case r.OnlyWholeSet:
		return outcomes + " have only figures of the whole set, which do not say what to generate. " +
			"Report results by class or by example."
	case r.OnlyTrainedOn:
		return outcomes + " are all of training samples. Test each before training on it, and post it with unseen: true."
	case len(notes) > 0:
		return outcomes + " changed nothing. " + strings.Join(notes, " ")
	case r.Outcomes == 0:
		return ""
	case !r.IsDescribed:
		return outcomes + " have neither a class nor a factor. Give each its label or its scenario."
	case r.AllCorrect:
		return outcomes + " have no failures. Evaluate on harder examples."
	}
	return outcomes + " showed no class or slice to boost. Evaluate on more examples."
}
