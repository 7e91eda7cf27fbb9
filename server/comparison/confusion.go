package comparison

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// labelColumn returns the SQL for an outcome's label, a VARCHAR that is NULL if there is none. It reads the columns
// label and object.
func (s *Source) labelColumn() string {
	if !s.Space.HasColumn("label") {
		return `"label"`
	}

	isMetric := func(m loop.Metric) bool { return strings.EqualFold(m.Name, "label") }
	if slices.ContainsFunc(s.Space.Metrics(), isMetric) {
		return "NULL::VARCHAR"
	}

	// The factor describes a whole image, whereas each of a detector's objects has its class in its name.
	return fmt.Sprintf(`if(regexp_matches(%[1]s, '^(true|false):.+:\d+$'),
		nullif(regexp_extract(%[1]s, '^true:(.+):\d+$', 1), ''), "label"::VARCHAR)`, s.object())
}

// predictionColumn is like [Source.labelColumn], for the prediction.
func (s *Source) predictionColumn() string {
	if s.Space.HasColumn("prediction") { // the column belongs to the space, not to the outcome
		return "NULL::VARCHAR"
	}
	return "prediction"
}

// NoClass stands for a missing label or prediction, as of a false detection or a missed object.
const NoClass = "(none)"

// Limits of a [Confusion].
const (
	matrixClasses  = 10
	listedClasses  = 1001
	listedMistakes = 6
)

// Cell is a cell of a confusion matrix. In a [Listing] an empty class matches any; in a [Confusion] it stands for all
// classes that are not shown.
type Cell struct{ Label, Prediction string }

// Mistake counts the outcomes in a cell off the diagonal.
type Mistake struct {
	Cell
	Outcomes int
}

// Confusion is a confusion matrix. It is empty unless the outcomes have labels and predictions.
type Confusion struct {
	// Classes are the most frequent classes, and Shown those of the matrix: all, or those of the most frequent
	// mistakes.
	Classes, Shown []string
	Counts         map[Cell]int
	// Mistakes are the most frequent ones.
	Mistakes []Mistake
}

// inCell returns the condition that an outcome is in a cell. A correct outcome without a prediction is in none.
func (s *Source) inCell(c Cell) string {
	condition := fmt.Sprintf("(%s IS NOT NULL OR (%s IS NOT NULL AND NOT correct))",
		s.predictionColumn(), s.labelColumn())
	if c.Label != "" {
		condition += " AND " + orNoClass(s.labelColumn()) + " = " + api.SQLText(c.Label)
	}
	if c.Prediction != "" {
		condition += " AND " + orNoClass(s.predictionColumn()) + " = " + api.SQLText(c.Prediction)
	}
	return condition
}

func orNoClass(column string) string { return "coalesce(" + column + ", '" + NoClass + "')" }

// confusionQuery yields rows of a kind, a label, a prediction and a count. ranked orders the cells by interest, and
// shown takes the classes of the first cells. The selected classes come first only if they would not be shown
// otherwise, so that the matrix stays in place when one of its cells is chosen.
const confusionQuery = `WITH counted AS MATERIALIZED (%[1]s),
cells AS (FROM counted WHERE (SELECT bool_or(l <> '%[2]s') AND bool_or(p <> '%[2]s') FROM counted)),
ranked AS (SELECT unnest([l, p]) AS class, n, l IN (%[3]s) OR p IN (%[3]s) AS related,
	row_number() OVER (ORDER BY l = p, n DESC, l, p) AS position FROM cells),
usual AS (SELECT class FROM ranked GROUP BY 1 ORDER BY min(position), 1 LIMIT %[4]d),
focus AS (SELECT count(*) > 0 AS moved FROM ranked ANTI JOIN usual USING (class) WHERE class IN (%[3]s)),
shown AS (SELECT class FROM ranked, focus GROUP BY 1 ORDER BY bool_or(moved AND class IN (%[3]s)) DESC,
	min(position) FILTER (moved AND related) NULLS LAST, min(position), 1 LIMIT %[4]d)
FROM (
	(SELECT 'class' AS kind, class AS l, '' AS p, 0 AS n FROM ranked GROUP BY class ORDER BY sum(ranked.n) DESC, class
		LIMIT %[5]d)
	UNION ALL SELECT 'shown', class, '', 0 FROM shown
	UNION ALL SELECT 'cell', if(l IN (FROM shown), l, ''), if(p IN (FROM shown), p, ''), sum(n)::BIGINT FROM cells
		GROUP BY 2, 3
	UNION ALL (SELECT 'mistake', l, p, n FROM cells WHERE l <> p ORDER BY n DESC, l, p LIMIT %[6]d)
) ORDER BY n DESC, l = '%[2]s', try_cast(l AS DOUBLE), l, p`

// Confusion counts the outcomes of the second side's model in a slice. The classes of the selected cell are shown.
func (r *Request) Confusion(ctx context.Context, set *Set, slice loop.Slice, selected Cell) (Confusion, error) {
	cells := fmt.Sprintf("SELECT %s AS l, %s AS p, count(*) AS n FROM (%s) WHERE %s AND %s GROUP BY 1, 2",
		orNoClass(r.labelColumn()), orNoClass(r.predictionColumn()), r.identifiedOutcomes(r.Sides[1][0], set),
		api.InSlice(r.Space, slice), r.inCell(Cell{}))
	classes := api.SQLText(selected.Label) + ", " + api.SQLText(selected.Prediction)
	query := fmt.Sprintf(confusionQuery, cells, NoClass, classes, matrixClasses, listedClasses, listedMistakes)
	table, err := r.Query(ctx, query, r.Sequence)

	out := Confusion{Counts: map[Cell]int{}}
	for _, row := range table.Rows {
		cell := Cell{Label: fmt.Sprint(row[1]), Prediction: fmt.Sprint(row[2])}
		outcomes := integer(row[3])
		switch row[0] {
		case "class":
			out.Classes = append(out.Classes, cell.Label)
		case "shown":
			out.Shown = append(out.Shown, cell.Label)
		case "cell":
			out.Counts[cell] = outcomes
		case "mistake":
			out.Mistakes = append(out.Mistakes, Mistake{Cell: cell, Outcomes: outcomes})
		}
	}
	return out, err
}

// Answer is what a model answered on one example.
type Answer struct {
	// Cell is that of the example's latest outcome with a prediction, a wrong one if there is any. It is empty if the
	// outcomes are those of a detector.
	Cell
	// Missed lists the true objects that were not found, as CLASS:N. FalseDetections counts those that do not exist.
	Missed          []string
	FalseDetections int
}

// answers returns the answers in a query for outcomes, grouped by the SQL expression key.
func (s *Source) answers(ctx context.Context, key, outcomes string) (map[string]Answer, error) {
	table, err := s.Query(ctx, fmt.Sprintf(`SELECT %[1]s,
	arg_max([%[3]s, %[4]s], (NOT correct, _sequence, _row))
		FILTER (%[4]s IS NOT NULL AND NOT regexp_matches(%[5]s, '^(true|false):')),
	list_sort(list(DISTINCT substr(%[5]s, 6)) FILTER (starts_with(%[5]s, 'true:') AND NOT correct)),
	count(DISTINCT %[5]s) FILTER (starts_with(%[5]s, 'false:'))
FROM (%[2]s) GROUP BY 1`, key, outcomes, orNoClass(s.labelColumn()), s.predictionColumn(), s.object()), s.Sequence)

	out := map[string]Answer{}
	for _, row := range table.Rows {
		answer := Answer{FalseDetections: integer(row[3])}
		if pair, ok := row[1].([]any); ok {
			answer.Cell = Cell{Label: fmt.Sprint(pair[0]), Prediction: fmt.Sprint(pair[1])}
		}
		missed, _ := row[2].([]any)
		answer.Missed = lists.Map(missed, func(object any) string { return fmt.Sprint(object) })
		out[fmt.Sprint(row[0])] = answer
	}
	return out, err
}

// AnswersOn returns the answers on a sample, by model version.
func (s *Source) AnswersOn(ctx context.Context, sample loop.Digest) (map[string]Answer, error) {
	outcomes := fmt.Sprintf("FROM %s.outcomes WHERE sample = %s", api.SQLName(s.Schema), api.SQLText(sample.String()))
	return s.answers(ctx, "model_line || '@' || model_version", outcomes)
}

// addAnswers adds the second side's answers to some of its examples.
func (r *Request) addAnswers(ctx context.Context, set *Set, examples []Example, where string) error {
	names := lists.Map(examples, func(e Example) string { return api.SQLText(e.Name) })
	outcomes := fmt.Sprintf("FROM (%s) WHERE example IN (%s) AND %s",
		r.identifiedOutcomes(r.Sides[1][0], set), sqlList(names), where)
	answers, err := r.answers(ctx, "example", outcomes)
	for i := range examples {
		examples[i].Answer = answers[examples[i].Name]
	}
	return err
}
