package verdicts

import (
	"context"
	"fmt"
	"math"
	"regexp"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file recognises models that have learned nothing. Their difference says nothing about steering.

// The names of the figures whose value by chance is known: it follows from the classes, or it is about 0.
var (
	accuracyName  = regexp.MustCompile(`(?i)^(mean )?(\w+_)?(acc|accuracy|top_?1)( of the whole set)?$`)
	detectionName = regexp.MustCompile(`(?i)^(mean )?m?ap[\d_]*( of the whole set)?$`)
)

const (
	// minChanceExamples is the number of examples below which any model may seem to guess.
	minChanceExamples = 20
	// A figure is near another within a quarter of that, but at least minChanceMargin and at most maxChanceMargin.
	minChanceMargin = 0.01
	maxChanceMargin = 0.06
	// Two figures that differ by maxChanceGap are not both near chance.
	maxChanceGap = 0.1
)

// labelCounts is the row of the query label_counts.
type labelCounts struct {
	Classes int
	// Largest is the share of the most frequent class.
	Largest    float64
	HasObjects bool
}

// ChanceWarning returns a warning if neither side of a result of [Campaigns] is clearly better than guessing, or "".
// quotaBy is that key of the campaigns.
func (r *Result) ChanceWarning(ctx context.Context, quotaBy string) (string, error) {
	isAccuracy := accuracyName.MatchString(r.Metric)
	isKnown := r.Direction == loop.Higher && (isAccuracy || detectionName.MatchString(r.Metric))
	if !isKnown || (r.Examples > 0 && r.Examples < minChanceExamples) {
		return "", nil
	}

	request := r.request
	outcomes := request.identifiedOutcomes(r.Sides[0][0], &r.Set)
	query := queries.Text("label_counts", outcomes, request.labelColumn(), request.object())
	rows, err := Rows[labelCounts](ctx, &request.Source, query)
	if err != nil {
		return "", err
	}

	var labels labelCounts
	var levels int
	if isAccuracy && !rows[0].HasObjects {
		labels = rows[0]
		levels = len(evidence.ClassNames(request.Space, space.TrainingClass(request.Space, quotaBy)))
	}

	best := max(r.Accuracy, r.Control)
	reason := chanceReason(best, math.Abs(r.Gain), labels, levels)
	if reason == "" {
		return "", nil
	}
	return fmt.Sprintf("Both arms are near chance: the better one has %s, %s. So the comparison says little. Check that "+
		"the samples have the right labels and resemble the test examples, that both number their classes alike, and "+
		"that the training is long enough.", FormatValue(r.Metric, best), reason), nil
}

// chanceReason says why the better of two figures needs no learning, or returns "". gap is their difference, and levels
// counts those of the class factor.
func chanceReason(figure, gap float64, labels labelCounts, levels int) string {
	if figure > 1 { // a percentage
		figure /= 100
		gap /= 100
	}
	if gap >= maxChanceGap {
		return ""
	}

	classes := labels.Classes
	if classes == 0 {
		classes = levels
	}
	chance := 1 / float64(max(1, classes))
	margin := min(max(minChanceMargin, chance/4), maxChanceMargin)

	// Without labels, a far lower figure suggests that the factor is not what the model predicts.
	isGuess := figure <= chance+margin && (labels.Classes > 0 || figure >= chance-margin)
	switch {
	case classes > 1 && isGuess:
		return fmt.Sprintf("and guessing among %d classes gives %s", classes, FormatValue(accuracyMetric, chance))
	case labels.Classes > 1 && math.Abs(figure-labels.Largest) <= minChanceMargin*(1-labels.Largest):
		return "as has a model that always predicts the most frequent class"
	case figure <= minChanceMargin:
		return "which is almost 0"
	}
	return ""
}
