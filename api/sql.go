package api

import (
	"context"
	"embed"
	"fmt"
	"strings"

	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file has helpers that build queries for [Client.SQL]: quoting, and conditions on the rows of a space.

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// SQLName quotes a schema, table or column name.
func SQLName(name string) string { return sqlfile.Identifier(name) }

// SQLText quotes a string literal.
func SQLText(text string) string { return sqlfile.Literal(text) }

// Schema returns the SQL schema that holds a space's tables, whose name can differ from the space's. runQuery runs a
// query, as [Client.SQL] does, on a view that has reached the sequence atLeast.
func Schema(
	ctx context.Context,
	runQuery func(ctx context.Context, query string, atLeast uint64) (Table, error),
	space string,
	atLeast uint64,
) (string, error) {
	table, err := runQuery(ctx, queries.Text("schema_of_space", space), atLeast)
	if err != nil {
		return "", err
	}
	if len(table.Rows) == 1 && len(table.Rows[0]) == 1 {
		if name, ok := table.Rows[0][0].(string); ok {
			return name, nil
		}
	}
	return "", loop.NotFound("space", "space %q has no tables yet", space)
}

// OnEvalSet returns a condition that is true if column names any version of the evaluation set, or names no set if
// set is [loop.NoEvalSet]. Both arguments are SQL expressions.
func OnEvalSet(column, set string) string {
	return fmt.Sprintf(
		"(%[1]s = %[2]s OR starts_with(%[1]s, %[2]s || '@') OR %[2]s = '%[3]s' AND coalesce(%[1]s, '') = '')",
		column, set, loop.NoEvalSet)
}

// Fails returns a condition that is true if the metric value in column is a failure. It is always false for a
// metric without a threshold.
func Fails(m *space.Metric, column string) string {
	switch {
	case m.Fail == nil:
		return "false"
	case m.Better == space.Lower:
		return column + " > " + sqlfile.Literal(m.Fail)
	default:
		return column + " < " + sqlfile.Literal(m.Fail)
	}
}

// LevelColumn returns the quoted name of the column that holds a factor's level.
func LevelColumn(f *loop.Factor) string {
	if f.Kind == space.Numeric {
		return SQLName(f.Name + "__level")
	}
	return SQLName(f.Name)
}

// InSlice returns a condition that selects the rows in a slice.
func InSlice(space *loop.Space, slice loop.Slice) string {
	out := []string{"true"} // the empty slice selects every row
	for _, p := range slice {
		f := &space.Factors[p.Factor]
		out = append(out, LevelColumn(f)+" IN "+levelNames(f, p))
	}
	return strings.Join(out, " AND ")
}

// levelNames returns the levels of a predicate as an SQL list. It includes their former names, which older rows have.
func levelNames(f *loop.Factor, p space.Predicate) string {
	var names []string
	for _, l := range f.Levels[p.Level : p.Last()+1] {
		names = append(names, SQLText(l.Name))
		if l.Was != "" {
			names = append(names, SQLText(l.Was))
		}
	}
	return "(" + strings.Join(names, ", ") + ")"
}

// JudgedBy builds queries for the outcomes that a campaign learns from. Exam and AnySet choose others:
//
//	Exam   AnySet   view              outcomes
//	""     false    SCHEMA.judged     those that the campaign learns from
//	""     true     SCHEMA.examined   those on all evaluation sets
//	set    ignored  SCHEMA.examined   those on that set, whether or not the campaign learns from them
type JudgedBy struct {
	Schema   string
	Campaign *loop.Campaign
	// Entry is an index into the campaign's learn_from. Each entry has its own outcomes and definition of failure.
	Entry  int
	Exam   string
	AnySet bool
	// Where is an SQL condition on the outcomes. It is joined to others with AND, so it must not be empty, and an OR
	// in it needs parentheses.
	Where string
}

// Query selects the outcomes. It adds the column _fixed, which maps factors to the levels fixed by the component that
// generated the evaluated sample.
func (j *JudgedBy) Query() string {
	// generatedBy is the campaign whose evaluation samples the outcomes refer to. An exam may be another campaign's.
	view := "judged"
	generatedBy := j.Campaign.Name
	where := j.Where
	if j.Exam != "" {
		view = "examined"
		where = OnEvalSet("eval_set", SQLText(j.Exam)) + " AND " + where
		if by := loop.EvaluatedCampaign(j.Exam); by != "" {
			generatedBy = by
		}
	} else if j.AnySet {
		view = "examined"
	}

	evaluated := SamplesByPlace(j.Schema, "campaign = "+SQLText(generatedBy)+" AND split = 'evaluation'")
	return queries.Text("judged_outcomes", j.Schema, view, j.Campaign.Name, j.Entry, where,
		evaluated, generatedBy, OfSample("outcomes", "evaluated"))
}

// PlaceOf returns the SQL equivalent of [loop.Place.String] for a row of the table samples. A sample's place is its
// round, component and index. It distinguishes samples that have the same bytes, and so the same digest.
func PlaceOf(samples string) string {
	return fmt.Sprintf(`concat('r', %s.round, '-c', %[1]s.component, '-i', %[1]s."index")`, samples)
}

// SamplesByPlace is a query for the samples of one campaign and split that a condition selects, for a
// join with outcomes by [OfSample]. Its columns are digest, round, component and place. Each sample
// has a row with its place; the first sample of each digest has another with an empty one. Two samples with the same
// bytes give three rows:
//
//	digest  round  component  place
//	ab12    1      0          r1-c0-i5
//	ab12    2      3          r2-c3-i9
//	ab12    1      0          ''
func SamplesByPlace(schema, where string) string {
	return queries.Text("samples_by_place", PlaceOf("samples"), schema, where)
}

// OfSample returns the condition that joins outcomes with [SamplesByPlace]: by digest and place if the example
// belongs to a campaign's evaluation set, and otherwise by digest alone. The arguments are the aliases of the two
// tables. A campaign's evaluation set is recognised by the suffix of its name, which is loop.EvaluationSet(""), and its
// examples are named by their places. Any other outcome joins the row that has the empty place.
func OfSample(outcomes, samples string) string {
	const (
		// The set is NAME or NAME@VERSION. With an @ appended, the suffix is followed by one in both cases.
		isCampaignSet  = `contains(%[1]s.eval_set || '@', '%[3]s@')`
		isNamedByPlace = `regexp_full_match(%[1]s.example, 'r\d+-c\d+-i\d+')`
	)
	return fmt.Sprintf(`%[2]s.digest = %[1]s.sample AND %[2]s.place = `+
		`CASE WHEN `+isCampaignSet+` AND `+isNamedByPlace+` THEN %[1]s.example ELSE '' END`,
		outcomes, samples, loop.EvaluationSet(""))
}

// Versions returns a query for the model versions that the campaign has for Entry and that match Where, with the time
// of their first_post. Exam and AnySet do not affect it.
func (j *JudgedBy) Versions() string {
	return queries.Text("model_versions", j.Campaign.Name, j.Entry, j.Where)
}

// StandsFor returns a condition that selects the rows of a [JudgedBy] that are representative of a slice. It
// excludes rows whose component fixes more factors than the slice does, or only some levels of a range. In a broad
// slice, those rows would reflect the current boosts and not the model's performance on the slice. For example, the
// samples that boost light=low & glove=yes lie in light=low, but are harder than its typical sample. quotaBy is the
// factor in the campaign's quota_by, or "".
func StandsFor(space *loop.Space, slice loop.Slice, quotaBy string) string {
	var factors, rangeConditions []string
	if quotaBy != "" {
		factors = append(factors, quotaBy) // every component fixes one level of this factor
	}

	for _, p := range slice {
		f := &space.Factors[p.Factor]
		factors = append(factors, f.Name)
		// If the component fixes this factor, it must allow the whole range.
		if isRange := p.Run > 0; isRange {
			rangeConditions = append(rangeConditions, fmt.Sprintf(
				" AND coalesce(list_has_all(_fixed[%s], list_value%s), true)", SQLText(f.Name), levelNames(f, p)))
		}
	}

	// Every factor that the component fixes must be one of factors.
	return "list_has_all(" + sqlfile.Literal(factors) + ", map_keys(_fixed))" + strings.Join(rangeConditions, "")
}
