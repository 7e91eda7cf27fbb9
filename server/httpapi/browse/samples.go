package browse

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

type listRequest struct {
	route.Named
	api.SampleFilter
}

// listOrder is the columns by which samples are listed, in descending order. No two samples of a campaign share them.
const listOrder = `epoch_us(committed_at), round, split = 'train', component, "index"`

func (c *routes) list(ctx context.Context, in *listRequest) (api.SampleList, error) {
	subject, slice, err := c.selected(ctx, in.Name, in.Selection)
	if err != nil {
		return api.SampleList{}, err
	}

	filter := ""
	page := "true"
	if in.Split != "" {
		filter += " AND split = " + api.SQLText(in.Split)
	}
	if in.Round > 0 {
		filter += fmt.Sprintf(" AND round = %d", in.Round)
	}

	if in.After != "" {
		page, err = afterCursor(in.After)
		if err != nil {
			return api.SampleList{}, err
		}
	}

	return cachedResult(ctx, c, subject, subject.samples, in.AtLeast, []any{slice, filter, page, in.Limit},
		func(ctx context.Context) (api.SampleList, error) {
			levels := ""
			for f := range subject.Space.Factors {
				levels += ", " + api.LevelColumn(&subject.Space.Factors[f]) + "::VARCHAR"
			}

			// The columns are the five of listOrder, the attempt, digest and worker, the number of matching samples,
			// and the levels. One row more than the limit shows whether there is a next page.
			table, err := subject.Query(ctx,
				fmt.Sprintf(`SELECT %[1]s, attempt, digest, worker, (SELECT count(*) FROM %[3]s)%[2]s FROM %[3]s AND %[4]s
ORDER BY 1 DESC, 2 DESC, 3 DESC, 4 DESC, 5 DESC LIMIT %[5]d`,
					listOrder, levels, subject.from("samples", slice)+filter, page, in.Limit+1), subject.Sequence)
			if err != nil {
				return api.SampleList{}, err
			}

			out := api.SampleList{Samples: []api.ListedSample{}, Sequence: subject.Sequence}
			for i, row := range table.Rows {
				if i == in.Limit {
					out.Next = route.CellText(table.Rows[i-1][0]) + "." + out.Samples[i-1].Sample
					break
				}
				sample, err := listedSample(subject.Space, row)
				if err != nil {
					return out, err
				}
				out.Samples = append(out.Samples, sample)
				out.Matching = route.CellInt(row[8])
			}
			return out, nil
		})
}

// afterCursor returns the SQL condition for the samples after a cursor, which is the last sample's time and name.
func afterCursor(cursor string) (string, error) {
	micros, key, _ := strings.Cut(cursor, ".")
	at, err := strconv.ParseInt(micros, 10, 64)
	name, keyErr := loop.ParseKey(key)
	if err != nil || keyErr != nil {
		return "", invalid.Errorf("after", "%q is not a cursor", cursor).
			WithRemedy("pass the previous page's next, or nothing for the first page")
	}
	return fmt.Sprintf("(%s) < (%d::BIGINT, %d, %t, %d, %d::UBIGINT)",
		listOrder, at, name.Round, name.Domain == loop.Train, name.Component, name.Index), nil
}

// listedSample converts a row of the list's query.
func listedSample(space *loop.Space, row []any) (out api.ListedSample, err error) {
	name := loop.Name{
		Domain:    loop.Evaluation,
		Round:     int(route.CellInt(row[1])),
		Component: int(route.CellInt(row[3])),
		Index:     uint64(route.CellInt(row[4])),
		Attempt:   int(route.CellInt(row[5])),
	}
	if row[2] == true {
		name.Domain = loop.Train
	}

	out = api.ListedSample{
		Sample:    name.Key(),
		Round:     name.Round,
		Split:     name.Domain.String(),
		Levels:    map[string]string{},
		Worker:    route.CellText(row[7]),
		Committed: route.RFC3339(route.CellInt(row[0])),
	}

	for f, level := range row[9:] {
		if level != nil {
			out.Levels[space.Factors[f].Name] = route.CellText(level)
		}
	}
	out.Digest, err = loop.ParseDigest(route.CellText(row[6]))
	return out, err
}
