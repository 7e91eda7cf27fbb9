package experiments

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/roundnote"
	"hone/server/comparison"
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

	rows, err := comparison.Rows[earlierResults](ctx, &e.source, queries.Text("earlier_results",
		e.source.Schema, run.Campaign, line, version, score, aggregate.WholeSet, isDescribed))
	if err != nil {
		return earlierResults{}, err
	}

	results := rows[0]
	results.learnedSets, results.otherSets, err = e.evaluationSets(ctx, run.Campaign)
	return results, err
}

// obstacleCodes are those of the notes in which a round says why outcomes did not steer it, and what to change.
var obstacleCodes = []string{
	"classes_unmatched", "classes_fixed", "classes_alike", "classes_rarely_fail", "classes_without_metric",
	"unseen_rarely_fail", "unseen_unrelated", "unseen_stalled", "unseen_without_share",
	"no_objective_values", "objectives_unsupported", "equal_rewards", "equal_losses",
}

// whyUnsteered returns a reason and a remedy for each signal that the campaign had. The text continues a sentence.
func (h *history) whyUnsteered(results *earlierResults) string {
	last := h.rounds[len(h.rounds)-1]
	switch {
	case isFixed(last.Strategy):
		return "the strategy " + last.Strategy + " ignores scores and outcomes. Use a policy with the strategy hone."
	case last.Number == 1:
		return "steering begins with the second round. Set rounds in the campaign to 2 or more."
	}

	reasons := []string{h.whyUntilted(results), results.whyIneffective(last)}
	reasons = slices.DeleteFunc(reasons, func(reason string) bool { return reason == "" })
	if len(reasons) > 0 {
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
	case h.campaign.TiltBy == loop.LikenessGate:
		return "no level of a factor brought the samples clearly closer to the photographs. " +
			"Generate more samples, or let the generator vary something new."
	case results.Scores > 0 && !results.ScoresDiffer:
		return "all sample scores were equal. Give the more useful samples higher scores."
	}
	return "the sample scores did not lead to a tilt. Score more samples, or add the factors that the scores depend on."
}

// whyIneffective explains why outcomes did not steer a round. It returns "" if there were none, and none were expected.
func (r *earlierResults) whyIneffective(round *loop.Round) string {
	var notes []string
	for _, note := range round.CodedNotes {
		if slices.Contains(obstacleCodes, note.Code) {
			notes = append(notes, roundnote.Sentence(note))
		}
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
