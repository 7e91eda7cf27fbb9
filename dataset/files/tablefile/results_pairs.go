package tablefile

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file recognises a prediction by its values. It matches another column, the label, in the rows that pass, and
// differs from it in those that fail. The two may have the same names for the classes, or each its own.

const (
	// pairRows is the size of the samples of passing and of failing rows.
	pairRows = 5000
	// minPairRows is the least number of rows of either kind on which a pair is judged.
	minPairRows = 10
	// minAgreement is the least agreement beyond chance (Cohen's kappa) among the passing rows.
	minAgreement = .9
)

// sampledColumn has a column's values in the two samples. Equal texts have equal codes in all columns, and NULL is 0.
type sampledColumn struct {
	name             string
	passing, failing []int32
	// classes counts the distinct values among the passing rows. chance is the probability that two of those are equal.
	classes int
	chance  float64
}

// findPredictions returns the columns that behave like a prediction, each with its label.
func (t *LoadedTable) findPredictions(ctx context.Context, columns []Column, errorSQL string) (map[string]string, error) {
	if len(columns) < 2 {
		return nil, nil
	}
	sampled, err := t.sampleByResult(ctx, columns, errorSQL)
	if err != nil {
		return nil, err
	}

	labels := map[string]string{}
	for i := range sampled {
		for k := i + 1; k < len(sampled); k++ {
			// Unless the names decide, the label is the earlier column.
			label := &sampled[i]
			prediction := &sampled[k]
			if truthRank(prediction.name) > truthRank(label.name) {
				label, prediction = prediction, label
			}

			isOpen := labels[label.name] == "" && labels[prediction.name] == ""
			if isOpen && isPredictionOf(prediction, label) {
				labels[prediction.name] = label.name
			}
		}
	}
	return labels, nil
}

// sampleByResult samples the passing and the failing rows. A row fails if its error is above the mean.
func (t *LoadedTable) sampleByResult(ctx context.Context, columns []Column, errorSQL string) ([]sampledColumn, error) {
	texts := lists.Map(columns, func(c Column) string { return ident(c.Name) + "::VARCHAR" })
	rows, err := t.conn.QueryContext(ctx, queries.Text("sampleByResult", strings.Join(texts, ", "), errorSQL, pairRows))
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	sampled := lists.Map(columns, func(c Column) sampledColumn { return sampledColumn{name: c.Name} })
	codes := map[sql.NullString]int32{{}: 0}
	var fails bool
	cells := make([]sql.NullString, len(columns))
	into := []any{&fails}
	for i := range cells {
		into = append(into, &cells[i])
	}

	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		for i, cell := range cells {
			code, isKnown := codes[cell]
			if !isKnown {
				code = int32(len(codes))
				codes[cell] = code
			}
			if fails {
				sampled[i].failing = append(sampled[i].failing, code)
			} else {
				sampled[i].passing = append(sampled[i].passing, code)
			}
		}
	}

	for i := range sampled {
		sampled[i].countClasses()
	}
	return sampled, rows.Err()
}

func (c *sampledColumn) countClasses() {
	counts := map[int32]int{}
	known := 0
	for _, code := range c.passing {
		if code != 0 {
			counts[code]++
			known++
		}
	}

	squares := 0
	for _, n := range counts {
		squares += n * n
	}
	c.classes = len(counts)
	c.chance = float64(squares) / float64(max(1, known*known))
}

// isPredictionOf reports whether one column behaves like a model's prediction of another.
func isPredictionOf(prediction, label *sampledColumn) bool {
	fewest := min(prediction.classes, label.classes)
	if fewest < 2 || max(prediction.classes, label.classes) > 2*fewest {
		return false
	}

	// With a loss or a detector's threshold, some failing rows have the right class. Two flags that differ in only half
	// of the failures are more likely an interaction.
	minWrong := .5
	if fewest == 2 {
		minWrong = .9
	}

	sameName := func(class int32) (int32, bool) { return class, true }
	if agreesOnPassing(prediction, label, sameName) {
		wrong, judged := confusions(prediction, label, sameName)
		return judged >= minPairRows && float64(len(wrong)) >= minWrong*float64(judged)
	}
	if fewest == 2 {
		return false // with names of their own, the columns are those of any interaction
	}

	// Learn the names from the first half of the passing rows, and test them on the second.
	half := len(label.passing) / 2
	names := map[int32]int32{}
	isName := map[int32]bool{}
	for row, class := range label.passing[:half] {
		if name := prediction.passing[row]; class != 0 && name != 0 && names[class] == 0 {
			names[class] = name
			isName[name] = true
		}
	}
	ownName := func(class int32) (int32, bool) { return names[class], names[class] != 0 }
	secondHalf := func(c sampledColumn) *sampledColumn {
		c.passing = c.passing[half:]
		return &c
	}
	isOneToOne := 10*len(isName) >= 9*len(names)
	if !isOneToOne || !agreesOnPassing(secondHalf(*prediction), secondHalf(*label), ownName) {
		return false
	}

	// A model confuses several classes. One failing combination, such as a site with another site's firmware, is a
	// finding.
	wrong, judged := confusions(prediction, label, ownName)
	const minConfusions = 3
	return judged >= minPairRows && float64(len(wrong)) >= minWrong*float64(judged) && len(lists.Set(wrong)) >= minConfusions
}

// classNames returns the prediction that is right for a label, if that is known.
type classNames func(class int32) (name int32, isKnown bool)

// agreesOnPassing reports whether the prediction is right in nearly all passing rows.
func agreesOnPassing(prediction, label *sampledColumn, nameOf classNames) bool {
	right := 0
	judged := 0
	for row, class := range label.passing {
		name, isKnown := nameOf(class)
		if class == 0 || prediction.passing[row] == 0 || !isKnown {
			continue
		}
		judged++
		if name == prediction.passing[row] {
			right++
		}
	}
	return judged >= minPairRows && (float64(right)/float64(judged)-label.chance)/(1-label.chance) >= minAgreement
}

// confusions returns the label and the prediction of each failing row in which that is wrong, and the number of failing
// rows that have a known label.
func confusions(prediction, label *sampledColumn, nameOf classNames) (wrong [][2]int32, judged int) {
	for row, class := range label.failing {
		name, isKnown := nameOf(class)
		if class == 0 || !isKnown {
			continue
		}
		judged++
		if name != prediction.failing[row] {
			wrong = append(wrong, [2]int32{class, prediction.failing[row]})
		}
	}
	return wrong, judged
}

// truthWords lists words in the names of columns, from those that suggest a prediction to those that suggest a label.
var truthWords = []map[string]bool{
	wordSet("output out response result detected recognized recognised decoded inferred estimate estimated model hyp"),
	nil, // any other word
	wordSet("label class category y answer"),
	wordSet("true truth gt gold target expected actual reference ref real"),
}

// truthRank is higher for a name that is more likely that of the label.
func truthRank(name string) int {
	words := nameWords(name)
	for _, rank := range []int{3, 0, 2} { // model_answer is a prediction, and true_output a label
		if slices.ContainsFunc(words, func(word string) bool { return truthWords[rank][word] }) {
			return rank
		}
	}
	return 1
}
