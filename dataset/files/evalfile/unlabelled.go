package evalfile

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/dataset/files/outcomes"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// skipUnlabelled removes the rows from Output whose label is blank or pending. A word such as pending is a class if the
// model predicts it.
func (r *reading) skipUnlabelled(ctx context.Context, table *tablefile.TableFile) error {
	// A column that says whether the model was right takes the place of both.
	label := cmp.Or(r.column(table, correctField), r.column(table, labelField))
	prediction := cmp.Or(r.column(table, predictionField), label)
	if left, right, isComparison := strings.Cut(label, "="); isComparison && table.Column(label) == nil {
		label = strings.TrimSpace(left)
		prediction = strings.TrimSpace(right)
	}
	if label == "" {
		return r.errorf("--skip-unlabelled needs a column of labels: name it with --label")
	}
	pairs, err := table.Pairs(ctx, label, prediction)
	if err != nil {
		return err
	}

	isClass := map[string]bool{}
	if prediction != label {
		isClass = lists.Set(lists.Map(pairs, func(pair [2]string) string { return pair[1] }))
	}
	err = r.keepRows(func(index int64, _ row) bool {
		text := pairs[index][0]
		return strings.TrimSpace(text) != "" && (!outcomes.IsPendingLabel(text) || isClass[text])
	})
	if err != nil {
		return err
	}
	if r.results.Rows == 0 {
		return r.errorf("no row has a label yet")
	}

	if skipped := int64(len(pairs)) - r.results.Rows; skipped > 0 {
		r.results.Notes = append(r.results.Notes,
			fmt.Sprintf("Skipped %s without a label.", humanize.Count(skipped, "row")))
	}
	return nil
}
