package ingest

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"encoding/json/jsontext"

	"hone/dataset/files/outcomes"
	"hone/internal/humanize"
	"hone/loop"
	loopspace "hone/loop/space"
)

// This file handles a row's answer: its label (the true class) and its prediction (the model's class). A row that has
// both may omit the column correct. Such a row is "undecided" until completeAnswers compares the two; builder.undecided
// has the indexes of those rows, ascending.

const (
	labelColumn      = "label"
	predictionColumn = "prediction"
	// minDisjointRows is the number of rows from which it is suspicious that no prediction equals its label.
	minDisjointRows = 20
)

// isClass reports whether the column at that index holds classes, which may be strings, numbers or booleans.
func (b *builder) isClass(index int) bool {
	name := b.columns[index].Name
	return name == labelColumn || name == predictionColumn
}

// setClassNumber sets a label or prediction to a number, so that 3.0 is the class 3. NaN is a missing value.
func (b *builder) setClassNumber(index int, v float64) {
	if v == 0 {
		v = 0 // turns -0 into 0, so that the two are one class
	}
	if !math.IsNaN(v) {
		b.setString(index, humanize.Decimal(v))
	}
}

// setJSONClass sets a label or a prediction.
func (b *builder) setJSONClass(index int, value jsontext.Value) {
	switch value.Kind() {
	case '"':
		b.setJSONText(index, value)
	case '[', '{':
		b.rejectType(b.columns[index].Name, value, "one class (a string, a number or a boolean)")
	case 't', 'f':
		b.setString(index, string(value))
	default:
		if number := numberOf(value); math.Abs(number) < 1<<53 { // up to here a float64 holds every integer
			b.setClassNumber(index, number)
		} else { // a float64 would merge neighbouring IDs
			b.setString(index, string(value))
		}
	}
}

// completeAnswers fills in what the rows' labels, predictions and objects imply. It runs once the rows have their
// samples' scenarios, because the label may be a factor.
func (b *builder) completeAnswers() {
	levelOf := labelLevel(b.space)
	var unlabelled []int
	for i := range b.outcomes {
		out := &b.outcomes[i]
		if out.Prediction == "" {
			b.inferDetection(out)
			continue
		}

		// A factor named label takes the place of the column.
		label := out.Label
		if levelOf != nil {
			label = cmp.Or(levelOf(out.Scenario), newValuesOf(out)[labelColumn])
		}
		out.Prediction = spellLike(label, out.Prediction)
		if _, undecided := slices.BinarySearch(b.undecided, i); !undecided {
			continue
		}

		if label == "" {
			unlabelled = append(unlabelled, i)
		}
		out.Correct = label == out.Prediction
	}
	b.rejectUnlabelled(unlabelled)
}

// skipRemedy says what to do with rows whose label is still to come.
const skipRemedy = "post them when they have labels; hone outcomes push --skip-unlabelled leaves them out"

// rejectUnlabelled records one error for the undecided outcomes that have no label, by their indexes.
func (b *builder) rejectUnlabelled(unlabelled []int) {
	if unlabelled == nil {
		return
	}

	b.reportErrorsAt(unlabelled[0])
	if len(unlabelled) < len(b.outcomes) {
		b.addError(labelColumn, nil, "missing in %d of %d rows, of which this is the first (%s)",
			len(unlabelled), len(b.outcomes), skipRemedy)
	} else {
		b.addError(correctColumn, nil,
			"missing (true or false, or else a class as label, to compare with the prediction)")
	}
	for _, i := range unlabelled {
		b.errs.addRow(b.line(i))
	}
}

// pendingWarning returns a warning if rows count as wrong because of a label such as pending, which no row predicts.
// Otherwise it returns "".
func (b *builder) pendingWarning() string {
	count := 0
	label := ""
	for i := range b.outcomes {
		out := &b.outcomes[i]
		if outcomes.IsPendingLabel(out.Prediction) {
			return ""
		}
		if !out.Correct && !out.Unjudged && outcomes.IsPendingLabel(out.Label) {
			count++
			label = out.Label
		}
	}

	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d rows count as wrong, and have a label such as %s. If that is no class, %s.",
		count, len(b.outcomes), quote(label), skipRemedy)
}

// labelLevel returns a function that gives a scenario's level of the factor or derived label that is named label, or
// "" if the level is unknown. It returns nil if the space has no such classes.
func labelLevel(space *loop.Space) func([]loop.Code) string {
	for f := range space.Factors {
		if strings.EqualFold(space.Factors[f].Name, labelColumn) && space.Factors[f].Kind != loopspace.Numeric {
			return func(codes []loop.Code) string {
				if codes[f] == loopspace.Unknown {
					return ""
				}
				return space.Text(f, codes[f])
			}
		}
	}

	for d, derived := range space.Derived {
		if strings.EqualFold(derived.Name, labelColumn) {
			return func(codes []loop.Code) string {
				if code := space.Derive(codes)[d]; code.IsLevel() {
					return derived.Levels[code]
				}
				return ""
			}
		}
	}
	return nil
}

// booleanSpellings are pairs of classes that mean false and true.
var booleanSpellings = [][]string{{"false", "true"}, {"False", "True"}, {"FALSE", "TRUE"}, {"no", "yes"}, {"0", "1"}}

// spellLike returns a whole number or a boolean in the label's spelling. Other predictions are unchanged.
//
//	label  prediction  result
//	3      4.0         4
//	3.0    4           4.0
//	1      true        1
//	False  1           True
//	cat    true        true
func spellLike(label, prediction string) string {
	whole := strings.TrimSuffix(prediction, ".0")
	isWholeNumber := whole != "" && strings.Trim(whole, "-0123456789") == ""
	switch {
	case !isWholeNumber:
		return spellBooleanLike(label, prediction)
	case strings.HasSuffix(label, ".0"):
		return whole + ".0"
	}
	return spellBooleanLike(label, whole)
}

// spellBooleanLike respells a prediction if it or the label is the word true or false.
func spellBooleanLike(label, prediction string) string {
	isBoolean := func(class string) bool {
		return strings.EqualFold(class, "true") || strings.EqualFold(class, "false")
	}
	if !isBoolean(label) && !isBoolean(prediction) {
		return prediction
	}

	// Use the pair of spellings to which the label belongs.
	value, known := parseBool(prediction)
	i := slices.IndexFunc(booleanSpellings, func(pair []string) bool { return slices.Contains(pair, label) })
	switch {
	case !known || i < 0:
		return prediction
	case value:
		return booleanSpellings[i][1]
	}
	return booleanSpellings[i][0]
}

// inferDetection gives a row without an answer the one that its column object implies. A detector has one row per
// object: true:CLASS:N is a real object, which it found if the row is correct, and false:CLASS:N is a false detection.
// N is a number that tells objects apart, as in true:car:2.
//
// A real object has CLASS as its label, and whatever was detected has CLASS as its prediction.
func (b *builder) inferDetection(out *loop.Outcome) {
	kind, rest, _ := strings.Cut(out.Object, ":")

	class, numbered := strings.CutSuffix(strings.TrimRight(rest, "0123456789"), ":") // car:2 gives car
	if !numbered || out.Label != "" {
		return
	}

	// b.fields lacks a column if the space uses its name, as for a factor named label.
	if _, ok := b.fields[labelColumn]; ok && kind == "true" {
		out.Label = class
	}
	detected := kind == "false" || (kind == "true" && out.Correct)
	if _, ok := b.fields[predictionColumn]; ok && detected {
		out.Prediction = class
	}
}

// disjointWarning returns a warning if correct was derived from predictions that do not look like the labels, such as
// indexes or probabilities beside names. Otherwise it returns "".
func (b *builder) disjointWarning() string {
	anyCorrect := slices.ContainsFunc(b.undecided, func(i int) bool { return b.outcomes[i].Correct })
	if anyCorrect || len(b.undecided) < minDisjointRows {
		return ""
	}
	return fmt.Sprintf("%d rows all count as wrong, because no prediction equals its label. "+
		"Write both as names or both as numbers; if they are not classes, post correct too.", len(b.undecided))
}
