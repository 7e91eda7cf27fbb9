package evalfile

import (
	"context"
	"slices"

	"hone/dataset/files/tablefile"
	"hone/internal/lists"
)

// This file recognises labels and predictions under other headings, such as y_true and y_pred. That only chooses an
// error's remedy: the user says what the columns are.

// hasAnswers reports whether a table seems to have a label and a prediction in each row.
func (r *reading) hasAnswers(ctx context.Context, table *tablefile.TableFile) bool {
	label, prediction := table.AnswerColumns()
	if label == "" || prediction == "" {
		return false
	}
	pairs, err := table.Pairs(ctx, label, prediction)
	if err != nil {
		return false
	}

	// A table of classes may have the numbers of true and predicted objects under such headings.
	labels := lists.Set(lists.Map(pairs, func(pair [2]string) string { return pair[0] }))
	areClasses := table.Column(prediction).Kind != tablefile.KindNumber || 2*len(labels) <= len(pairs)
	return areClasses && slices.ContainsFunc(pairs, func(pair [2]string) bool { return labels[pair[1]] })
}

// answersRemedy returns the setting that gives such columns Hone's names, or "" if the table has none.
func (r *reading) answersRemedy(table *tablefile.TableFile) string {
	label, prediction := table.AnswerColumns()
	var names []string
	if label != "" && r.column(table, labelField) == "" {
		names = append(names, label, labelField)
	}
	if r.column(table, predictionField) == "" {
		names = append(names, prediction, predictionField)
	}

	if prediction == "" || names == nil {
		return ""
	}
	return r.reader.RenameRemedy(names...)
}
