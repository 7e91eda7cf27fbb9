package campaigns

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// curves holds the learning curves of a model line: the performance of its sealed versions on each slice, for one
// entry of the campaign's learn_from.
type curves struct {
	*outlook
	entry  int
	line   string
	points [][]api.ForecastPoint // by slice, then by version
	// latest counts the samples of each slice in the campaign's latest round.
	latest []int64
}

func newCurves(o *outlook, entry int) *curves {
	line := o.campaign.LearnFrom[entry].ModelLine
	k := &curves{outlook: o, entry: entry, line: line, latest: make([]int64, len(o.slices))}
	// The extra curve is the fallback: see outcomes.
	for range len(o.slices) + 1 {
		k.points = append(k.points, lists.Map(o.sealed[line], func(version string) api.ForecastPoint { return api.ForecastPoint{ModelVersion: version} }))
	}
	return k
}

// ask fills the curves from the analytics tables.
func (k *curves) ask(ctx context.Context, queries route.Queries, schema string) error {
	if err := k.outcomes(ctx, queries, schema); err != nil {
		return err
	}
	return k.samples(ctx, queries, schema)
}

// outcomes counts rows by slice and version. The overall curve uses only rows drawn from the target, because the
// mixture oversamples failures. If there are none it falls back to all rows, which are counted in the extra curve
// after the last slice.
func (k *curves) outcomes(ctx context.Context, queries route.Queries, schema string) error {
	var each []string
	for i := range k.points {
		in := "_source = 'target'"
		switch {
		case i == len(k.slices):
			in = "true"
		case i > 0:
			in = api.InSlice(k.space, k.slices[i]) + " AND " + api.StandsFor(k.space, k.slices[i], k.campaign.QuotaBy)
		}
		each = append(each, fmt.Sprintf(`SELECT %d, model_version, count(*), count(DISTINCT "group"), count(*) FILTER (WHERE failed) FROM o WHERE %s GROUP BY ALL`, i, in))
	}
	table, err := queries.Query(ctx, "WITH o AS ("+k.judged(schema).Query()+")\n"+strings.Join(each, "\nUNION ALL "), k.sequence)
	if err != nil {
		return err
	}
	for _, row := range table.Rows {
		if len(row) != 5 {
			return fmt.Errorf("a row of %d columns", len(row))
		}
		if slice, at := integer(row[0]), slices.Index(k.sealed[k.line], fmt.Sprint(row[1])); at >= 0 {
			p := &k.points[slice][at]
			p.Rows, p.Groups, p.Failures = integer(row[2]), integer(row[3]), integer(row[4])
		}
	}
	if !slices.ContainsFunc(k.points[0], func(p api.ForecastPoint) bool { return p.Rows > 0 }) {
		k.points[0] = k.points[len(k.slices)]
	}
	return nil
}

// samples counts how many samples of each slice every version could learn from.
func (k *curves) samples(ctx context.Context, queries route.Queries, schema string) error {
	table, err := queries.Query(ctx, k.sampling.Query(k.space, k.slices, k.judged(schema)), k.sequence)
	if err != nil {
		return err
	}
	for _, row := range table.Rows {
		if len(row) != 4 {
			return fmt.Errorf("a row of %d columns", len(row))
		}
		slice := integer(row[0])
		k.latest[slice] += integer(row[3])
		// The version is NULL for samples that no version has trained on yet.
		if version, ok := row[1].(string); ok {
			if at := slices.Index(k.sealed[k.line], version); at >= 0 {
				k.points[slice][at].Samples = uint64(integer(row[2]))
			}
		}
	}
	for _, points := range k.points[:len(k.slices)] {
		for i := range points[min(1, len(points)):] {
			points[i+1].Samples += points[i].Samples
		}
	}
	return nil
}

// judged selects the outcomes of the line's sealed versions that the campaign learns from.
func (k *curves) judged(schema string) *api.JudgedBy {
	versions := lists.Map(k.sealed[k.line], api.SQLText)
	return &api.JudgedBy{Schema: schema, Campaign: k.campaign, Entry: k.entry, Where: "model_version IN (" + strings.Join(versions, ", ") + ")"}
}

// forecast returns the forecast of the i-th slice.
func (k *curves) forecast(i int) api.SliceForecast {
	from := &k.campaign.LearnFrom[k.entry]
	out := api.SliceForecast{ModelLine: from.ModelLine, Task: from.Task, Metric: from.Metric, Name: k.space.Describe(k.slices[i]), Slice: k.space.Names(k.slices[i]), Curve: k.points[i]}
	points := make([]loop.CurvePoint, len(out.Curve))
	for j, p := range out.Curve {
		points[j] = loop.CurvePoint{Samples: p.Samples, Rows: p.Rows, Groups: p.Groups, Failures: p.Failures}
		out.Samples = max(out.Samples, p.Samples)
	}
	out.Estimated = i > 0 && k.sampling != Sampling{}
	if total := uint64(k.latest[0]); i == 0 {
		out.More = k.more
	} else if total > 0 {
		out.More = (k.more*uint64(k.latest[i]) + total/2) / total
	}
	f := loop.Extrapolate(points, out.More)
	out.Outlook, out.Sentence = f.Outlook, f.Sentence(out.Name)
	if f.Enough {
		out.Now, out.Then, out.Gain, out.Best = &f.Now, &f.Then, &f.Gain, &f.Best
	}
	return out
}

// integer reads a count from a cell.
func integer(cell any) int64 {
	n, _ := strconv.ParseInt(fmt.Sprint(cell), 10, 64)
	return n
}
