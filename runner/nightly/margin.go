package nightly

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/recordfile"
	"hone/dataio/records"
	"hone/internal/lists"
)

// confidenceColumns name the score of a prediction, in order of preference.
var confidenceColumns = []string{"margin", "confidence", "conf", "score", "probability", "prob"}

// errNoScores says what a table of predictions needs.
var errNoScores = errors.New("the predictions have no scores: add a column for each class's probability, or the " +
	"column margin or confidence")

// ByMargin returns the images that a table of predictions has scores for, those of which the model is least sure first.
// For a detector, that is an image whose object has a score near one half.
func ByMargin(table string, images []Image, classes []string, isDetector bool) ([]Image, error) {
	rows, err := recordfile.Read(table)
	if err != nil {
		return nil, err
	}

	isImage := lists.Set(lists.Map(images, func(i Image) string { return StemOf(i.File) }))
	margins := map[string]float64{}
	for _, row := range rows {
		stems := lists.Map(lists.SortedKeys(row), func(column string) string { return StemOf(row.Text(column)) })
		stem, isKnown := lists.First(stems, func(stem string) bool { return isImage[stem] })
		margin, hasScore := marginOf(row, classes)
		if !isKnown || !hasScore || math.IsNaN(margin) {
			continue
		}

		if isDetector {
			margin = math.Abs(2*margin - 1)
		}
		if earlier, exists := margins[stem]; !exists || margin < earlier {
			margins[stem] = margin
		}
	}
	if len(margins) == 0 && (len(rows) > 0 || !isDetector) {
		return nil, errNoScores
	}

	scored := lists.Filter(images, func(i Image) bool {
		_, isScored := margins[StemOf(i.File)]
		return isScored
	})
	lists.SortBy(scored, func(i Image) float64 { return margins[StemOf(i.File)] })
	return scored, nil
}

// marginOf returns the difference between a row's two highest scores, or else its confidence.
func marginOf(row records.Record, classes []string) (margin float64, hasScore bool) {
	var scores []float64
	numbers := map[string]float64{}
	for _, column := range lists.SortedKeys(row) {
		var list []float64
		isList := json.Unmarshal(row[column], &list) == nil || json.Unmarshal([]byte(row.Text(column)), &list) == nil
		if isList && len(list) > 1 && isScoreName(column) {
			return topDifference(list), true
		}

		number, err := strconv.ParseFloat(strings.Trim(string(row[column]), `"`), 64)
		if err != nil {
			continue
		}
		numbers[strings.ToLower(column)] = number
		if isClassColumn(column, classes) {
			scores = append(scores, number)
		}
	}

	if len(scores) > 1 {
		return topDifference(scores), true
	}
	column, hasScore := lists.First(confidenceColumns, func(name string) bool {
		_, exists := numbers[name]
		return exists
	})
	return numbers[column], hasScore
}

// scoreNames begin the names of the columns with scores for all classes.
var scoreNames = []string{"prob", "score", "logit"}

func isScoreName(column string) bool {
	return slices.ContainsFunc(scoreNames, func(name string) bool { return strings.HasPrefix(strings.ToLower(column), name) })
}

// isClassColumn reports whether a column has one class's score, as cat, p_cat and prob_0 do.
func isClassColumn(column string, classes []string) bool {
	prefix, _, hasPrefix := strings.Cut(column, "_")
	return slices.Contains(classes, column) || (hasPrefix && (prefix == "p" || isScoreName(prefix)))
}

func topDifference(scores []float64) float64 {
	slices.Sort(scores)
	return scores[len(scores)-1] - scores[len(scores)-2]
}
