package results

import (
	"context"
	"strings"

	"hone/api"
	"hone/dataset/files/labelling"
)

// Table returns a CSV file for a spreadsheet. Every cell that is not empty is quoted, because a spreadsheet may split at
// semicolons too.
func Table(header string, rows [][]string) []byte {
	text := []byte("\ufeff" + header + "\n") // without the byte order mark, Excel does not read UTF-8
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			if cell != "" {
				cells[i] = `"` + strings.ReplaceAll(labelling.AsText(cell), `"`, `""`) + `"`
			}
		}
		text = append(text, strings.Join(cells, ",")+"\n"...)
	}
	return text
}

// Examples returns the examples of some requests, each once.
func Examples(ctx context.Context, client *api.Client, requests []api.LabelRequest) ([]api.LabelledItem, error) {
	var items []api.LabelledItem
	isListed := map[[2]string]bool{} // by space and example
	for _, listed := range requests {
		request, err := client.LabelRequest(ctx, listed.Space, listed.Name) // a list omits the examples
		if err != nil {
			return nil, err
		}

		for _, item := range request.Examples {
			key := [2]string{request.Space, item.Example}
			if !isListed[key] {
				items = append(items, item)
			}
			isListed[key] = true
		}
	}
	return items, nil
}

// Labels returns a table of the examples of some requests that have a label, each once, or nil if there is none.
func Labels(ctx context.Context, client *api.Client, requests []api.LabelRequest) ([]byte, error) {
	items, err := Examples(ctx, client, requests)
	var rows [][]string
	for _, item := range items {
		if item.None {
			item.Class = labelling.NoneOfThese
		}
		if item.At != "" {
			row := []string{item.Example, item.Class, item.Author, string(item.Annotation), item.StatedAuthor, item.StartedFrom}
			rows = append(rows, row)
		}
	}

	if rows == nil {
		return nil, err
	}
	return Table("example,label,author,annotation,stated_author,started_from", rows), nil
}
