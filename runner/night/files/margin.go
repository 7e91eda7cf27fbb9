package files

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"math"
	"os"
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

// predictionColumns name the predicted class.
var predictionColumns = []string{"prediction", "predicted", "pred", "class", "label", "category_id"}

// Ranking orders photographs by a model's predictions.
type Ranking struct {
	Classes    []string
	IsDetector bool
	// Urgent has the names and the numbers of classes. The images that the model takes for one of them come first.
	Urgent []string
}

// ByMargin returns the images that a table of predictions has scores for, those of which the model is least sure first.
// For a detector, that is an image whose object has a score near one half.
func (r *Ranking) ByMargin(table string, images []Image) ([]Image, error) {
	rows, err := recordfile.Read(table)
	if err != nil {
		return nil, err
	}

	isImage := lists.Set(lists.Map(images, func(i Image) string { return StemOf(i.File) }))
	margins := map[string]float64{}
	isUrgent := map[string]bool{}
	for _, row := range rows {
		file, isKnown := fileOf(row, func(name string) bool { return isImage[StemOf(name)] })
		stem := StemOf(file)
		margin, class, hasScore := readPrediction(row, r.Classes)
		if !isKnown || !hasScore || math.IsNaN(margin) {
			continue
		}

		isUrgent[stem] = isUrgent[stem] || slices.Contains(r.Urgent, class)
		if r.IsDetector {
			margin = math.Abs(2*margin - 1)
		}
		if earlier, exists := margins[stem]; !exists || margin < earlier {
			margins[stem] = margin
		}
	}
	if len(margins) == 0 && (len(rows) > 0 || !r.IsDetector) {
		return nil, errNoScores
	}

	scored := lists.Filter(images, func(i Image) bool {
		_, isScored := margins[StemOf(i.File)]
		return isScored
	})
	lists.SortBy(scored, func(i Image) float64 { return margins[StemOf(i.File)] })
	urgent := lists.Filter(scored, func(i Image) bool { return isUrgent[StemOf(i.File)] })
	return append(urgent, slices.DeleteFunc(scored, func(i Image) bool { return isUrgent[StemOf(i.File)] })...), nil
}

// fileOf returns the first of a row's values that names an image.
func fileOf(row records.Record, isImage func(name string) bool) (name string, found bool) {
	return lists.First(lists.Map(lists.SortedKeys(row), row.Text), isImage)
}

// WriteTopClasses writes the class with the highest score for each row of a table, into a table beside it. It returns that
// table's path, or "" unless each row has an image and a class.
func WriteTopClasses(table string, isImage func(name string) bool, classes []string) (string, error) {
	rows, _ := recordfile.Read(table) // the caller has the error of a more thorough reader
	lines := [][]string{{"file", "prediction"}}
	for _, row := range rows {
		file, isKnown := fileOf(row, isImage)
		_, class, _ := readPrediction(row, classes)
		if !isKnown || class == "" {
			return "", nil
		}
		lines = append(lines, []string{file, class})
	}
	if len(rows) == 0 {
		return "", nil
	}

	var content bytes.Buffer
	path := table + ".classes.csv"
	err := csv.NewWriter(&content).WriteAll(lines)
	return path, errors.Join(err, os.WriteFile(path, content.Bytes(), 0o644))
}

// readPrediction returns the difference between a row's two highest scores, or else its confidence. class is the name or
// the number of the predicted class, or "".
func readPrediction(row records.Record, classes []string) (margin float64, class string, hasScore bool) {
	var scores []float64
	var scoredClasses []string
	texts := map[string]string{}
	for _, column := range lists.SortedKeys(row) {
		var list []float64
		isList := json.Unmarshal(row[column], &list) == nil || json.Unmarshal([]byte(row.Text(column)), &list) == nil
		if isList && len(list) > 1 && isScoreName(column) {
			margin, top := topDifference(list)
			return margin, strconv.Itoa(top), true
		}

		text := row.Text(column)
		texts[strings.ToLower(column)] = text
		score, err := strconv.ParseFloat(text, 64)
		if name := classOfColumn(column, classes); name != "" && err == nil {
			scores = append(scores, score)
			scoredClasses = append(scoredClasses, name)
		}
	}
	if len(scores) > 1 {
		margin, top := topDifference(scores)
		return margin, scoredClasses[top], true
	}

	class = cmp.Or(lists.Map(predictionColumns, func(column string) string { return texts[column] })...)
	for _, column := range confidenceColumns {
		if confidence, err := strconv.ParseFloat(texts[column], 64); err == nil {
			return confidence, class, true
		}
	}
	return 0, class, false
}

// scoreNames begin the names of the columns with scores for all classes.
var scoreNames = []string{"prob", "score", "logit"}

func isScoreName(column string) bool {
	return slices.ContainsFunc(scoreNames, func(name string) bool { return strings.HasPrefix(strings.ToLower(column), name) })
}

// classOfColumn returns the class whose score a column such as cat, p_cat or prob_0 has, or "".
func classOfColumn(column string, classes []string) string {
	if slices.Contains(classes, column) {
		return column
	}
	if prefix, class, _ := strings.Cut(column, "_"); prefix == "p" || isScoreName(prefix) {
		return class
	}
	return ""
}

// topDifference returns the difference between the two highest scores, and the position of the highest.
func topDifference(scores []float64) (margin float64, top int) {
	sorted := slices.Sorted(slices.Values(scores))
	highest := sorted[len(sorted)-1]
	return highest - sorted[len(sorted)-2], max(0, slices.Index(scores, highest))
}
