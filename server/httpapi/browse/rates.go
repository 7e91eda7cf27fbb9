package browse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/server/report"
)

const (
	maxSeries = 10
	maxSteps  = 90
	maxWindow = 365 * 24 * time.Hour
)

// stepLengths is an SQL list of the lengths that a chart's step may have, in seconds. The last fits the longest window.
const stepLengths = "[1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400, 604800]"

type ratesRequest struct {
	route.Named
	api.RatesOptions
}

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

	by, err := subject.factor("by", cmp.Or(in.By, subject.classFactor()))
	if err != nil {
		return api.Rates{}, err
	}

	return cachedResult(ctx, c, subject, subject.samples, in.AtLeast,
		[]any{slice, by, window}, func(ctx context.Context) (api.Rates, error) {
			factor := &subject.Space.Factors[by]

			// e has a row for each committed sample and each rejected attempt, which has no level. Times are whole
			// seconds since 1970. span is the window that ends at the last row, and grid has the shortest step that
			// covers it in maxSteps. recent counts by step and level, and ranked lets the rarest levels be merged to
			// fit maxSeries.
			table, err := subject.Query(ctx, fmt.Sprintf(`WITH e AS (
	SELECT epoch_ms(committed_at) // 1000 AS t, coalesce(%[1]s::VARCHAR, %[2]s) AS level FROM %[3]s
	UNION ALL SELECT epoch_ms(judged_at) // 1000, NULL FROM %[4]s
), span AS (SELECT greatest(min(t), max(t) - %[5]d + 1) AS t0, max(t) AS t1 FROM e
), grid AS (SELECT t0, (SELECT min(s) FROM unnest(%[6]s) u(s) WHERE s * %[7]d > t1 - t0) AS step FROM span
), recent AS (SELECT t // step AS bucket, step, level, count(*) AS n FROM e, grid WHERE t // step >= t0 // step GROUP BY ALL
), ranked AS (SELECT level, row_number() OVER (ORDER BY sum(n) DESC, level) AS place, count(*) OVER () AS levels FROM recent WHERE level IS NOT NULL GROUP BY level)
SELECT bucket, step, CASE WHEN levels > %[8]d AND place >= %[8]d THEN %[9]s ELSE level END, sum(n)::BIGINT
FROM recent LEFT JOIN ranked USING (level) GROUP BY 1, 2, 3 ORDER BY 1`,
				api.LevelColumn(factor), api.SQLText(loop.UnknownName),
				subject.from("samples", slice), subject.from("verdicts", slice),
				int64(window.Seconds()), stepLengths, maxSteps, maxSeries, api.SQLText(report.OtherLevels)),
				subject.Sequence)
			out := ratesOf(factor, table.Rows)
			out.Sequence = subject.Sequence
			return out, err
		})
}

// classFactor returns the name of the factor that most likely holds the class.
func (k *campaign) classFactor() string {
	for _, name := range []string{k.Campaign.QuotaBy, "class", "label"} {
		if k.Space.Factor(name) >= 0 {
			return name
		}
	}
	return k.Space.Factors[max(0, slices.IndexFunc(k.Space.Factors, func(f loop.Factor) bool {
		return f.Kind == loop.Categorical
	}))].Name
}

// ratesOf converts rows of step number, step length, level and count, in ascending order of the first.
func ratesOf(factor *loop.Factor, rows [][]any) api.Rates {
	out := api.Rates{By: factor.Name, Step: 1, Series: []api.RateSeries{}, Rejected: []int64{}}
	if len(rows) == 0 {
		return out
	}

	first := route.CellInt(rows[0][0])
	out.Step = route.CellInt(rows[0][1])
	out.Rejected = make([]int64, route.CellInt(rows[len(rows)-1][0])-first+1)
	out.Start = route.ToSecond(time.Unix(first*out.Step, 0))

	for _, row := range rows {
		counts := out.Rejected
		if level, committed := row[2].(string); committed {
			index := slices.IndexFunc(out.Series, func(s api.RateSeries) bool { return s.Level == level })
			if index < 0 {
				index = len(out.Series)
				out.Series = append(out.Series, api.RateSeries{Level: level, Samples: make([]int64, len(counts))})
			}
			counts = out.Series[index].Samples
		}
		counts[route.CellInt(row[0])-first] += route.CellInt(row[3])
	}

	// As unsigned numbers, the -1 of a name that is not a level sorts last.
	slices.SortFunc(out.Series, func(a, b api.RateSeries) int {
		return cmp.Or(cmp.Compare(uint(factor.Level(a.Level)), uint(factor.Level(b.Level))),
			cmp.Compare(a.Level, b.Level))
	})
	return out
}
