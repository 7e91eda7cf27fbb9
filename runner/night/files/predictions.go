package files

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/recordfile"
	"hone/dataio/records"
	"hone/dataio/summary"
	"hone/internal/lists"
	"hone/loop/statistics"
	"hone/runner/night/plan"
)

// confidenceColumns name the score of a prediction, in order of preference.
var confidenceColumns = []string{"margin", "confidence", "conf", "score", "probability", "prob"}

// predictionColumns name the predicted class.
var predictionColumns = []string{"prediction", "predicted", "pred", "class", "label", "category_id"}

// Predictions reads the table of the command predict, for photographs that have no label.
type Predictions struct {
	// Classes are the model's. Numbering has them by the numbers that the model writes, or is nil if that is unknown.
	Classes   []string
	Numbering map[int]string
	// Rename is the project's key.
	Rename     map[string]string
	IsDetector bool
}

// Read returns the prediction for each photograph of the table, without its Model. A detector's has only a margin, which is
// low if an object has a score near one half.
func (r *Predictions) Read(table string, photographs plan.Log) (map[*plan.Photograph]plan.Prediction, error) {
	rows, err := recordfile.Read(table)
	if err != nil {
		return nil, err
	}
	byStem := map[string]*plan.Photograph{}
	for _, p := range photographs {
		byStem[StemOf(p.Path)] = p
	}

	predictions := map[*plan.Photograph]plan.Prediction{}
	for _, row := range rows {
		file, isKnown := fileOf(row, func(name string) bool { return byStem[StemOf(name)] != nil })
		if !isKnown {
			continue
		}
		p := byStem[StemOf(file)]
		margin, class, hasScore := readPrediction(r.renamed(row), r.Classes)

		prediction := plan.Prediction{Class: class}
		if r.IsDetector {
			prediction.Class = ""
			margin = math.Abs(2*margin - 1)
		}
		if hasScore && statistics.Finite(margin) {
			prediction.Margin = &margin
		}
		earlier, isRepeated := predictions[p]
		if !isRepeated || (r.IsDetector && hasScore && (earlier.Margin == nil || margin < *earlier.Margin)) {
			predictions[p] = prediction
		}
	}

	r.resolveClasses(predictions)
	return predictions, nil
}

func (r *Predictions) renamed(row records.Record) records.Record {
	renamed := maps.Clone(row)
	for column, name := range r.Rename {
		if value, exists := row[column]; exists {
			delete(renamed, column)
			renamed[name] = value
		}
	}
	return renamed
}

// resolveClasses replaces each class's number or spelling by the model's name for it, and any other text by "".
func (r *Predictions) resolveClasses(predictions map[*plan.Photograph]plan.Prediction) {
	var reader summary.Reader
	reader.Classes.Add(r.Classes...)
	reader.Classes.Numberings = summary.FolderNumberings(r.Classes)
	if r.Numbering != nil {
		reader.Classes.Numberings = []summary.Numbering{{Classes: r.Numbering}}
		reader.Classes.IsStated = true
	}

	texts := map[string]bool{}
	for _, prediction := range predictions {
		texts[prediction.Class] = true
	}
	delete(texts, "")
	classes := reader.ResolveClasses(lists.SortedKeys(texts), summary.Votes{}, new(summary.Remarks))

	for p, prediction := range predictions {
		prediction.Class = classes[prediction.Class]
		if !reader.Classes.Has(prediction.Class) {
			prediction.Class = ""
		}
		predictions[p] = prediction
	}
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
	for column := range row {
		texts[strings.ToLower(column)] = row.Text(column)
	}
	stated := texts[predictionColumns[0]]

	for _, column := range lists.SortedKeys(row) {
		var list []float64
		isList := json.Unmarshal(row[column], &list) == nil || json.Unmarshal([]byte(row.Text(column)), &list) == nil
		if isList && len(list) > 1 && isScoreName(column) {
			margin, top := topDifference(list)
			return margin, cmp.Or(stated, strconv.Itoa(top)), true
		}

		score, err := strconv.ParseFloat(row.Text(column), 64)
		if name := classOfColumn(column, classes); name != "" && err == nil {
			scores = append(scores, score)
			scoredClasses = append(scoredClasses, name)
		}
	}
	if len(scores) > 1 {
		margin, top := topDifference(scores)
		return margin, cmp.Or(stated, scoredClasses[top]), true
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
