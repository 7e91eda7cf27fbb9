package web

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	// headerCharacters is the number of characters that fit across a confusion matrix.
	headerCharacters = 36
	// maxMissedBytes is the limit of the thumbnail route's parameter missed.
	maxMissedBytes = 4096
)

// confusionView is a confusion matrix, for the component "confusion". It has no rows if there are no predictions.
type confusionView struct {
	// Classes name the columns and the rows. If Partial is set, the last is "", for all others.
	Classes []string
	Rows    [][]confusionCell
	Partial bool
	// Dense turns the column headers, which would not fit side by side.
	Dense bool
	// HasNone is true if a class is [verdicts.NoClass].
	HasNone  bool
	Mistakes []confusionCell
	Filters  filters
}

// confusionCell is a cell of the matrix. Current marks the one by which the listed examples are filtered.
type confusionCell struct {
	verdicts.Cell
	Outcomes int
	// URL lists the cell's examples, and Shade is its CSS class.
	URL, Shade string
	Current    bool
}

// confusion loads the confusion matrix of the listing's slice.
func (v *modelView) confusion(ctx context.Context, listing *verdicts.Listing) (confusionView, error) {
	r := v.r
	key := []any{v.selection.Sides, v.shownSet, r.query("task"), v.selection.Space.Version, listing.Slice, listing.Cell}
	matrix, err := cachedCurrent(ctx, r, key, func(ctx context.Context) (verdicts.Confusion, error) {
		return v.selection.Confusion(ctx, &v.shownSet, listing.Slice, listing.Cell)
	})
	if err != nil {
		return confusionView{}, err
	}

	// A cell links to its examples, unless it is empty or stands for all other classes.
	newCell := func(cell verdicts.Cell, outcomes int) confusionCell {
		out := confusionCell{Cell: cell, Outcomes: outcomes, Current: cell == listing.Cell}
		if outcomes > 0 && cell.Label != "" && cell.Prediction != "" {
			out.URL = r.with("label", cell.Label, "prediction", cell.Prediction, "result", "", "wait", "") + "#examples"
		}
		return out
	}

	// If some classes do not fit, a last row and column stand for them, and the most frequent mistakes are listed.
	out := confusionView{
		Classes: slices.Clone(matrix.Shown),
		Partial: len(matrix.Shown) < len(matrix.Classes),
		HasNone: slices.Contains(matrix.Shown, verdicts.NoClass),
	}
	if out.Partial {
		out.Classes = append(out.Classes, "")
		for _, mistake := range matrix.Mistakes {
			out.Mistakes = append(out.Mistakes, newCell(mistake.Cell, mistake.Outcomes))
		}
	}
	isLong := func(class string) bool { return len(class)*len(out.Classes) > headerCharacters }
	out.Dense = slices.ContainsFunc(out.Classes, isLong)

	for _, label := range out.Classes {
		var row []confusionCell
		for _, prediction := range out.Classes {
			cell := verdicts.Cell{Label: label, Prediction: prediction}
			row = append(row, newCell(cell, matrix.Counts[cell]))
		}
		shadeRow(row)
		out.Rows = append(out.Rows, row)
	}

	out.Filters = r.filters("class",
		newChoice("label", "label", listing.Cell.Label, matrix.Classes, option{Text: "all"}),
		newChoice("prediction", "predicted", listing.Cell.Prediction, matrix.Classes, option{Text: "all"}))
	out.Filters.Kept.Del("offset") // another class starts at the first page
	return out, nil
}

// shadeRow shades the mistakes by their share of the row.
func shadeRow(row []confusionCell) {
	total := lists.SumOf(row, func(cell confusionCell) int { return cell.Outcomes })
	for i := range row {
		cell := &row[i]
		share := float64(cell.Outcomes) / float64(total)
		switch {
		case cell.URL == "": // the cell is empty, or stands for all other classes
			cell.Shade = "fewer"
		case cell.Label == cell.Prediction:
			cell.Shade = "agreed"
		case share >= 0.2:
			cell.Shade = "often"
		case share >= 0.05:
			cell.Shade = "sometimes"
		default:
			cell.Shade = "rarely"
		}
	}
}

// answerLines describes an answer in at most two short lines.
func answerLines(a verdicts.Answer) (lines []string) {
	if a.Prediction != "" {
		return []string{"label " + a.Label, "predicted " + a.Prediction}
	}

	// Count the missed objects, which are named CLASS:N, by class.
	counts := map[string]int{}
	for _, object := range a.Missed {
		counts[strings.TrimSuffix(strings.TrimRight(object, "0123456789"), ":")]++
	}
	var missed []string
	for _, class := range lists.SortedKeys(counts) {
		missed = append(missed, fmt.Sprintf("%d × %s", counts[class], class))
	}

	if len(missed) > 0 {
		lines = append(lines, "missed "+humanize.List(missed))
	}
	if a.FalseDetections > 0 {
		lines = append(lines, fmt.Sprint(a.FalseDetections, " ", humanize.Plural(a.FalseDetections, "false detection")))
	}
	return lines
}

// withMissed returns the URL of a thumbnail that marks an answer's missed objects, unless they are too many.
func withMissed(thumbnail string, a verdicts.Answer) string {
	missed := url.QueryEscape(strings.Join(a.Missed, ","))
	if thumbnail == "" || missed == "" || len(missed) > maxMissedBytes {
		return thumbnail
	}
	return thumbnail + "&missed=" + missed
}
