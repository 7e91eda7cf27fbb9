package verdicts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// labelColumn returns the SQL for an outcome's label, a VARCHAR that is NULL if there is none. It reads the columns
// label and object. A factor or a metric of the space that is named label takes the place of the built-in column.
func (s *Source) labelColumn() string {
	if !s.Space.HasColumn("label") {
		return `"label"`
	}

	isMetric := func(m space.Metric) bool { return strings.EqualFold(m.Name, "label") }
	if slices.ContainsFunc(s.Space.Metrics(), isMetric) {
		return "NULL::VARCHAR" // the column holds a measurement, not a class
	}

	// The space has a factor named label, which describes a whole image. But a detector's outcome is about one object:
	//
	//	object       label
	//	true:cat:2   cat
	//	false:cat:1  NULL, since a false detection has none
	//	any other    the factor's level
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

// anyClass matches every class when a [Cell] selects outcomes.
const anyClass = ""

// Limits of a [Confusion].
const (
	maxShown    = 10
	maxClasses  = 1001
	maxMistakes = 6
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
	// Classes are the most frequent classes. Shown are the rows and columns of the matrix: all classes if they fit,
	// and otherwise the classes of the most frequent mistakes.
	Classes, Shown []string
	Counts         map[Cell]int
	// Mistakes are the most frequent ones.
	Mistakes []Mistake
}

// inCell returns the condition that an outcome is in a cell. A correct outcome without a prediction is in none.
func (s *Source) inCell(c Cell) string {
	condition := fmt.Sprintf("(%s IS NOT NULL OR (%s IS NOT NULL AND NOT correct))",
		s.predictionColumn(), s.labelColumn())
	if c.Label != anyClass {
		condition += " AND " + orNoClass(s.labelColumn()) + " = " + api.SQLText(c.Label)
	}
	if c.Prediction != anyClass {
		condition += " AND " + orNoClass(s.predictionColumn()) + " = " + api.SQLText(c.Prediction)
	}
	return condition
}

func orNoClass(column string) string { return "coalesce(" + column + ", '" + NoClass + "')" }

// confusionRow is a row of the query confusion. Kind says which part of a [Confusion] it belongs to.
type confusionRow struct {
	Kind string
	Mistake
}

// Confusion counts the outcomes in a slice of the model under inspection, Sides[1][0]; the first side is its control.
// The classes of the selected cell are shown.
func (r *Request) Confusion(ctx context.Context, set *Set, slice loop.Slice, selected Cell) (Confusion, error) {
	rows, err := Rows[confusionRow](ctx, &r.Source, queries.Text("confusion",
		r.identifiedOutcomes(r.Sides[1][0], set),
		api.InSlice(r.Space, slice)+" AND "+r.inCell(Cell{}), // any label and prediction
		orNoClass(r.labelColumn()),
		orNoClass(r.predictionColumn()),
		NoClass,
		[]string{selected.Label, selected.Prediction}, // the classes that must be shown
		maxShown,
		maxClasses,
		maxMistakes,
	))

	out := Confusion{Counts: map[Cell]int{}}
	for _, row := range rows {
		switch row.Kind {
		case "class":
			out.Classes = append(out.Classes, row.Label)
		case "shown":
			out.Shown = append(out.Shown, row.Label)
		case "cell":
			out.Counts[row.Cell] = row.Outcomes
		case "mistake":
			out.Mistakes = append(out.Mistakes, row.Mistake)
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
	type keyedAnswer struct {
		Key string
		Answer
	}
	query := queries.Text("answers", outcomes, key, orNoClass(s.labelColumn()), s.predictionColumn(), s.object())
	rows, err := Rows[keyedAnswer](ctx, s, query)

	out := map[string]Answer{}
	for _, row := range rows {
		out[row.Key] = row.Answer
	}
	return out, err
}

// AnswersOn returns the answers on one example, by model version. where is a condition of [Source.OutcomesOn].
func (s *Source) AnswersOn(ctx context.Context, where string) (map[string]Answer, error) {
	return s.answers(ctx, "model_line || '@' || model_version", queries.Text("outcomes_where", s.Schema, where))
}

// addAnswers adds the second side's answers to some of its examples.
func (r *Request) addAnswers(ctx context.Context, set *Set, examples []Example, where string) error {
	names := lists.Map(examples, func(e Example) string { return e.Name })
	outcomes := queries.Text("example_outcomes", r.identifiedOutcomes(r.Sides[1][0], set), inList(names), where)
	answers, err := r.answers(ctx, "example", outcomes)
	for i := range examples {
		examples[i].Answer = answers[examples[i].Name]
	}
	return err
}
