package web

import (
	"context"
	"net/url"
	"slices"

	"hone/internal/lists"
)

// roundResults is a table of the accuracies of a line's models, with a column for each evaluation set.
type roundResults struct {
	Sets []string
	Rows []roundResult
}

type roundResult struct {
	modelRow
	// BySet has the accuracies. Previous leads to the comparison with the preceding model, and is empty for the first.
	BySet    map[string]*modelAccuracy
	Previous link
}

// roundResults returns the results of the latest models of a line's rounds, the latest first, or nil if there are none.
func (r *request) roundResults(ctx context.Context, line string) (*roundResults, error) {
	all, err := r.models(ctx)
	models := lists.Head(modelsOfRounds(all, line), pageSize)
	if err != nil || len(models) == 0 {
		return nil, err
	}
	results, err := r.modelResults(ctx, models)

	table := new(roundResults)
	for i, m := range models {
		row := roundResult{modelRow: m, BySet: map[string]*modelAccuracy{}}
		for _, a := range slices.Backward(results.Accuracies[m.Name]) { // the first of a set counts
			row.BySet[a.Set] = &a
			table.Sets = lists.AppendUnique(table.Sets, a.Set)
		}
		if i+1 < len(models) {
			row.Previous = link{Text: models[i+1].Name, URL: modelURL(m.Name, url.Values{"vs": {models[i+1].Name}})}
		}
		table.Rows = append(table.Rows, row)
	}
	if len(table.Sets) == 0 {
		return nil, err
	}
	table.Sets = lists.Head(table.Sets, maxModelSets)
	slices.Sort(table.Sets)
	return table, err
}
