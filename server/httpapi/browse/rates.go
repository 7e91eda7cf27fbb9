package browse

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/report"
)

const (
	// A chart of rates has at most maxSeries levels, and about maxSteps time steps.
	maxSeries = 10
	maxSteps  = 90
	maxWindow = 365 * 24 * time.Hour
)

type ratesRequest struct {
	route.Named
	api.RatesOptions
}

// rates returns a campaign's samples per time step over a recent window, with one series per level of a factor, and
// one of rejected attempts.
func (c *routes) rates(ctx context.Context, in *ratesRequest) (api.Rates, error) {
	subject, slice, err := c.selected(ctx, in.Name, in.Selection)
	if err != nil {
		return api.Rates{}, err
	}

	window, err := time.ParseDuration(cmp.Or(in.Window, "15m"))
	if err != nil || window < time.Minute || window > maxWindow {
		return api.Rates{}, invalid.Errorf("window", "%q is not a duration from 1m to 8760h", in.Window).
			WithRemedy("for example 1h")
	}

	by, err := factorOf(subject.Space, "by", cmp.Or(in.By, subject.classFactor()))
	if err != nil {
		return api.Rates{}, err
	}

	return cachedResult(ctx, c, subject, subject.samples, in.AtLeast,
		[]any{slice, by, window}, func(ctx context.Context) (api.Rates, error) {
			factor := &subject.Space.Factors[by]
			query := queries.Text("rates", subject.Schema, subject.Campaign.Name, api.InSlice(subject.Space, slice),
				api.LevelColumn(factor), space.UnknownName, report.OtherLevels,
				int64(window.Seconds()), maxSteps, maxSeries)
			rows, err := route.Select[rateRow](ctx, c.Queries, query, subject.Sequence)

			out := ratesOf(factor, rows)
			out.Sequence = subject.Sequence
			return out, err
		})
}

// classFactor returns the name of the factor that most likely holds the class.
func (k *campaign) classFactor() string {
	exists := func(name string) bool { return k.Space.Factor(name) >= 0 }
	if name := space.ClassFactor(space.ClassForStatistics, k.Campaign.QuotaBy, exists); name != "" {
		return name
	}

	// Otherwise take the first categorical factor, or else the first of all.
	index := slices.IndexFunc(k.Space.Factors, func(f loop.Factor) bool { return f.Kind == space.Categorical })
	return k.Space.Factors[max(0, index)].Name
}

// rateRow counts the attempts of one series in one time step.
type rateRow struct {
	// Bucket is the number of steps since 1970, and Step their length in seconds.
	Bucket, Step int64
	// Series is a level, or nil for the rejected attempts.
	Series   *string
	Attempts int64
}

// ratesOf converts rows that are in ascending order of their buckets.
func ratesOf(factor *loop.Factor, rows []rateRow) api.Rates {
	out := api.Rates{By: factor.Name, Step: 1, Series: []api.RateSeries{}, Rejected: []int64{}}
	if len(rows) == 0 {
		return out
	}

	first := rows[0].Bucket
	out.Step = rows[0].Step
	out.Start = route.ToSecond(time.Unix(first*out.Step, 0))
	out.Rejected = make([]int64, rows[len(rows)-1].Bucket-first+1)

	for _, row := range rows {
		// Choose the row's series, and create it if it is new. All series are as long as out.Rejected.
		counts := out.Rejected
		if row.Series != nil {
			index := slices.IndexFunc(out.Series, func(s api.RateSeries) bool { return s.Level == *row.Series })
			if index < 0 {
				index = len(out.Series)
				out.Series = append(out.Series, api.RateSeries{Level: *row.Series, Samples: make([]int64, len(counts))})
			}
			counts = out.Series[index].Samples
		}
		counts[row.Bucket-first] += row.Attempts
	}

	// As unsigned numbers, the -1 of a name that is not a level sorts last.
	slices.SortFunc(out.Series, func(a, b api.RateSeries) int {
		return cmp.Or(cmp.Compare(uint(factor.Level(a.Level)), uint(factor.Level(b.Level))),
			cmp.Compare(a.Level, b.Level))
	})
	return out
}
