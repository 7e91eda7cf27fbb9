//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// observedView and driftView are in the schema of each space. A change of the target does not change their statements,
// because they read it from the table targets.
var (
	observedView = sqlTable{
		name:    "observed",
		view:    true,
		comment: "How often each value of each factor was observed in deployment, as hone space drift counts it: a group of rows is one item.",
		columns: []sqlColumn{
			viewColumn("factor", "The factor."),
			viewColumn("value", "A level, absent, or a value that matched no level of the space."),
			viewColumn("source", "The source of the observations."),
			viewColumn("observed_from", "The start of the observation period."),
			viewColumn("observed_until", "The end of the observation period."),
			viewColumn("things",
				"The weighted number of items with this value. A group whose rows differ is split among their values."),
			viewColumn("counted", "The unweighted number."),
		},
	}
	driftView = sqlTable{
		name: "drift",
		view: true,
		comment: "The share of each level in the target, in observed deployment, in the samples that rounds requested, in the training samples, and in the evaluation examples. " +
			"Absent and unknown values are left out, so the levels of a factor sum to 1. hone space drift reports which differences are statistically significant.",
		columns: []sqlColumn{
			viewColumn("factor", "The factor."),
			viewColumn("level", "The level, or a value that matches no level of the space."),
			viewColumn("target", "Its share in the newest version of the space; NULL if that version lacks the level."),
			viewColumn("observed", "Its share of the observations; NULL if there are none."),
			viewColumn("requested",
				"Its share of the training samples that rounds requested. If made is lower, gates rejected samples."),
			viewColumn("made", "Its share of the training samples, which oversample the model's failures."),
			viewColumn("evaluated", "Its share of the outcomes."),
			viewColumn("things", "The number of observed items with this level."),
		},
	}
)

// thingsView is internal. Counts over several factors at once are built on it. A "thing" is one item that was observed
// in deployment. A row stands for as many items as its count says, but all rows of a group together are one item.
var thingsView = sqlTable{
	name:    "_things",
	view:    true,
	comment: "Internal: the observations, with the number of items that each represents.",
	columns: []sqlColumn{
		viewColumn("_counted",
			"Internal: the number of items that the row represents. The rows of a group sum to one."),
		viewColumn("_things", "Internal: that number times the weight."),
	},
}

// thingsDDL returns the statement that creates the view _things.
func (l *layout) thingsDDL() string {
	builtin := func(name string) string { return ident(l.builtinName(name)) }
	return fmt.Sprintf(`CREATE VIEW %s AS SELECT *, _counted * %s AS _things FROM (
	SELECT *, (CASE WHEN "group" IS NULL THEN %[3]s ELSE %[3]s / sum(%[3]s) OVER (PARTITION BY _source, "group") END)::DOUBLE AS _counted FROM %[4]s WHERE %[3]s > 0
)`, l.table(thingsView.name), builtin("weight"), builtin("count"), l.table(string(loop.ObservationParts)))
}

// unionOverFactors returns the UNION ALL of one query per factor of the current version.
func (l *layout) unionOverFactors(query func(f *loop.Factor, level string) string) string {
	var all []string
	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		all = append(all, query(f, l.levelSQL(f)+"::VARCHAR"))
	}
	return strings.Join(all, "\nUNION ALL ")
}

// observedDDL returns the statement that creates the view observed.
func (l *layout) observedDDL() string {
	builtin := func(name string) string { return ident(l.builtinName(name)) }
	return "CREATE VIEW " + l.table(observedView.name) +
		" AS " + l.unionOverFactors(func(f *loop.Factor, level string) string {
		// from yields the observations that have a value of f, with their group g, weight w and count n. Rows without a
		// group count as they are. A group counts as one item, which is split among its values by their counts.
		from := fmt.Sprintf(
			`(SELECT coalesce(%s, json_extract_string(%s, %s)) AS value, _source AS source, "group" AS g, %s AS since, %s AS until, %s AS w, %s AS n FROM %s) WHERE value IS NOT NULL AND n > 0`,
			level, builtin("new_values"), literal(`$."`+f.Name+`"`), builtin("observed_from"),
			builtin("observed_until"), builtin("weight"), builtin("count"), l.table(string(loop.ObservationParts)))
		return fmt.Sprintf(
			`SELECT %s AS factor, value, source, since AS observed_from, until AS observed_until, sum(n * w)::DOUBLE AS things, sum(n)::DOUBLE AS counted FROM (
	SELECT value, source, since, until, w, n FROM %[2]s AND g IS NULL
	UNION ALL SELECT value, source, since, until, w, n / sum(n) OVER (PARTITION BY source, g) FROM (
		SELECT value, source, g, min(since) AS since, max(until) AS until, max(w) AS w, sum(n) AS n FROM %[2]s AND g IS NOT NULL GROUP BY value, source, g
	)
) GROUP BY ALL`, literal(f.Name), from)
	})
}

// driftDDL returns the statement that creates the view drift.
func (l *layout) driftDDL() string {
	count := func(table, where string) string {
		return l.unionOverFactors(func(f *loop.Factor, level string) string {
			return fmt.Sprintf("SELECT %s AS factor, %s AS level, count(*) AS n FROM %s WHERE %s GROUP BY ALL",
				literal(f.Name), level, l.table(table), where)
		})
	}

	// Each CTE has an amount n per factor and level: t in the target, o observed, r requested, m made for training, and
	// e evaluated. The result divides each amount by its factor's total.
	return fmt.Sprintf(`CREATE VIEW %s AS WITH t AS (
	SELECT factor, level, share AS n, position FROM main.targets WHERE space = %s AND version = (SELECT max(version) FROM main.targets WHERE space = %[2]s)
), o AS (SELECT factor, value AS level, sum(things) AS n FROM %[3]s WHERE value <> '%[4]s' GROUP BY ALL
), r AS (SELECT factor, level, sum(n) AS n FROM (%[7]s) GROUP BY ALL
), m AS (SELECT * FROM (%[5]s) WHERE level <> '%[4]s'
), e AS (SELECT * FROM (%[6]s) WHERE level <> '%[4]s')
SELECT factor, level, round(t.n / sum(t.n) OVER f, 6) AS target, round(coalesce(o.n, 0) / sum(o.n) OVER f, 6) AS observed,
	round(coalesce(r.n, 0) / sum(r.n) OVER f, 6) AS requested, round(coalesce(m.n, 0) / sum(m.n) OVER f, 6) AS made, round(coalesce(e.n, 0) / sum(e.n) OVER f, 6) AS evaluated, coalesce(o.n, 0) AS things
FROM t FULL JOIN o USING (factor, level) FULL JOIN r USING (factor, level) FULL JOIN m USING (factor, level) FULL JOIN e USING (factor, level)
WINDOW f AS (PARTITION BY factor) ORDER BY min(position) OVER f, position NULLS LAST, things DESC, level`,
		l.table(driftView.name), literal(l.space), l.table(observedView.name), loop.AbsentName,
		count("samples", "split = 'train'"), count("outcomes", "true"), l.requestedQuery())
}

// requestedQuery returns a query for the samples that rounds requested, using the current names of factors and levels.
func (l *layout) requestedQuery() string {
	var all []string
	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		level := "level"
		renamed := l.levelRenames(f)
		if len(renamed) > 0 {
			level = "CASE level"
			for _, old := range lists.SortedKeys(renamed) {
				level += " WHEN " + literal(old) + " THEN " + literal(renamed[old])
			}
			level += " ELSE level END"
		}

		all = append(all, fmt.Sprintf(
			"SELECT %s AS factor, %s AS level, samples AS n FROM main.requested WHERE space = %s AND factor IN (%s)",
			literal(f.Name), level, literal(l.space),
			literals(append([]string{f.Name}, l.storageColumn(f.Name).formerNames...))))
	}

	return strings.Join(all, "\nUNION ALL ")
}

// insertTargets stores the target shares of a version. It stores nothing if constraints couple too many
// factors to compute them.
func (b *batch) insertTargets(ctx context.Context, s *loop.Space) error {
	shares, err := s.TargetShares()
	if err != nil {
		return nil //nolint:nilerr // the view drift has no target then
	}

	var rows []string
	for f, factor := range s.Factors {
		for l, share := range shares[f] {
			rows = append(rows, fmt.Sprintf("(%s, %d, %s, %s, %v::DOUBLE, %d)",
				literal(s.Name), s.Version, literal(factor.Name), literal(factor.Levels[l].Name), share, len(rows)))
		}
	}
	return b.exec(ctx, "INSERT INTO targets VALUES "+sqlList(rows))
}

// insertRequested stores how many samples of each level a round requests. It stores nothing if constraints couple too
// many factors to compute that.
func (b *batch) insertRequested(ctx context.Context, r *loop.Round, s *loop.Space) error {
	levels := s.EachLevel()
	sampler, err := loop.NewSampler(s, r)
	if err != nil {
		return nil //nolint:nilerr // the view drift then lacks this round
	}

	samples, err := sampler.Requested(levels)
	if err != nil {
		return nil //nolint:nilerr // as above
	}

	var rows []string
	for i, n := range samples {
		if n > 0 {
			f := &s.Factors[levels[i][0].Factor]
			rows = append(rows, fmt.Sprintf("(%s, %d, %s, %s, %s, %v::DOUBLE)", literal(r.Campaign),
				r.Number, literal(s.Name), literal(f.Name), literal(f.Levels[levels[i][0].Level].Name), n))
		}
	}

	if len(rows) == 0 {
		return nil
	}
	return b.exec(ctx, "INSERT INTO requested VALUES "+sqlList(rows))
}
