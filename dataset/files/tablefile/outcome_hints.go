package tablefile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Common words in the names of label and prediction columns. Like loop.OutcomeColumn.Words, they are used only to
// suggest flags in a remedy.
var (
	labelWords      = strings.Fields("label labels target targets true truth gt gold actual expected")
	predictionWords = strings.Fields("predicted prediction predictions pred preds output guess hat yhat")
	// classWords suggest a label only if no column has one of the labelWords.
	classWords = []string{"class", "category", "y"}
	// scoreWords mark a column that says how sure a prediction is.
	scoreWords = []string{"score", "prob", "proba", "probability", "conf", "confidence", "logit"}
)

// AnswerColumns returns the columns whose names suggest labels and predictions, for a remedy. Either may be "".
func (f *TableFile) AnswerColumns() (label, prediction string) {
	find := func(field string, words, otherWords []string) string {
		if i := spec.Alike(field, f.names()); i >= 0 {
			return f.Columns[i].Name
		}
		found, _ := lists.First(f.names(), func(name string) bool {
			return nameContains(name, words) && !nameContains(name, otherWords) && !nameContains(name, scoreWords)
		})
		return found
	}

	label = cmp.Or(find(labelField, labelWords, predictionWords), find(labelField, classWords, predictionWords))
	return label, find(predictionField, predictionWords, nil)
}

// nameContains reports whether a column's name has one of the words, possibly followed by "ed" or "id".
func nameContains(column string, words []string) bool {
	parts := strings.FieldsFunc(strings.ToLower(column), func(r rune) bool { return r < 'a' || r > 'z' })
	return slices.ContainsFunc(parts, func(p string) bool {
		return slices.Contains(words, p) || slices.Contains(words, strings.TrimSuffix(p, "ed")) ||
			slices.Contains(words, strings.TrimSuffix(p, "id"))
	})
}

// unrecognisedError returns the error for columns that match no field of an outcome, with the flags that would map
// them. isSatisfied reports whether an outcome column, or another that replaces it, is mapped.
func (o *OutcomeNames) unrecognisedError(
	f *TableFile, columns []*FileColumn, isSatisfied func(column string) bool,
) error {
	knownNames := o.knownNames()
	for _, c := range o.Space.Columns() {
		knownNames = append(knownNames, c.Name)
	}

	// The unmapped outcome columns, in reverse order: an id column is suggested for example only if
	// it fits nothing else.
	unmapped := slices.DeleteFunc(o.postableColumns(), func(c loop.OutcomeColumn) bool {
		return len(c.Words) == 0 || isSatisfied(c.Name)
	})
	slices.Reverse(unmapped)

	label, prediction := o.suggestLabelAndPrediction(f, columns, unmapped, isSatisfied)

	// Suggest a flag for each column whose name hints at an unmapped outcome column, and --ignore for the rest.
	var quoted, flags, toIgnore []string
	for _, c := range columns {
		text := fmt.Sprintf("%q", c.Name)
		if near := humanize.Nearest(c.Name, knownNames); near != "" {
			text += fmt.Sprintf(" (did you mean %q?)", near)
		}

		quoted = append(quoted, text)
		if c == label {
			flags = append(flags, "--label "+humanize.ShellQuote(c.Name))
			continue
		}
		if c == prediction {
			flags = append(flags, "--prediction "+humanize.ShellQuote(c.Name))
			continue
		}

		i := slices.IndexFunc(unmapped, func(l loop.OutcomeColumn) bool { return nameContains(c.Name, l.Words) })
		if i < 0 {
			toIgnore = append(toIgnore, c.Name)
			continue
		}
		flags = append(flags, "--"+strings.ReplaceAll(unmapped[i].Name, "_", "-")+" "+humanize.ShellQuote(c.Name))
		unmapped = slices.Delete(unmapped, i, i+1)
	}

	const maxShown = 12
	if len(toIgnore) > maxShown {
		flags = append(flags, "--ignore '*'")
	} else if len(toIgnore) > 0 {
		flags = append(flags, "--ignore "+humanize.ShellQuote(strings.Join(toIgnore, ",")))
	}

	remedy := "say what they are, or leave them out: " + strings.Join(flags, " ")
	lacksColumn := func(factor loop.Factor) bool { return spec.Alike(factor.Name, f.names()) < 0 }
	if len(toIgnore) > 0 && slices.ContainsFunc(o.Space.Factors, lacksColumn) {
		remedy += "; if one is a factor: --rename " + humanize.ShellQuote(toIgnore[0]+"=FACTOR")
	}

	subject := fmt.Sprintf("no member of a row, factor of space %q or metric", o.Space.Name)
	if o.Observed {
		subject = fmt.Sprintf("no factor of space %q, nor a column of observations,", o.Space.Name)
	}
	return invalid.Errorf(f.Name, "%s is called %s", subject, joinFirst(quoted, maxShown)).
		WithRemedy("%s", remedy)
}

// suggestLabelAndPrediction returns the unrecognised columns to suggest for --label and --prediction; nil means no
// suggestion. It suggests either only if that completes the pair. Its parameters are unrecognisedError's.
func (o *OutcomeNames) suggestLabelAndPrediction(
	f *TableFile, columns []*FileColumn, unmapped []loop.OutcomeColumn, isSatisfied func(column string) bool,
) (label, prediction *FileColumn) {
	labelName, predictionName := f.AnswerColumns()
	hasLabel := isSatisfied(labelField) || o.Space.HasColumn(labelField)
	if !isSatisfied(labelField) && o.Named[labelField] == "" {
		label, _ = lists.First(columns, func(c *FileColumn) bool { return c.Name == labelName })
	}
	if !isSatisfied(predictionField) {
		prediction, _ = lists.First(columns, func(c *FileColumn) bool { return c.Name == predictionName })
	}
	isPair := (hasLabel || label != nil) && (isSatisfied(predictionField) || prediction != nil) &&
		label != prediction

	// A column such as pred_correct resembles a prediction, but holds a verdict.
	isVerdict := prediction != nil && slices.ContainsFunc(unmapped, func(c loop.OutcomeColumn) bool {
		return c.Name == correctField && nameContains(prediction.Name, c.Words)
	})
	if !isPair || isVerdict || o.Observed || o.Space.HasColumn(predictionField) {
		return nil, nil
	}
	return label, prediction
}

// noteMisspelled adds a note for each ignored column whose name resembles a factor that the table lacks.
func (o *OutcomeNames) noteMisspelled(f *TableFile, ignored []string, fields []OutputField) {
	var unmapped []string
	for _, name := range space.FactorNames(o.Space) {
		if !slices.ContainsFunc(fields, func(m OutputField) bool { return m.Name == name }) {
			unmapped = append(unmapped, name)
		}
	}

	for _, column := range ignored {
		if near := humanize.Nearest(column, unmapped); near != "" {
			f.notef("%s: the column is ignored, but resembles a factor (did you mean %q?); --rename %s uses it.",
				column, near, humanize.ShellQuote(column+"=FACTOR"))
		}
	}
}

// noteRepeated adds a note if rows repeat the example of an earlier row.
func (f *TableFile) noteRepeated(ctx context.Context, fields []OutputField) error {
	// An example is identified by the key columns of outcomes, and by the sample. keys holds their values as SQL.
	var columns, keys, captures []string
	for _, field := range fields {
		isKey := slices.ContainsFunc(loop.OutcomeColumns, func(c loop.OutcomeColumn) bool {
			return c.Name == field.Name && c.Key
		})
		if field.Parent != "" || (!isKey && field.Name != sampleField && field.Name != "epoch") {
			continue
		}

		text, err := f.conversionSQL(ctx, f.Column(field.Column), field)
		if err != nil {
			return err
		}
		if isCaptureField(field.Name) || field.Name == "epoch" {
			captures = append(captures, text)
			continue
		}
		columns = append(columns, field.Column)
		keys = append(keys, text)
	}
	if keys == nil { // the rows are about a whole evaluation set
		return nil
	}

	var repeats int64
	query := queries.Text("countRepeats", humanize.List(slices.Concat(keys, captures)), f.relation)
	if err := f.scanRow(ctx, query, &repeats); err != nil {
		return f.userError(ctx, f.Name, err)
	}
	if repeats > 0 {
		f.notef("%s: %d of %d rows repeat the example of an earlier row, "+
			"and each example counts once in a sealed model version. "+
			"To identify examples by several columns: --example %s,OTHER.",
			humanize.List(columns), repeats, f.Rows, columns[0])
	}
	return nil
}
