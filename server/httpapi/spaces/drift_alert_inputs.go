package spaces

import (
	"context"
	"slices"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/report/describe"
)

// readObservations returns nil if the space has no recent observations, or is too complex for the tests.
func (c *routes) readObservations(ctx context.Context, d *deployment) (*monitoring.DriftObservations, error) {
	if !d.hasObservations {
		return nil, nil
	}
	drift, err := c.measureDrift(ctx, d.Space, &driftRequest{}, d.sequence)
	if _, isTooComplex := invalid.As(err); isTooComplex {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	query := queries.Text("hasOnlyOldCaptures", drift.schema, recentSince())
	isOld, err := route.Select[bool](ctx, c.Queries, query, d.sequence)
	if err != nil || isOld[0] {
		return nil, err
	}

	observed := &monitoring.DriftObservations{
		Findings: drift.Findings,
		Week:     drift.period.week,
		Period:   describe.Period(drift.response.From, drift.response.Until),
		Span:     time.Duration(drift.span) * time.Microsecond,
	}
	q := &driftQueries{view: c.Queries, space: d.Space, schema: drift.schema, atLeast: d.sequence}
	allFactors := subjects{factors: lists.Map(d.Space.Factors, func(f loop.Factor) string { return f.Name })}
	if observed.Week != nil && len(d.followers) > 0 { // measureDrift has read the history of drifted factors only
		history, err := q.count(ctx, drift.period.history, allFactors)
		if err != nil {
			return nil, err
		}
		observed.Week.Days = history.days
	}
	if d.Space.Version == 1 || !slices.ContainsFunc(drift.Factors, monitoring.LacksValues) {
		return observed, nil
	}

	byVersion := selection{drift.period.compared.condition, queries.Text("versionAtPost", d.Space.Name)}
	counted, err := q.count(ctx, byVersion, allFactors)
	if err != nil {
		return nil, err
	}
	for _, version := range lists.SortedKeys(counted.days) {
		space, _, err := c.latestSpace(ctx, d.Space.Name, version)
		if err != nil {
			return nil, err
		}
		posts := monitoring.DriftPosts{Space: space, Values: counted.days[version].Values}
		observed.ByVersion = append(observed.ByVersion, posts)
	}
	return observed, nil
}

// readOutcomeValues adds the values without a level that recent real outcomes name.
func (c *routes) readOutcomeValues(ctx context.Context, d *deployment, to *monitoring.DriftingSpace) error {
	// A factor or a metric of that name would have taken the column's.
	const column = "new_values"
	isRenamed := d.Space.Factor(column) >= 0 || slices.ContainsFunc(d.Space.Metrics(), func(m space.Metric) bool {
		return m.Name == column
	})
	if !d.hasOutcomes || isRenamed {
		return nil
	}

	schema, err := api.Schema(ctx, c.Queries.Query, d.Space.Name, d.sequence)
	if err != nil {
		return err
	}
	query := queries.Text("newValuesOfOutcomes", schema, recentSince())
	to.OutcomeQuery = queries.Text("listNewValues", schema)
	to.OutcomeValues, err = route.Select[monitoring.DriftValue](ctx, c.Queries, query, d.sequence)
	return err
}

// recentSince returns the time before which posts and captures raise no alert.
func recentSince() string { return time.Now().Add(-monitoring.MaxSilence).UTC().Format(time.RFC3339) }
