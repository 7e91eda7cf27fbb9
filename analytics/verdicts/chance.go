package verdicts

import (
	"context"
	"fmt"
	"math"
	"regexp"

	"hone/loop/evidence"
	"hone/loop/space"
)

// This file recognises models that have learned nothing. Their difference says nothing about steering.

// The names of the figures whose value by chance is known: it follows from the classes, or it is about 0.
var (
	accuracyName  = regexp.MustCompile(`(?i)^(mean )?(\w+_)?(acc|accuracy|top_?1)( of the whole set)?$`)
	detectionName = regexp.MustCompile(`(?i)^(mean )?m?ap[\d_]*( of the whole set)?$`)
	// plainAccuracyName matches the accuracies that count every example alike, unlike balanced_accuracy. Only those have
	// the share of the most frequent class as their value by chance.
	plainAccuracyName = regexp.MustCompile(
		`(?i)^(mean )?((val|valid|test|eval|top1)_)?(acc|accuracy|top_?1)( of the whole set)?$`)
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

// largestMargin is the distance within which a figure equals the share of the most frequent class.
func (l labelCounts) largestMargin() float64 { return minChanceMargin * (1 - l.Largest) }

// ChanceWarning returns a warning, or "", if neither side of a result of [Campaigns] is clearly better than guessing,
// or if a side is worse than always predicting the most frequent class. quotaBy is that key of the campaigns.
func (r *Result) ChanceWarning(ctx context.Context, quotaBy string) (string, error) {
	isAccuracy := accuracyName.MatchString(r.Metric)
	isKnown := r.Direction == space.Higher && (isAccuracy || detectionName.MatchString(r.Metric))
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

	return r.chanceWarning(labels, levels), nil
}

func (r *Result) chanceWarning(labels labelCounts, levels int) string {
	const remedy = "Check that the samples have the right labels and resemble the test examples, that both number " +
		"their classes alike, and that the training is long enough."
	best := max(r.Accuracy, r.Control)
	worst := min(r.Accuracy, r.Control)

	scale := 1.0
	if best > 1 { // a percentage
		scale = 100
	}
	hasLargestClass := labels.Classes > 1 && plainAccuracyName.MatchString(r.Metric)
	isBelowLargest := func(figure float64) bool {
		return hasLargestClass && figure/scale < labels.Largest-labels.largestMargin()
	}
	largest := "and always predicting the most frequent class gives " + FormatValue(accuracyMetric, labels.Largest)

	reason := chanceReason(best/scale, (best-worst)/scale, labels, levels)
	if reason == "" && isBelowLargest(best) {
		reason = largest
	}
	switch {
	case reason != "":
		return fmt.Sprintf("Both arms are near chance: the better one has %s, %s. So the comparison says little. %s",
			FormatValue(r.Metric, best), reason, remedy)
	case isBelowLargest(worst):
		return fmt.Sprintf("One arm is no better than chance: it has %s, %s. "+
			"So the difference may only show a fault in that arm. %s", FormatValue(r.Metric, worst), largest, remedy)
	}
	return ""
}

// chanceReason says why the better of two shares needs no learning, or returns "". gap is their difference, and levels
// counts those of the class factor.
func chanceReason(figure, gap float64, labels labelCounts, levels int) string {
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
	case labels.Classes > 1 && math.Abs(figure-labels.Largest) <= labels.largestMargin():
		return "as has a model that always predicts the most frequent class"
	case figure <= minChanceMargin:
		return "which is almost 0"
	}
	return ""
}
