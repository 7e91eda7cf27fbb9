package campaigns

import (
	"context"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// learningCurves holds one learning curve per slice: how often the successive sealed versions of a model line failed on
// the slice, against how many of its samples they could train on. The curves are loaded from the analytics tables with
// load, and extrapolated with forecast.
type learningCurves struct {
	// The snapshot has the slices, the sealed versions, the sampling and the number of extra samples.
	*campaignSnapshot
	learnFromIndex int // of the entry that names the model line
	modelLine      string
	// points has a point per version for each curve. With n slices, the first of which is the empty one, they are:
	//
	//	overall   the rows drawn from the target
	//	1 to n-1  the rows of that slice
	//	n         all rows, which replace the overall curve if that has none
	points [][]api.ForecastPoint
	// latestRoundSamples counts the samples of each slice in the campaign's latest round.
	latestRoundSamples []int64
}

// overall is the index of the empty slice, and of its curve.
const overall = 0

func newLearningCurves(inputs *campaignSnapshot, entry int) *learningCurves {
	modelLine := inputs.campaign.LearnFrom[entry].ModelLine
	c := &learningCurves{
		campaignSnapshot:   inputs,
		learnFromIndex:     entry,
		modelLine:          modelLine,
		latestRoundSamples: make([]int64, len(inputs.slices)),
	}

	for range len(inputs.slices) + 1 {
		c.points = append(c.points, lists.Map(inputs.sealed[modelLine], func(version string) api.ForecastPoint {
			return api.ForecastPoint{ModelVersion: version}
		}))
	}
	return c
}

// load fills the curves from the analytics tables.
func (c *learningCurves) load(ctx context.Context, view route.Queries, schema string) error {
	if err := c.loadOutcomes(ctx, view, schema); err != nil {
		return err
	}
	return c.loadSampleCounts(ctx, view, schema)
}

// curveRow is a row of the query curves.
type curveRow struct {
	// Curve is an index into learningCurves.points.
	Curve int
	api.ForecastPoint
}

// loadOutcomes sets each point's numbers of outcome rows, groups and failures. The overall curve uses only rows drawn
// from the target distribution, because the mixture oversamples failures. If there are none it falls back to all rows,
// which are counted in the extra curve after the last slice.
func (c *learningCurves) loadOutcomes(ctx context.Context, view route.Queries, schema string) error {
	var conditions []string
	for i := range c.points {
		condition := "_source = 'target'"
		switch {
		case i == len(c.slices): // the fallback
			condition = "true"
		case i != overall: // a slice: StandsFor omits rows that were drawn for a narrower slice, and so would bias it
			condition = api.InSlice(c.space, c.slices[i]) +
				" AND " + api.StandsFor(c.space, c.slices[i], c.campaign.QuotaBy)
		}
		conditions = append(conditions, condition)
	}

	query := queries.Text("curves", c.outcomeSelection(schema).Query(), verdicts.EachMatch(conditions))
	rows, err := route.Select[curveRow](ctx, view, query, c.sequence)
	if err != nil {
		return err
	}
	for _, row := range rows {
		if version := slices.Index(c.sealed[c.modelLine], row.ModelVersion); version >= 0 {
			c.points[row.Curve][version] = row.ForecastPoint
		}
	}

	if !slices.ContainsFunc(c.points[overall], func(point api.ForecastPoint) bool { return point.Rows > 0 }) {
		c.points[overall] = c.points[len(c.slices)]
	}
	return nil
}

// loadSampleCounts sets each point's number of training samples: all samples of the slice that the version could learn
// from. It also fills latestRoundSamples.
func (c *learningCurves) loadSampleCounts(ctx context.Context, view route.Queries, schema string) error {
	var times []string
	for i, version := range c.sealed[c.modelLine] {
		t := c.times[c.modelLine+"@"+version]
		times = append(times, queries.Text("version_times", i, version, t.published, t.sealed))
	}
	versions := queries.Text("data_of_versions", strings.Join(times, ", "), c.campaign.Space, c.modelLine)

	query := c.sampling.Query(c.space, c.slices, c.outcomeSelection(schema), versions)
	rows, err := route.Select[sampleCount](ctx, view, query, c.sequence)
	if err != nil {
		return err
	}
	for _, row := range rows {
		c.latestRoundSamples[row.Slice] += row.InLatestRound
		if version := slices.Index(c.sealed[c.modelLine], row.ModelVersion); version >= 0 {
			c.points[row.Slice][version].Samples = uint64(row.Samples)
		}
	}

	// The query counts a sample only for the first version that could learn from it, so accumulate the counts.
	for _, points := range c.points[:len(c.slices)] {
		for i := 1; i < len(points); i++ {
			points[i].Samples += points[i-1].Samples
		}
	}
	return nil
}

// outcomeSelection selects the outcomes of the model line's sealed versions that the campaign learns from.
func (c *learningCurves) outcomeSelection(schema string) *api.JudgedBy {
	names := lists.Map(c.sealed[c.modelLine], func(version string) string { return c.modelLine + "@" + version })
	return &api.JudgedBy{
		Schema:   schema,
		Campaign: c.campaign,
		Entry:    c.learnFromIndex,
		Where:    verdicts.OutcomesOfModels(names...),
	}
}

// forecast extrapolates the curve of the i-th slice to its part of the additional samples.
func (c *learningCurves) forecast(i int) api.SliceForecast {
	learnFrom := &c.campaign.LearnFrom[c.learnFromIndex]
	out := api.SliceForecast{
		ModelLine: learnFrom.ModelLine,
		Task:      learnFrom.Task,
		Metric:    learnFrom.Metric,
		Name:      c.space.Describe(c.slices[i]),
		Slice:     c.space.Names(c.slices[i]),
		Curve:     c.points[i],
	}
	if c.campaign.SearchRounds > 0 {
		// The first rounds are a search, whose samples are not part of the training set. The versions that were trained
		// on those have none of the training set's samples, and are left out. Counts accumulate, so they come first.
		searchVersions := lists.Count(c.points[overall], func(p api.ForecastPoint) bool { return p.Samples == 0 })
		out.Curve = out.Curve[searchVersions:]
	}

	points := make([]loop.CurvePoint, len(out.Curve))
	for j, point := range out.Curve {
		points[j] = loop.CurvePoint{
			Samples:  point.Samples,
			Rows:     point.Rows,
			Groups:   point.Groups,
			Failures: point.Failures,
		}
		out.Samples = max(out.Samples, point.Samples)
	}

	// A slice's counts are estimates if only a subset of the samples was read (the zero Sampling reads all).
	out.Estimated = i != overall && c.sampling != Sampling{}
	out.More = c.extraSamplesFor(i)

	if c.omitsRounds { // the curve counts all generated samples, but the models were trained on fewer
		out.Outlook = loop.Unclear
		out.Sentence = out.Name + ": no forecast, because with keep_rounds new samples replace old ones."
		return out
	}

	extrapolation := loop.Extrapolate(points, out.More)
	out.Outlook = extrapolation.Outlook
	out.Sentence = extrapolation.Sentence(out.Name)
	if extrapolation.Enough {
		out.Now = &extrapolation.Now
		out.Then = &extrapolation.Then
		out.Gain = &extrapolation.Gain
		out.Best = &extrapolation.Best
	}
	return out
}

// extraSamplesFor returns the i-th slice's part of the additional samples: the share that it has in the latest round.
func (c *learningCurves) extraSamplesFor(i int) uint64 {
	if i == overall {
		return c.extraSamples
	}
	total := uint64(c.latestRoundSamples[overall])
	if total == 0 {
		return 0
	}
	return (c.extraSamples*uint64(c.latestRoundSamples[i]) + total/2) / total // rounded
}
