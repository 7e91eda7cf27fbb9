package analytics

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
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
			viewColumn("observed", "Its share of the observations of the present week; NULL if there are none."),
			viewColumn("requested",
				"Its share of the training samples that rounds requested. If made is lower, gates rejected samples."),
			viewColumn("made", "Its share of the training samples, which oversample the model's failures."),
			viewColumn("evaluated", "Its share of the outcomes."),
			viewColumn("things", "The number of items with this level that were observed in that week."),
		},
	}
)

// The internal views of observations. A "thing" is one item that was observed in deployment. A row stands for as many
// items as its count says, but all rows of a group together are one item. Days are counted from 1970 in UTC.
var (
	observationsView = sqlTable{
		name:    "_observations",
		view:    true,
		comment: "Internal: the observations, with columns whose names no factor can take.",
		columns: []sqlColumn{
			viewColumn("_count", "Internal: the count."),
			viewColumn("_weight", "Internal: the weight."),
			viewColumn("_from", "Internal: the start of the window."),
			viewColumn("_until", "Internal: the end of the window."),
			viewColumn("_day", "Internal: the last day of the window."),
			viewColumn("_is_captured", "Internal: whether it is derived from an outcome with a date."),
			viewColumn("_values", "Internal: each factor with its value."),
		},
	}
	periodsView = sqlTable{
		name:    "_periods",
		view:    true,
		comment: "Internal: which observations of each source describe the present.",
		columns: []sqlColumn{
			viewColumn("_source", "Internal: the source."),
			viewColumn("oldest", "Internal: the last day of its first window."),
			viewColumn("newest", "Internal: the last day of its last window."),
			viewColumn("has_one_post", "Internal: whether all its rows were posted together."),
			viewColumn("since", "Internal: the last day of its first present window; NULL if it has none."),
			viewColumn("since_alone", "Internal: the same day, if the other sources are ignored."),
		},
	}
	thingsView = sqlTable{
		name:    "_things",
		view:    true,
		comment: "Internal: the present observations, with the number of items that each represents.",
		columns: []sqlColumn{
			viewColumn("_counted",
				"Internal: the number of items that the row represents. The rows of a group sum to one."),
			viewColumn("_things", "Internal: that number times the weight."),
		},
	}
	usesView = sqlTable{
		name:    "_uses",
		view:    true,
		comment: "Internal: how often each level occurs in training and evaluation.",
		columns: []sqlColumn{
			viewColumn("factor", "Internal: the factor."),
			viewColumn("level", "Internal: the level."),
			viewColumn("requested", "Internal: the training samples that rounds requested."),
			viewColumn("made", "Internal: the training samples."),
			viewColumn("evaluated", "Internal: the outcomes."),
		},
	}
)

// unionOverFactors returns the UNION ALL of one query per factor of the space's current version. query receives the
// factor, and the SQL expression for its level.
func (l *layout) unionOverFactors(query func(f *loop.Factor, level string) string) string {
	var all []string
	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		all = append(all, query(f, l.levelSQL(f)))
	}
	return strings.Join(all, "\nUNION ALL ")
}

// observedValueSQL returns the expression for an observation's value of a factor. The column new_values is a JSON
// object that has, by factor name, the values that matched no level.
func (l *layout) observedValueSQL(f *loop.Factor) string {
	newValue := renameSQL(l.newValueSQL(l.storageColumn(f.Name)), l.levelRenames(f))
	return fmt.Sprintf("coalesce(%s::VARCHAR, %s)", l.levelSQL(f), newValue)
}

// newValueSQL returns the expression for a factor's entry in the column new_values, under any of its names.
func (l *layout) newValueSQL(c *column) string {
	byName := lists.Map(append([]string{c.name}, c.formerNames...), func(name string) string {
		return fmt.Sprintf("json_extract_string(%s, %s)", ident(l.builtinName("new_values")), literal(`$."`+name+`"`))
	})
	return "coalesce(" + sqlList(byName) + ")"
}

// observationsDDL returns the statement that creates the view _observations.
func (l *layout) observationsDDL() string {
	values := lists.Map(l.current.Factors, func(f loop.Factor) string {
		return fmt.Sprintf("{factor: %s, value: %s}", literal(f.Name), l.observedValueSQL(&f))
	})
	return queries.Text("create_observations", l.schema, l.builtinName("weight"), l.builtinName("count"),
		l.builtinName("observed_from"), l.builtinName("observed_until"), sqlList(values))
}

// observedQuery returns the rows of the view observed for one factor.
func (l *layout) observedQuery(f *loop.Factor, _ string) string {
	return queries.Text("observed_values", f.Name, l.observedValueSQL(f),
		l.builtinName("observed_from"), l.builtinName("observed_until"),
		l.builtinName("weight"), l.builtinName("count"), l.schema)
}

// usesDDL returns the statement that creates the view _uses. Earlier rounds stored their requests under the names that
// factors and levels had then, so the statement maps those to the current names.
func (l *layout) usesDDL() string {
	count := func(table, where string) string {
		return l.unionOverFactors(func(f *loop.Factor, level string) string {
			return queries.Text("level_counts", f.Name, level, l.schema, table, where)
		})
	}
	requested := l.unionOverFactors(func(f *loop.Factor, _ string) string {
		names := append([]string{f.Name}, l.storageColumn(f.Name).formerNames...)
		return queries.Text("requested_levels", f.Name, renameSQL("level", l.levelRenames(f)), l.space, literals(names))
	})

	return queries.Text("create_uses", l.schema, space.AbsentName,
		requested, count("samples", "split = 'train'"), count("outcomes", "true"))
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
	levels := s.EachLevel() // one slice for each level of each factor
	sampler, err := space.NewSampler(s, r)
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
			predicate := levels[i][0] // the slice's only one
			f := &s.Factors[predicate.Factor]
			rows = append(rows, fmt.Sprintf("(%s, %d, %s, %s, %s, %v::DOUBLE)", literal(r.Campaign),
				r.Number, literal(s.Name), literal(f.Name), literal(f.Levels[predicate.Level].Name), n))
		}
	}

	if len(rows) == 0 {
		return nil
	}
	return b.exec(ctx, "INSERT INTO requested VALUES "+sqlList(rows))
}
