package evalfile

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/dataio/outcomes"
	"hone/dataio/tablefile"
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
	var kept []int64 // the numbers of the rows in the table
	var number int64
	err = r.writeRows(func(write func(row) error) error {
		return r.visitRows(func(outcome row) error {
			text := pairs[number][0]
			number++
			if strings.TrimSpace(text) == "" || (outcomes.IsPendingLabel(text) && !isClass[text]) {
				return nil
			}
			kept = append(kept, number)
			return write(outcome)
		})
	})
	if err != nil {
		return err
	}
	if kept == nil {
		return r.errorf("no row has a label yet")
	}

	if skipped := len(pairs) - len(kept); skipped > 0 {
		r.results.Notes = append(r.results.Notes,
			fmt.Sprintf("Skipped %s without a label.", humanize.Count(skipped, "row")))
	}
	r.results.Rows = int64(len(kept))
	r.results.Position = func(row int64) string { return table.Position(kept[row-1]) }
	return nil
}
