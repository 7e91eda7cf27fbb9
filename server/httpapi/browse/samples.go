package browse

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
	"hone/server/report"
)

type listRequest struct {
	route.Named
	api.SampleFilter
}

// sampleRow is a row of the query samples.
type sampleRow struct {
	// Name lacks its domain, which follows from IsTraining.
	loop.Name
	IsTraining bool
	// Micros is the time of the commit, in Unix microseconds.
	Micros int64
	Digest loop.Digest
	Worker string
	// Levels has the level of each factor, or nil if it is unknown.
	Levels []*string
	// Matching counts the samples of all pages.
	Matching int64
}

// list returns one page of a campaign's committed samples.
func (c *routes) list(ctx context.Context, in *listRequest) (api.SampleList, error) {
	subject, slice, err := c.selected(ctx, in.Name, in.Selection)
	if err != nil {
		return api.SampleList{}, err
	}

	afterCondition := "true"
	if in.After != "" {
		afterCondition, err = afterCursor(in.After)
		if err != nil {
			return api.SampleList{}, err
		}
	}

	isSelected := api.InSlice(subject.Space, slice)
	if in.WeakClass != "" {
		isSelected += " AND " + report.MadeForWeakClass(subject.Campaign.Name, in.WeakClass)
	}

	// The list serves to look at samples, so it omits expired rounds unless the request names one (C50).
	if in.Round == 0 {
		c.View(ctx, func(s *state.State) {
			isSelected += humanize.Optional(" AND round > %d", s.LastExpiredRound(subject.Campaign.Name))
		})
	}

	levels := lists.Map(subject.Space.Factors, func(f loop.Factor) string { return api.LevelColumn(&f) + "::VARCHAR" })
	readPage := func(ctx context.Context) (api.SampleList, error) {
		// One row more than the limit shows whether there is a next page.
		query := queries.Text("samples", subject.Schema, subject.Campaign.Name, isSelected,
			in.Split, in.Round, humanize.List(levels), afterCondition, in.Limit+1)
		rows, err := route.Select[sampleRow](ctx, c.Queries, query, subject.Sequence)

		out := api.SampleList{Samples: []api.ListedSample{}, Sequence: subject.Sequence}
		for i, row := range rows {
			if i == in.Limit {
				out.Next = fmt.Sprintf("%d.%s", rows[i-1].Micros, out.Samples[i-1].Sample)
				break
			}
			out.Samples = append(out.Samples, row.listed(subject.Space))
			out.Matching = row.Matching
		}
		return out, err
	}

	parameters := []any{isSelected, in.Split, in.Round, afterCondition, in.Limit}
	atLeast := max(in.AtLeast, subject.lastRevoke) // a withdrawn sample leaves the list at once
	return cachedResult(ctx, c, subject, subject.samples, atLeast, parameters, readPage)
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
	return queries.Text("afterCursor", at, name.Round, name.Domain == sample.Train, name.Component, name.Index), nil
}

// listed converts the row to its API form.
func (r *sampleRow) listed(space *loop.Space) api.ListedSample {
	r.Domain = sample.Evaluation
	if r.IsTraining {
		r.Domain = sample.Train
	}

	levels := map[string]string{}
	for f, level := range r.Levels {
		if level != nil {
			levels[space.Factors[f].Name] = *level
		}
	}
	return api.ListedSample{
		Sample:    r.Key(),
		Digest:    r.Digest,
		Round:     r.Round,
		Split:     r.Domain.String(),
		Levels:    levels,
		Worker:    r.Worker,
		Committed: route.RFC3339(r.Micros),
	}
}
